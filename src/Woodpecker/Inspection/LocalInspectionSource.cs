using System.Runtime.CompilerServices;
using MiniMilvus.Core;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Woodpecker.Local;

namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>Inspects logs in a folder. Each log has one file per segment, and an epoch file that fences outdated writers.</summary>
internal sealed class LocalInspectionSource(IDisk disk) : IInspectionSource
{
    private readonly ReadOnlyDisk _disk = new(disk);

    public string SegmentStorageName => "a file";

    public async ValueTask<IReadOnlyCollection<string>> ListAsync(CancellationToken ct) =>
        await TranslateErrorsAsync("list of logs", () => _disk.ListFoldersAsync(LocalPaths.Root, ct));

    public async ValueTask<SortedDictionary<long, long>?> ListSegmentsAsync(string log, CancellationToken ct)
    {
        var files = new SortedDictionary<long, long>();
        foreach (var name in await TranslateErrorsAsync($"list of log '{log}'", () => _disk.ListFilesAsync(LocalPaths.Folder(log), ct)))
        {
            if (LocalPaths.ParseSegment(name) is { } number)
            {
                await using var file = await OpenAsync(LocalPaths.Segment(log, number), ct);
                if (file is not null)
                {
                    files[number] = file.Length;
                }
            }
        }

        return files.Count > 0 || (await ListAsync(ct)).Contains(log) ? files : null;
    }

    public async IAsyncEnumerable<BlockInspection> ScanAsync(
        string log, long segment, ScanRequest request, [EnumeratorCancellation] CancellationToken ct)
    {
        var file = await OpenAsync(LocalPaths.Segment(log, segment), ct);
        await foreach (var block in file is null ? AsyncEnumerable.Empty<BlockInspection>()
            : new LocalSegmentScan(file, log, segment, request).ReadAsync(ct))
        {
            yield return block;
        }
    }

    public ValueTask<LogPosition> ReadConfirmedAsync(string log, long segment, CancellationToken ct) => ScanAsync(log, segment, default, ct)
        .Select(block => block.IsFooter ? block.First : block.Confirmed).Append(LogPosition.Beginning).MaxAsync(null, ct);

    /// <summary>
    /// Reports a missing or damaged epoch file. A writer creates that file before its first segment, so a log that has segments must have
    /// one unless it is being deleted.
    /// </summary>
    public async ValueTask<string?> FindEpochFileProblemAsync(string log, CancellationToken ct)
    {
        if (await ListSegmentsAsync(log, ct) is not { Count: > 0 })
        {
            return null;
        }

        // Use the newest epoch file. An older one belongs to an unfinished deletion.
        var fileNames = await TranslateErrorsAsync($"list of log '{log}'", () => _disk.ListFilesAsync(LocalPaths.Folder(log), ct));
        var path = LocalPaths.Epoch(log, fileNames.Max(LocalPaths.ParseEpoch) ?? 0);

        await using var file = await OpenAsync(path, ct);
        if (file is null)
        {
            return await ListSegmentsAsync(log, ct) is { Count: > 0 }
                ? $"log '{log}': expected the file {path}, which fences its writers, found none"
                : null;
        }

        var bytes = new byte[EpochFile.Bytes + 1]; // The extra byte detects a file that is too long.
        var read = await TranslateErrorsAsync($"read of {path}", () => file.ReadAtAsync(0, bytes, ct));
        return file.FindUnreadableOffset(0, bytes.Length) is not null ? $"log '{log}', file {path}: the disk cannot read it"
            : EpochFile.Decode(bytes.AsSpan(0, read)) is null
            ? $"log '{log}', file {path}: expected {EpochFile.Bytes} valid bytes, "
                + $"found {(read > EpochFile.Bytes ? "more" : $"{read}")} invalid bytes; the log's next writer recreates the file"
            : null;
    }

    private ValueTask<BadSectorFile?> OpenAsync(string path, CancellationToken ct) => TranslateErrorsAsync($"open of {path}", async () =>
    {
        try
        {
            return new BadSectorFile(await _disk.OpenAsync(path, DiskOpenMode.Read, ct), _disk.IsRemote);
        }
        catch (IOException e) when (DiskErrors.IsDamage(e, _disk.IsRemote))
        {
            return new BadSectorFile(null, _disk.IsRemote);
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
    });

    private static async ValueTask<T> TranslateErrorsAsync<T>(string operation, Func<ValueTask<T>> call)
    {
        try
        {
            return await call();
        }
        catch (IOException e)
        {
            throw DiskErrors.ToUnavailable(e, operation);
        }
    }
}
