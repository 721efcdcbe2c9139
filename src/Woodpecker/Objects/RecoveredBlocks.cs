using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Woodpecker.Blocks;

namespace MiniMilvus.Woodpecker.Objects;

/// <summary>
/// The newest blocks of the segment that a takeover recovers. Recovery, the replay, the consumers and compaction all read them within
/// moments, so they share one request per block. Blocks are immutable, and only valid ones are kept: the bucket itself must report a block
/// that is missing or damaged (W10).
/// </summary>
internal sealed class RecoveredBlocks : IDisposable
{
    /// <summary>One log keeps at most this fraction of the read-ahead memory.</summary>
    private const int QuotaFraction = 16;

    private readonly Lock _lock = new();
    private readonly BlockObjects _objects;
    private readonly BlockKeys _keys;
    private readonly Reservation _memory;
    private readonly CancellationTokenSource _stop = new();
    private readonly Dictionary<long, Task<ReadOnlyMemory<byte>?>?> _requests = [];

    /// <param name="listed">The segment's objects, in order.</param>
    public RecoveredBlocks(BlockObjects objects, BlockKeys keys, IReadOnlyList<(long Number, long Bytes)> listed, MemoryQuota quota)
    {
        (_objects, _keys, _memory) = (objects, keys, quota.Charge());
        End = listed is [.., var last] ? last.Number + 1 : 0;
        foreach (var (number, bytes) in listed.Reverse())
        {
            if (_memory.Bytes + bytes > quota.BytesMax / QuotaFraction || !_memory.TryAdd(bytes))
            {
                break;
            }

            _requests[number] = null;
        }
    }

    public long Segment => _keys.Segment;

    /// <summary>The number after the last listed object.</summary>
    public long End { get; }

    /// <summary>Requests the newest blocks in the background, <paramref name="window"/> at a time.</summary>
    public void Prefetch(int blocks, int window)
    {
        for (var lane = 1; lane <= window; lane++)
        {
            _ = FetchLaneAsync(End - lane);
        }

        async Task FetchLaneAsync(long number)
        {
            while (number >= End - blocks && await FindAsync(number, CancellationToken.None) is not null)
            {
                number -= window;
            }
        }
    }

    /// <summary>Returns null if the caller must ask the bucket.</summary>
    public async ValueTask<ReadOnlyMemory<byte>?> FindAsync(long number, CancellationToken ct)
    {
        Task<ReadOnlyMemory<byte>?>? request;
        lock (_lock)
        {
            request = _requests.TryGetValue(number, out request) ? request ?? (_requests[number] = FetchAsync(number)) : null;
        }

        return request is null ? null : await request.WaitAsync(ct);
    }

    public void Dispose()
    {
        lock (_lock)
        {
            _requests.Clear();
        }

        _stop.Cancel();
        _memory.Dispose();
    }

    private async Task<ReadOnlyMemory<byte>?> FetchAsync(long number)
    {
        await Task.Yield(); // Continue outside the caller's lock.
        try
        {
            return await _objects.GetAsync(_keys[number], _stop.Token) is { } bytes
                && BlockHeader.TryRead(bytes.Span, _keys.Log, number, out var header)
                && (header.Type == BlockType.Footer || DecodedBlock.TryDecode(header, bytes[BlockHeader.Bytes..]) is not null)
                ? bytes
                : default(ReadOnlyMemory<byte>?);
        }
        catch (Exception e) when (e is MiniMilvusException or OperationCanceledException)
        {
            return null; // The reader repeats the request and reports its error.
        }
    }
}
