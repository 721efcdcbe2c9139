using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Woodpecker.Local;

namespace MiniMilvus.Woodpecker.LogStore;

/// <summary>
/// Stores one number in a file that is replaced atomically. The number is either the epoch at which a replica is fenced, or the segment
/// number below which a log's replicas have been deleted.
/// </summary>
internal static class MarkerFile
{
    /// <summary>Returns 0 if the file does not exist. Throws Corrupted if it is invalid, because no default is safe.</summary>
    public static async ValueTask<long> ReadAsync(IDisk disk, string path, CancellationToken ct)
    {
        if (!await disk.ExistsAsync(path, ct))
        {
            return 0;
        }

        await using var file = await disk.OpenAsync(path, DiskOpenMode.Read, ct);
        var bytes = new byte[EpochFile.Bytes];
        return EpochFile.Decode(bytes.AsSpan(0, await file.ReadAtAsync(0, bytes, ct))) is { } found ? found.Value
            : throw MiniMilvusException.Corrupted(
                $"file {path}: expected a number with a valid checksum, found corrupt bytes; this store cannot guarantee fencing");
    }

    /// <summary>Writes the number durably. A crash leaves either the old or the new value.</summary>
    public static async ValueTask WriteAsync(IDisk disk, string folder, string path, long value, CancellationToken ct)
    {
        var temporaryPath = path + ".next";
        await using (var file = await disk.OpenAsync(temporaryPath, DiskOpenMode.OpenOrCreate, ct))
        {
            await file.WriteAtAsync(0, EpochFile.Encode(new Term(value)), ct);
            await file.FlushAsync(ct);
        }

        await disk.RenameAsync(temporaryPath, path, ct);
        await disk.FlushDirectoryAsync(folder, ct);
    }
}
