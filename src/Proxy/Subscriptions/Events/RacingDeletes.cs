using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Subscriptions.Reading;
using MiniMilvus.Proxy.Writes;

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

    /// <summary>The longest time from the evaluation of a delete to its commit. Tokens hold the log that far back (C5).</summary>
    public required TimeSpan Window { get; init; }

    public void RememberInsert(Timestamp tick, ImmutableArray<LogPosition> positions)
    {
        _inserts.Enqueue((tick, positions));
        since = _inserts.Count > InsertsKept ? _inserts.Dequeue().Tick : since;
    }

    /// <summary>Requires an insert between the evaluation and the delete.</summary>
    public async ValueTask<(Column Deleted, IAsyncEnumerable<WrittenRows> Spared)> ResolveAsync(
        DeleteBody delete, Timestamp at, ImmutableArray<InsertMark> marks, CancellationToken ct)
    {
        var keys = KeyColumns.KeysOf(delete.Keys).ToHashSet();
        var partitions = changes.PartitionsAt(at).Select(p => p.Id).Where(delete.Partition.Covers).ToHashSet();
        var from = delete.MatchedAt >= since
            ? _inserts.First(insert => insert.Tick > delete.MatchedAt).Positions
            : marks.LastOrDefault(mark => mark.After <= delete.MatchedAt)?.Positions ?? [];

        // The log may reach back far enough even if the token has no mark, or the limit in bytes has overtaken it.
        var spared = await FindSparedAsync(from)
            ?? await FindSparedAsync(await starts.FindPositionsAsync(delete.MatchedAt, changes.Collection, ct));
        if (spared is null)
        {
            return await scanner.HasAnyAsync(partitions, delete.Keys, at, ct)
                ? throw ResumeToken.TooOld("the log no longer has the writes that were concurrent with a delete")
                : (delete.Keys, AsyncEnumerable.Empty<WrittenRows>());
        }

        if (partitions.Count == 1) // An upsert replaces rows in its own partition only.
        {
            await foreach (var upsert in spared.Where(written => Replaces(written.Commit)))
            {
                keys.ExceptWith(KeyColumns.KeysOf(upsert.Rows.PrimaryKeyColumn)); // This also removes its rows from the spared ones.
            }
        }

        int[] deleted = [.. KeyColumns.KeysOf(delete.Keys).Index().Where(key => keys.Contains(key.Item)).Select(key => key.Index)];
        return (delete.Keys.Take(deleted), spared);

        static bool Replaces(Commit commit) =>
            RowEvents.FindUpsert(commit) is not null || commit.Messages.Any(message => message.Body is DeleteBody { IsImplied: true });

        ValueTask<IAsyncEnumerable<WrittenRows>?> FindSparedAsync(ImmutableArray<LogPosition> positions) =>
            history.FindRowsAsync(positions, delete.MatchedAt, new Timestamp(at.Value - 1), IsSpared, ct);

        bool IsSpared(PartitionId partition, PrimaryKey key) => keys.Contains(key) && partitions.Contains(partition.Whole)
            && (!partition.IsPart || changes.Imports.Find(partition) is { VisibleAt.Value: > 0 } import && import.VisibleAt < at);
    }
}
