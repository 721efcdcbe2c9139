namespace MiniMilvus.Woodpecker.LogStore;

/// <summary>One store's copy of a log segment.</summary>
public readonly record struct ReplicaId(string Log, long Segment)
{
    /// <inheritdoc/>
    public override string ToString() => $"{Log}/{Segment}";
}

/// <summary>A replica's durable entry count and the file offset at which those entries end, excluding any footer.</summary>
public readonly record struct ReplicaEnd(long Entries, long Offset);

/// <summary>The result of reading from a replica.</summary>
/// <param name="Bytes">The bytes read, owned by the caller; empty if the replica has no data at the offset.</param>
/// <param name="End">The end offset of the replica's durable bytes.</param>
public readonly record struct ReplicaBytes(ReadOnlyMemory<byte> Bytes, long End);

/// <summary>
/// A server that stores replicas of log segments on its own disk. Replicas are byte-identical, so offsets are valid on every store and all
/// calls are idempotent (W14). Calls throw Fenced if a newer epoch has taken over, NotFound if the replica does not exist, Unavailable, or
/// Corrupted. A store that throws Corrupted may have lost data, so callers treat it as not having replied (W5).
/// </summary>
public interface ILogStore
{
    /// <summary>Creates the replica unless it exists.</summary>
    ValueTask CreateAsync(ReplicaId replica, long epoch, CancellationToken ct);

    /// <summary>
    /// Writes whole blocks to an existing replica. Succeeds once they and all preceding blocks are durable, unless a newer epoch has fenced
    /// the replica (W1). An out-of-order append waits for its predecessors.
    /// </summary>
    /// <param name="blocks">
    /// Must not be modified until the call succeeds. After a failed or canceled call, the memory must never be reused, because the store
    /// may still be reading it.
    /// </param>
    /// <param name="ct">Cancels only the wait; accepted blocks are still written.</param>
    ValueTask AppendAsync(ReplicaId replica, long epoch, long offset, ReadOnlyMemory<byte> blocks, CancellationToken ct);

    /// <summary>Appends the first blocks of a group commit. The store may defer the flush until the remaining blocks arrive.</summary>
    ValueTask AppendBeginningAsync(ReplicaId replica, long epoch, long offset, ReadOnlyMemory<byte> blocks, CancellationToken ct) =>
        AppendAsync(replica, epoch, offset, blocks, ct);

    /// <summary>Appends blocks and signals when their memory can be reused, which may be long before they are durable.</summary>
    /// <param name="blocks">Must stay unchanged until <paramref name="written"/> is called.</param>
    /// <param name="hasMore">More blocks of the group follow and can share the flush.</param>
    /// <param name="written">Called once, when the memory can be reused; not called if the append fails before that.</param>
    async ValueTask AppendAsync(
        ReplicaId replica, long epoch, long offset, ReadOnlyMemory<byte> blocks, bool hasMore, Action written, CancellationToken ct)
    {
        await (hasMore ? AppendBeginningAsync(replica, epoch, offset, blocks, ct) : AppendAsync(replica, epoch, offset, blocks, ct));
        written();
    }

    /// <summary>
    /// Permanently rejects writes from lower epochs and returns the replica's end. A replica that does not exist is fenced too, and is
    /// reported as empty (W3).
    /// </summary>
    ValueTask<ReplicaEnd> FenceAsync(ReplicaId replica, long epoch, CancellationToken ct);

    /// <summary>
    /// Writes the footer at <paramref name="offset"/> and discards any unacknowledged bytes after it. Throws NotFound if the replica ends
    /// before that offset.
    /// </summary>
    ValueTask FinishAsync(ReplicaId replica, long epoch, long offset, ReadOnlyMemory<byte> footer, CancellationToken ct);

    /// <summary>Reads durable bytes, starting at an offset. A corrupt replica returns its bytes too, but throws at their end.</summary>
    ValueTask<ReplicaBytes> ReadAsync(ReplicaId replica, long offset, int bytesMax, CancellationToken ct);

    /// <summary>
    /// Finds a block boundary at or shortly before an entry. Returns the number of entries before the boundary and its file offset. An
    /// implementation may always return zero for both, which means the start of the file.
    /// </summary>
    ValueTask<ReplicaEnd> LocateAsync(ReplicaId replica, long entry, CancellationToken ct) => default;

    /// <summary>Deletes the replica if it exists, and prevents it from being created again.</summary>
    ValueTask RemoveAsync(ReplicaId replica, CancellationToken ct);

    /// <summary>Deletes a log's replicas below a segment number, and prevents them from being created again.</summary>
    ValueTask RemoveBelowAsync(string log, long segment, CancellationToken ct);
}
