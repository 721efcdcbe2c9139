using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.StreamingNode.Append;

namespace MiniMilvus.StreamingNode.Recovery;

/// <summary>
/// Writes a channel's recovery checkpoints, which limit how much of the log the next owner must replay (decision 20). The sequencer takes a
/// snapshot of its state between two groups of requests. The snapshot is queued behind the unacknowledged appends, so it is saved only
/// after every entry that it includes is durable.
/// </summary>
/// <param name="state">The owner's state, which its sequencer keeps up to date.</param>
internal sealed class RecoveryCheckpointer(
    PChannel channel, ChannelRecovery state, RecoveryStore store, ReceiptArchive? receipts, StreamingNodeOptions options, TimeProvider time)
{
    /// <summary>
    /// A checkpoint is also due after this many entries, once <see cref="Interval"/> has passed. Replay from object storage costs one
    /// request per block, so many small writes are slow to replay even if their total size is small.
    /// </summary>
    public const int EntriesMin = 128;

    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    private long _bytes = state.Replayed.Bytes;
    private long _entries = state.Replayed.Entries;
    private long _capturedAt = time.GetTimestamp();
    private (LogPosition Position, Timestamp Tick)? _lastWritten;
    private volatile bool _isSaving;

    /// <summary>Completes when the latest save has ended.</summary>
    public Task Saved { get; private set; } = Task.CompletedTask;

    /// <summary>Counts a message that the sequencer has submitted to the log.</summary>
    public void Count(LogMessage message, int bytes) =>
        (_bytes, _entries, _lastWritten) = (_bytes + bytes, _entries + 1, (message.Position, message.TimeTick));

    /// <summary>Called by the sequencer after each group. Returns null unless the group wrote to the log and a checkpoint is due.</summary>
    public UnackedCheckpoint? TryCapture(CancellationToken ct)
    {
        var written = _lastWritten;
        _lastWritten = null;
        if (written is not var (position, tick) || _isSaving || !IsDue())
        {
            return null;
        }

        _bytes = 0;
        _entries = 0;
        _capturedAt = time.GetTimestamp();
        _isSaving = true;
        var shards = state.Shards.Select(shard => (shard.Key, shard.Value.Copy())).ToImmutableArray();
        var (completeAbove, appends) = (state.Recent.CompleteAbove, state.Recent.ToArray());
        return new UnackedCheckpoint(() => Saved = SaveAsync());

        async Task SaveAsync()
        {
            // Read the backlog before yielding, because the ack tracker then adds entries that follow the checkpoint.
            var backlog = state.Backlog.Steps();
            await Task.Yield();
            var results = ImmutableArray.CreateBuilder<(AppendId, Written)>(appends.Length);
            foreach (var (id, _, outcome) in appends)
            {
                results.Add((id, (Written)await outcome));
            }

            await store.SaveAsync(channel, new(position, tick, shards, completeAbove, results.MoveToImmutable(), backlog), receipts, ct);
            _isSaving = false;
        }
    }

    private bool IsDue() =>
        _bytes >= options.RecoveryCheckpointBytes || (_entries >= EntriesMin && time.GetElapsedTime(_capturedAt) >= Interval);
}
