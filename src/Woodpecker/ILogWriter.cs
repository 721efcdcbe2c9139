using MiniMilvus.Core;

namespace MiniMilvus.Woodpecker;

/// <summary>The single writer of a log in one term. After its first failure, all later appends fail with the same error (W2).</summary>
public interface ILogWriter : IAsyncDisposable
{
    /// <summary>The log's name.</summary>
    string Log { get; }

    /// <summary>The term in which this writer opened the log.</summary>
    Term Term { get; }

    /// <summary>The position after the last acknowledged entry. All entries below it are readable.</summary>
    LogPosition Confirmed { get; }

    /// <summary>
    /// Assigns the next position in call order and returns once the entry is queued. Waits if the queue is full (256 MB by default), and is
    /// delayed when memory or disk space is low. The caller must not modify the bytes until they are durable. Throws Invalid for an entry
    /// over 64 MB, or Unavailable (RateLimited, DiskFull) if memory or disk is full; the writer remains usable.
    /// </summary>
    ValueTask<PendingAppend> EnqueueAsync(ReadOnlyMemory<byte> entry, CancellationToken ct);

    /// <summary>
    /// Queues all entries at consecutive positions, or none of them. Batches are not throttled: callers that can wait should call
    /// <see cref="AdmitAsync"/> first. Cancellation ends only the wait; the batch may still be appended.
    /// </summary>
    /// <param name="isRefusable">
    /// Whether backpressure may reject the batch. Pass false for entries that must be accepted even if memory or disk space is low, such as
    /// a flush message that allows the log to be truncated.
    /// </param>
    ValueTask<IReadOnlyList<PendingAppend>> AppendBatchAsync(
        IReadOnlyList<ReadOnlyMemory<byte>> entries, bool isRefusable, CancellationToken ct);

    /// <summary>
    /// Applies backpressure: waits for a bounded time that grows as memory or disk space runs low, and throws Unavailable (RateLimited,
    /// DiskFull) if a batch would be rejected.
    /// </summary>
    ValueTask AdmitAsync(CancellationToken ct) => default;

    /// <summary>Completes (never faults) when the writer has failed or was disposed; <see cref="Failure"/> says why.</summary>
    Task Stopped { get; }

    /// <summary>The first failure, or null if the writer is running or was closed cleanly.</summary>
    Exception? Failure { get; }

    /// <summary>Whether queued entries cannot become durable until there is space in the bucket or the metadata store.</summary>
    bool IsWaitingForSpace => false;
}
