using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Subscriptions.Reading;

namespace MiniMilvus.Proxy.Subscriptions.Events;

/// <summary>
/// A delete by expression spares rows that were written after it was evaluated, but a delete event removes every row of its keys. The
/// event therefore omits a key whose older rows an upsert has already replaced. Other spared rows are inserted again.
/// </summary>
/// <param name="since">The inserts above this tick are remembered.</param>
internal sealed class RacingDeletes(Timestamp since, LogHistory history, StartingPoint starts, CatalogChanges changes, RowScanner scanner)
{
    private const int InsertsKept = 1024;

    private readonly Queue<(Timestamp Tick, ImmutableArray<LogPosition> Positions)> _inserts = new();

    public void RememberInsert(Timestamp tick, ImmutableArray<LogPosition> positions)
    {
        _inserts.Enqueue((tick, positions));
        since = _inserts.Count > InsertsKept ? _inserts.Dequeue().Tick : since;
    }

    /// <summary>Requires an insert between the evaluation and the delete.</summary>
    public async ValueTask<(Column Deleted, IAsyncEnumerable<WrittenRows> Spared)> ResolveAsync(
        DeleteBody delete, Timestamp at, CancellationToken ct)
    {
        var keys = RowEvents.KeysOf(delete.Keys).ToHashSet();
        var partitions = changes.PartitionsAt(at).Select(p => p.Id).Where(delete.Partition.Covers).ToHashSet();
        var from = delete.MatchedAt >= since
            ? _inserts.First(insert => insert.Tick > delete.MatchedAt).Positions
            : await starts.FindPositionsAsync(delete.MatchedAt, changes.Collection, ct);
        if (await history.FindRowsAsync(from, delete.MatchedAt, new Timestamp(at.Value - 1), IsSpared, ct) is not { } spared)
        {
            return await scanner.HasAnyAsync(partitions, delete.Keys, at, ct)
                ? throw ResumeToken.TooOld("the log no longer has the writes that were concurrent with a delete")
                : (delete.Keys, AsyncEnumerable.Empty<WrittenRows>());
        }

        if (partitions.Count == 1) // An upsert replaces rows in its own partition only.
        {
            await foreach (var upsert in spared.Where(written => RowEvents.IsUpsert(written.Commit)))
            {
                keys.ExceptWith(RowEvents.KeysOf(upsert.Rows.PrimaryKeyColumn)); // This also removes its rows from the spared ones.
            }
        }

        int[] deleted = [.. RowEvents.KeysOf(delete.Keys).Index().Where(key => keys.Contains(key.Item)).Select(key => key.Index)];
        return (delete.Keys.Take(deleted), spared);

        bool IsSpared(PartitionId partition, PrimaryKey key) => keys.Contains(key) && partitions.Contains(partition.Whole)
            && (!partition.IsPart || changes.Imports.Find(partition) is { VisibleAt.Value: > 0 } import && import.VisibleAt < at);
    }
}
