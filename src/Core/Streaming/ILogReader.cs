using MiniMilvus.Core.Messages;

namespace MiniMilvus.Core.Streaming;

/// <summary>
/// Reads a pchannel: every message, in order, once (T4), whether catching up from the stored log or tailing the owner.
/// Transactions arrive whole, after their commit, each message with its <see cref="LogMessage.CommitTick"/>; Begin, Commit and Rollback
/// themselves are not delivered, nor is anything rolled back. A delivered message with commit tick t implies the tick t.
/// Messages and their columns are immutable and may be kept.
/// </summary>
public interface ILogReader
{
    /// <summary>
    /// Everything at or above <paramref name="from"/>, for ever, until cancelled. Survives restarts and moves of the owner.
    /// Throws NotFound when <paramref name="from"/> is truncated, Corrupted when the log does not verify.
    /// </summary>
    IAsyncEnumerable<LogEvent> ReadAsync(PChannel channel, LogPosition from, CancellationToken ct);

    /// <summary>The same, for a caller that reserves the memory in which a transaction waits for its commit.</summary>
    /// <param name="reserve">Receives the size of the open transaction whenever it has grown. The read waits for it.</param>
    IAsyncEnumerable<LogEvent> ReadAsync(PChannel channel, LogPosition from, Func<long, ValueTask>? reserve, CancellationToken ct) =>
        ReadAsync(channel, from, ct);
}
