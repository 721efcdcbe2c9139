using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.Objects;

/// <summary>
/// A writer's handle on its log's lock. One transaction checks the lock and records the confirmed position. The group may then be acked,
/// because any later lock holder will see that position (W1, W3).
/// </summary>
internal sealed class LockGuard(LogMetadata metadata, string log, Versioned<LogLockRecord> taken) : IEpochGuard
{
    private Versioned<LogLockRecord> _lock = taken;
    private MiniMilvusException? _lost;

    public long? FencingToken { get; } = taken.Record.FencingToken;

    /// <summary>Must be called serially, in log order, once everything below <paramref name="end"/> is durable.</summary>
    public async ValueTask ConfirmAsync(LogPosition end, long blocks, CancellationToken ct)
    {
        await CheckAsync(ct);
        try
        {
            _lock = await metadata.ConfirmAsync(
                log, _lock, _lock.Record with { Segment = end.Segment, Entries = end.Entry, Blocks = blocks }, ct);
        }
        catch (MiniMilvusException e)
        {
            Volatile.Write(ref _lost, e);
            throw;
        }
    }

    /// <summary>Needs no request: confirming a group and completing a segment each do their own compare-and-set.</summary>
    public ValueTask CheckAsync(CancellationToken ct) => Volatile.Read(ref _lost) is { } lost ? ValueTask.FromException(lost) : default;

    public ValueTask DisposeAsync() => default;
}
