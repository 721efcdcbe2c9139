using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;
using MiniMilvus.Segments.Backups;
using MiniMilvus.Simulation.Model;
using MiniMilvus.Simulation.Workload;

namespace MiniMilvus.Simulation.Backups;

/// <summary>
/// Created when a backup begins, because the backup must have everything that was acknowledged by then. It compares the backup with the
/// models at the end of the run, when the outcome of every request is known.
/// </summary>
internal sealed class BackupExpectation(IReadOnlyList<CollectionModel> models, IReadOnlyList<CollectionEditor> editors)
{
    private readonly List<(CollectionModel Model, long Began)> _models = [.. models.Select(model => (model, model.Now()))];
    private readonly List<(CollectionEditor Editor, int First)> _editors = [.. editors.Select(e => (e, e.History.Count - 1))];

    /// <summary>Call it for every message that gets a tick.</summary>
    public static void RecordAttempt(CollectionModel model, LogMessage message)
    {
        var keys = (message.Body as InsertBody)?.Rows.PrimaryKeyColumn ?? (message.Body as DeleteBody)?.Keys;
        foreach (var key in Enumerable.Range(0, keys?.Count ?? 0).Select(row => RowBatch.KeyOf(keys!, row).Number))
        {
            if (model.Keys.GetValueOrDefault(key)?.Writes is [.., var last] && last.Value is null == message.Body is DeleteBody)
            {
                last.Op.Attempts.Add((key, message.TimeTick.Value));
            }
        }
    }

    public IEnumerable<string> Differences(StoredBackup backup)
    {
        return _models.Select(m => Check(m.Model.Name, (manifest, content) => Compare(m.Model, m.Began, manifest.Tick.Value, content)))
            .Concat(_editors.Select(e => Check(e.Editor.Collection.Name, (manifest, found) => Compare(e.Editor, e.First, manifest, found))))
            .OfType<string>();

        string? Check(string name, Func<BackupManifest, CollectionContent, string?> compare) =>
            backup.Find(name) is not var (manifest, content) ? $"collection {name} is missing"
            : compare(manifest, content) is { } difference ? $"{name} at tick {manifest.Tick.Value}: {difference}"
            : null;
    }

    private static string? Compare(CollectionModel model, long began, ulong tick, CollectionContent content)
    {
        var found = content.Rows.ToLookup(row => row.Key, row => (long?)row.Value);
        var read = new ModelRead(tick, MustHave(model, began, tick, found));
        var wrong = (from key in model.Keys.Keys.Union(found.Select(values => values.Key))
                     let allowed = model.Keys.GetValueOrDefault(key)?.At(read) ?? [null]
                     where found[key].Count() > 1 || !allowed.Union(InFlight(model, key, began, tick)).Contains(found[key].FirstOrDefault())
                     select key).ToList();
        return wrong is not [var first, ..] ? null
            : $"{wrong.Count} keys are wrong; key {first} has [{string.Join(' ', found[first])}], "
                + $"its writes: {CollectionModel.Story(model.Of(first))}";
    }

    /// <summary>A backup may read an entry that a takeover then discards. The write is resent, and gets a later tick (W14).</summary>
    private static IEnumerable<long?> InFlight(CollectionModel model, long key, long began, ulong tick) =>
        from write in model.Keys.GetValueOrDefault(key)?.Writes ?? []
        where write.Op.AckedAt > began && write.Op.Attempts.FindAll(a => a.Key == key) is [var first, _, ..] && first.Tick <= tick
        select write.Value;

    /// <summary>
    /// A write gets its tick before it is durable, and a backup cannot wait for it as a query node does. A write up to the tick may
    /// therefore be missing, but only if it was still unacknowledged when all others up to the tick had begun, and if the backup has no
    /// later write of its shard.
    /// </summary>
    private static Func<long, WriteOp, bool> MustHave(CollectionModel model, long began, ulong tick, ILookup<long, long?> found)
    {
        var done = (from key in model.Keys
                    from write in key.Value.Writes
                    where write.Op.Outcome == Outcome.Done && write.Op.Tick <= tick
                    select (Shard: model.ShardOf(key.Key), write.Op, IsFound: found[key.Key].Contains(write.Value))).ToList();
        var ackedBefore = done.Select(write => write.Op.BeganAt).Append(began).Max();
        var foundUntil = Enumerable.Range(0, model.Shards).Select(shard => done
            .Where(write => write is { IsFound: true, Op.Shards: 1 } && write.Shard == shard).Max(write => (ulong?)write.Op.Tick)).ToList();
        return (key, op) => op.AckedAt < ackedBefore || (op.Outcome == Outcome.Done && op.Tick <= foundUntil[model.ShardOf(key)]);
    }

    private static string? Compare(CollectionEditor editor, int first, BackupManifest manifest, CollectionContent content)
    {
        var (history, tick) = (editor.History, manifest.Tick);
        var readAt = Timestamp.Later(tick, Timestamp.FromUnixMilliseconds(manifest.TakenAt.ToUnixTimeMilliseconds() + 1));
        first = Math.Max(first, history.FindLastIndex(change => change.Before <= tick));
        var last = Math.Max(first, history.FindLastIndex(change => change.After < tick));
        if (!Enumerable.Range(first, last - first + 1).Any(index => DifferenceTo(index, last) is null))
        {
            return $"states {first} to {last}: {DifferenceTo(first, last)}";
        }

        // A change of an alias has no tick. It may be later than the backup's, if the collection has not changed in between.
        return Enumerable.Range(first, history.Count - first)
            .Any(index => history[index].State.Aliases.SetEquals(content.Aliases) && DifferenceTo(index, history.Count - 1) is null)
            ? null
            : $"expected the aliases [{string.Join(' ', history[first].State.Aliases)}], found [{string.Join(' ', content.Aliases)}]";

        string? DifferenceTo(int index, int lastIndex) =>
            content.Difference(history[index].State.Partitions, history[index].State.TimeToLive)
            ?? Enumerable.Range(0, editor.Collection.Shards)
                .Where(shard => index == lastIndex || history[index + 1].IsAtomic || RowsDifference(index + 1, shard) is not null)
                .Select(shard => RowsDifference(index, shard)).FirstOrDefault(difference => difference is not null);

        string? RowsDifference(int index, int shard)
        {
            var state = history[index].State;
            var expired = (state with { Expired = default }).ExpiredAt(tick);
            var gone = history.LastOrDefault(change => change.Before <= expired)?.State.Rows.Intersect(state.Rows) ?? [];
            return CollectionContent.Difference(
                state.Expected(content, readAt).Except(gone.Select(row => row.Stored)).Where(IsOnShard), content.Rows.Where(IsOnShard));

            bool IsOnShard(StoredRow row) => editor.Collection.ShardOf(row.Key) == shard;
        }
    }
}
