using MiniMilvus.Core;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;
using MiniMilvus.Segments;

namespace MiniMilvus.Maintenance.Backups;

/// <summary>
/// What was deleted at or below a tick: for each key, in one partition or in all, before when a row must have been inserted to be gone
/// (S6).
/// </summary>
/// <param name="at">The tick.</param>
/// <param name="expired">Rows committed at or below this have outlived the collection's time to live then; zero = none.</param>
internal sealed class DeletesAtTick(Timestamp at, Timestamp expired = default)
{
    private readonly Dictionary<PartitionId, Dictionary<PrimaryKey, ulong>> _latest = [];

    public void Add(LogMessage message, DeleteBody delete)
    {
        for (var i = 0; i < delete.Keys.Count; i++)
        {
            Add(delete.Partition, delete.Keys, i, message.CommitTick, delete.BeforeIn(message));
        }
    }

    /// <param name="until">Later deletes are left out: they belong to the source of a fork (F1).</param>
    public void Add(DeleteBatch batch, Timestamp until)
    {
        for (var i = 0; i < batch.Count; i++)
        {
            if (batch.TickOf(i) <= until)
            {
                Add(new PartitionId(batch.Partitions.Span[i]), batch.Keys, i, batch.TickOf(i), batch.BeforeOf(i));
            }
        }
    }

    private void Add(PartitionId partition, Column keys, int index, Timestamp tick, Timestamp before)
    {
        if (tick > at)
        {
            return;
        }

        if (!_latest.TryGetValue(partition, out var known))
        {
            _latest[partition] = known = [];
        }

        var key = RowBatch.KeyOf(keys, index);
        known[key] = Math.Max(known.GetValueOrDefault(key), before.Value);
    }

    /// <summary>The rows that are there at the tick, in order; null when all of them are.</summary>
    /// <param name="partition">Whose rows they are.</param>
    /// <param name="keys">Their keys.</param>
    /// <param name="ticks">Their commits' ticks.</param>
    /// <param name="until">Later rows are left out: they belong to the source of a fork (F1).</param>
    public int[]? RowsLeft(PartitionId partition, Column keys, ReadOnlySpan<long> ticks, ulong until = ulong.MaxValue)
    {
        var (here, everywhere) = (_latest.GetValueOrDefault(partition.Whole), _latest.GetValueOrDefault(PartitionId.All));
        var left = new List<int>(keys.Count);
        for (var row = 0; row < keys.Count; row++)
        {
            var tick = (ulong)ticks[row];
            var key = RowBatch.KeyOf(keys, row);
            if (tick <= Math.Min(at.Value, until) && tick > expired.Value && !(here?.GetValueOrDefault(key) > tick)
                && !(everywhere?.GetValueOrDefault(key) > tick))
            {
                left.Add(row);
            }
        }

        return left.Count == keys.Count ? null : [.. left];
    }
}
