using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.Objects;

/// <summary>
/// A writer's handle on its log's lock. To confirm a group of entries, one metadata transaction checks that the lock is still held and
/// stores the new confirmed position in it. The group may then be acked, because any later lock holder will see that position (W1, W3).
/// </summary>
internal sealed class LockGuard(LogMetadata metadata, string log, Versioned<LogLockRecord> acquired) : IEpochGuard
{
    private Versioned<LogLockRecord> _lock = acquired;
    private MiniMilvusException? _failure;

    public long? FencingToken { get; } = acquired.Record.FencingToken;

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
            Volatile.Write(ref _failure, e);
            throw;
        }
    }

    /// <summary>
    /// Throws if an earlier confirmation failed. It need not read the metadata, because confirming a group and completing a segment each
    /// check ownership with their own compare-and-set.
    /// </summary>
    public ValueTask CheckAsync(CancellationToken ct) =>
        Volatile.Read(ref _failure) is { } failure ? ValueTask.FromException(failure) : default;

    public ValueTask DisposeAsync() => default;
}
