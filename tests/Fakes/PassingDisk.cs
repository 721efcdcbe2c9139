using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Tests;

/// <summary>A disk that hands every call on; tests change one.</summary>
public class PassingDisk(IDisk disk) : IDisk
{
    public virtual bool IsRemote => disk.IsRemote;

    public virtual ValueTask<IDiskFile> OpenAsync(string path, DiskOpenMode mode, CancellationToken ct) => disk.OpenAsync(path, mode, ct);

    public ValueTask<bool> ExistsAsync(string path, CancellationToken ct) => disk.ExistsAsync(path, ct);

    public virtual ValueTask<IReadOnlyList<string>> ListFilesAsync(string folder, CancellationToken ct) => disk.ListFilesAsync(folder, ct);

    public ValueTask<IReadOnlyList<string>> ListFoldersAsync(string folder, CancellationToken ct) => disk.ListFoldersAsync(folder, ct);

    public ValueTask CreateFolderAsync(string folder, CancellationToken ct) => disk.CreateFolderAsync(folder, ct);

    public ValueTask RenameAsync(string from, string to, CancellationToken ct) => disk.RenameAsync(from, to, ct);

    public ValueTask DeleteFileAsync(string path, CancellationToken ct) => disk.DeleteFileAsync(path, ct);

    public ValueTask DeleteFolderAsync(string folder, CancellationToken ct) => disk.DeleteFolderAsync(folder, ct);

    public ValueTask FlushDirectoryAsync(string folder, CancellationToken ct) => disk.FlushDirectoryAsync(folder, ct);

    public (long FreeBytes, long TotalBytes) Space() => disk.Space();
}

/// <summary>Its file.</summary>
public abstract class PassingFile(IDiskFile file) : IDiskFile
{
    public long Length => file.Length;

    public virtual ValueTask<int> ReadAtAsync(long offset, Memory<byte> buffer, CancellationToken ct) =>
        file.ReadAtAsync(offset, buffer, ct);

    public ValueTask WriteAtAsync(long offset, ReadOnlyMemory<byte> bytes, CancellationToken ct) => file.WriteAtAsync(offset, bytes, ct);

    public virtual ValueTask WriteAtAsync(long offset, IReadOnlyList<ReadOnlyMemory<byte>> bytes, CancellationToken ct) =>
        file.WriteAtAsync(offset, bytes, ct);

    public ValueTask FlushAsync(CancellationToken ct) => file.FlushAsync(ct);

    public ValueTask PreallocateAsync(long length, CancellationToken ct) => file.PreallocateAsync(length, ct);

    public ValueTask SetLengthAsync(long length, CancellationToken ct) => file.SetLengthAsync(length, ct);

    public ValueTask DisposeAsync() => file.DisposeAsync();
}
