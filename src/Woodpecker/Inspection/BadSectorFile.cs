using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>
/// Reads a file that may have bad sectors. Unreadable pages are returned as filler bytes that fail validation. They are not read again,
/// because each failed read may take seconds.
/// </summary>
/// <param name="file">The underlying file; null if disk damage prevents it from being opened.</param>
/// <param name="isRemote">
/// Whether the file is on a network file system. If so, read errors are rethrown, because they may indicate an outage rather than a bad
/// sector.
/// </param>
internal sealed class BadSectorFile(IDiskFile? file, bool isRemote) : IDiskFile
{
    private const int PageBytes = 4096; // The operating system's smallest read.
    private const byte FillByte = 0xff; // Zeros would look like unwritten space.
    private readonly Lock _lock = new();
    private readonly SortedSet<long> _badPages = [];

    public long Length => file?.Length ?? 0;

    /// <summary>Returns the first offset in the range that is known to be unreadable, or null.</summary>
    public long? FindUnreadableOffset(long offset, long bytes)
    {
        if (file is null)
        {
            return offset;
        }

        lock (_lock)
        {
            return bytes > 0 && _badPages.Count > 0
                && _badPages.GetViewBetween(offset / PageBytes, (offset + bytes - 1) / PageBytes) is { Count: > 0 } bad
                ? Math.Max(offset, bad.Min * PageBytes)
                : null;
        }
    }

    public async ValueTask<int> ReadAtAsync(long offset, Memory<byte> buffer, CancellationToken ct)
    {
        if (file is null)
        {
            return 0;
        }

        if (FindUnreadableOffset(offset, buffer.Length) is null)
        {
            try
            {
                return await file.ReadAtAsync(offset, buffer, ct);
            }
            catch (IOException e) when (DiskErrors.IsDamage(e, isRemote))
            {
                // Fall through: the code below bisects the range to find the bad pages.
            }
        }

        var (firstPage, lastPage) = (offset / PageBytes, (offset + buffer.Length - 1) / PageBytes);
        if (firstPage == lastPage)
        {
            lock (_lock)
            {
                _badPages.Add(firstPage);
            }

            var filledBytes = (int)Math.Clamp(file.Length - offset, 0, buffer.Length);
            buffer.Span[..filledBytes].Fill(FillByte);
            return filledBytes;
        }

        var half = (int)(((firstPage + lastPage + 1) / 2 * PageBytes) - offset);
        var read = await ReadAtAsync(offset, buffer[..half], ct);
        return read < half ? read : half + await ReadAtAsync(offset + half, buffer[half..], ct);
    }

    public ValueTask DisposeAsync() => file?.DisposeAsync() ?? default;

    public ValueTask WriteAtAsync(long offset, ReadOnlyMemory<byte> bytes, CancellationToken ct) => throw ReadOnlyError();

    public ValueTask WriteAtAsync(long offset, IReadOnlyList<ReadOnlyMemory<byte>> bytes, CancellationToken ct) => throw ReadOnlyError();

    public ValueTask FlushAsync(CancellationToken ct) => throw ReadOnlyError();

    public ValueTask PreallocateAsync(long length, CancellationToken ct) => throw ReadOnlyError();

    public ValueTask SetLengthAsync(long length, CancellationToken ct) => throw ReadOnlyError();

    private static MiniMilvusException ReadOnlyError() => MiniMilvusException.Internal("a file with bad sectors is read-only");
}
