using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>
/// Reads a file that may have bad sectors. Unreadable pages are returned as filler bytes that fail validation. They are not read again,
/// because each failed read may take seconds.
/// </summary>
/// <param name="file">Null when the disk cannot even open it.</param>
/// <param name="isRemote">On a network file system, errors are rethrown, because they may only mean an outage.</param>
internal sealed class BadSectorFile(IDiskFile? file, bool isRemote) : IDiskFile
{
    private const int PageBytes = 4096; // The operating system's smallest read.
    private const byte FillByte = 0xff; // Zeros would look like unwritten space.
    private readonly Lock _lock = new();
    private readonly SortedSet<long> _badPages = [];

    public long Length => file?.Length ?? 0;

    /// <summary>Returns the first offset in the range that is known to be unreadable, or null.</summary>
    public long? FindBad(long offset, long bytes)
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

        if (FindBad(offset, buffer.Length) is null)
        {
            try
            {
                return await file.ReadAtAsync(offset, buffer, ct);
            }
            catch (IOException e) when (DiskErrors.IsDamage(e, isRemote))
            {
                // Bisect the range below to find the bad pages.
            }
        }

        var (first, last) = (offset / PageBytes, (offset + buffer.Length - 1) / PageBytes);
        if (first == last)
        {
            lock (_lock)
            {
                _badPages.Add(first);
            }

            var lost = (int)Math.Clamp(file.Length - offset, 0, buffer.Length);
            buffer.Span[..lost].Fill(FillByte);
            return lost;
        }

        var half = (int)(((first + last + 1) / 2 * PageBytes) - offset);
        var read = await ReadAtAsync(offset, buffer[..half], ct);
        return read < half ? read : half + await ReadAtAsync(offset + half, buffer[half..], ct);
    }

    public ValueTask DisposeAsync() => file?.DisposeAsync() ?? default;

    public ValueTask WriteAtAsync(long offset, ReadOnlyMemory<byte> bytes, CancellationToken ct) => throw ReadOnly();

    public ValueTask WriteAtAsync(long offset, IReadOnlyList<ReadOnlyMemory<byte>> bytes, CancellationToken ct) => throw ReadOnly();

    public ValueTask FlushAsync(CancellationToken ct) => throw ReadOnly();

    public ValueTask PreallocateAsync(long length, CancellationToken ct) => throw ReadOnly();

    public ValueTask SetLengthAsync(long length, CancellationToken ct) => throw ReadOnly();

    private static MiniMilvusException ReadOnly() => MiniMilvusException.Internal("a file with bad sectors is read-only");
}
