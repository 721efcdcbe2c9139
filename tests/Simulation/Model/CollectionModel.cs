using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Simulation.World;

namespace MiniMilvus.Simulation.Model;

internal enum Outcome
{
    /// <summary>Sent, no reply yet.</summary>
    Pending,

    /// <summary>Acked at a tick.</summary>
    Done,

    /// <summary>The reply was lost or an error: it happened once or not at all, perhaps later.</summary>
    Unknown,

    /// <summary>Refused as invalid: it did not happen.</summary>
    Refused,

    /// <summary>Unknown once; a read after the process had died found it.</summary>
    Found,

    /// <summary>Unknown once; a read after the process had died did not find it.</summary>
    NotFound,
}

/// <summary>One request that writes: its rows, and what is known of it.</summary>
internal sealed class WriteOp(int shards, int generation)
{
    public Outcome Outcome { get; set; }

    /// <summary>The tick of the ack; with several shards, the latest of theirs.</summary>
    public ulong Tick { get; set; }

    /// <summary>For Found: the snapshot at which it was found.</summary>
    public ulong FoundAt { get; set; }

    /// <summary>When it was sent, on the clock of <see cref="CollectionModel.Now"/>.</summary>
    public long BeganAt { get; init; }

    public long? AckedAt { get; set; }

    /// <summary>By key, the tick of each attempt that reached a log. Recorded only for backups.</summary>
    public List<(long Key, ulong Tick)> Attempts { get; } = [];

    /// <summary>By shard, when a read first returned one of its rows.</summary>
    public Dictionary<int, long> SeenAt { get; } = [];

    /// <summary>Whether a shard may apply its rows more than once: it is a resent insert, or a replacement on several shards.</summary>
    public bool MayRepeat { get; set; }

    public int Shards => shards;

    /// <summary>The server's life to which it was sent: in a later one it cannot be on its way any more.</summary>
    public int Generation => generation;
}

/// <summary>What may be seen of one key: null = no row.</summary>
internal sealed class KeyHistory(long key)
{
    private readonly List<(WriteOp Op, long? Value)> _writes = [];

    public IReadOnlyList<(WriteOp Op, long? Value)> Writes => _writes;

    public void Add(WriteOp op, long? value) => _writes.Add((op, value));

    public void ReplaceLast(WriteOp op, long? value) => _writes[^1] = (op, value);

    /// <summary>A write has no certain outcome and may still arrive, so no client writes the key. Only the last is ever settled.</summary>
    public bool IsUncertain => _writes.Exists(write => write.Op.Outcome is Outcome.Unknown or Outcome.Pending);

    /// <summary>The values that a read at a snapshot may show.</summary>
    public HashSet<long?> At(ulong snapshot) => At(new ModelRead(snapshot));

    public HashSet<long?> At(ModelRead read)
    {
        var (values, snapshot) = (new HashSet<long?> { null }, read.Timestamp);
        foreach (var (op, value) in _writes)
        {
            switch (op.Outcome)
            {
                case Outcome.Done when op.Tick <= snapshot && read.MustSee is null:
                case Outcome.Done or Outcome.Pending or Outcome.Unknown when read.MustSee?.Invoke(key, op) == true:
                    values = [value];
                    break;
                case Outcome.Done when op.Tick <= snapshot || op.Shards > 1:
                    values.Add(value); // It was pending, or this row's shard may have been before the last of them.
                    break;
                case Outcome.Found when op.FoundAt <= snapshot:
                    values = [value];
                    break;
                case Outcome.Pending or Outcome.Unknown or Outcome.Found:
                    values.Add(value);
                    break;
            }
        }

        return values;
    }
}

/// <summary>
/// What a collection may hold, told only by what clients sent and were answered. Shares no code with the server. Each key is written by one
/// client at a time, so its history is a sequence; what an unknown request did stays open until a later life of the server shows it.
/// </summary>
internal sealed class CollectionModel(string name, int shards, Violations violations)
{
    private readonly SortedDictionary<long, KeyHistory> _keys = [];
    private long _clock;

    public string Name => name;

    public int Shards => shards;

    /// <summary>Whether rows also have a text field, with a BM25 index.</summary>
    public bool HasText { get; init; }

    public IReadOnlyDictionary<long, KeyHistory> Keys => _keys;

    /// <summary>The latest tick acked: a Strong read that begins now runs at or above it.</summary>
    public ulong LastAcked { get; private set; }

    public KeyHistory Of(long key)
    {
        if (!_keys.TryGetValue(key, out var history))
        {
            _keys[key] = history = new KeyHistory(key);
        }

        return history;
    }

    public WriteOp Begin(IReadOnlyList<(long Key, long? Value)> rows, int generation, bool reachesAllShards = false)
    {
        var reached = reachesAllShards ? shards : rows.Select(r => ShardOf(r.Key)).Distinct().Count();
        var op = new WriteOp(reached, generation) { BeganAt = Now() };
        foreach (var (key, value) in rows)
        {
            Of(key).Add(op, value);
        }

        return op;
    }

    public void Acked(WriteOp op, ulong tick)
    {
        op.Outcome = Outcome.Done;
        (op.Tick, op.AckedAt) = (tick, Now());
        LastAcked = Math.Max(LastAcked, tick);
    }

    /// <summary>Orders the events that clients observe.</summary>
    public long Now() => ++_clock;

    /// <summary>
    /// Records the rows that a read returned, and derives what else it had to see (Q1): the writes up to its guarantee (if it was
    /// Strong, all acked or read before it), those acked before a write that it saw began, and those that precede that on its shard.
    /// </summary>
    public ModelRead Observe(bool isStrong, long began, ulong guarantee, ulong timestamp, IReadOnlyList<(long Key, long Value)> rows)
    {
        var seen = rows.SelectMany(row => (_keys.GetValueOrDefault(row.Key)?.Writes ?? [])
            .Where(w => w.Value == row.Value && (w.Op.Tick <= timestamp || w.Op.Shards > 1)).Take(1)
            .Select(w => (w.Op, Shard: ShardOf(row.Key)))).ToHashSet();
        began = isStrong ? began : 0;
        var (ackedBefore, ticks) = (began, Enumerable.Repeat(isStrong ? 0 : guarantee, shards).ToArray());
        foreach (var (op, shard) in seen)
        {
            op.SeenAt.TryAdd(shard, Now());
            ackedBefore = Math.Max(ackedBefore, op.BeganAt);
            ticks[shard] = Math.Max(ticks[shard], op.Shards == 1 ? op.Tick : 0);
        }

        return new ModelRead(timestamp, isStrong || shards > 1 ? MustSee : null);

        bool MustSee(long key, WriteOp op) => op.AckedAt < ackedBefore || op.SeenAt.GetValueOrDefault(ShardOf(key), began) < began
            || seen.Contains((op, ShardOf(key))) || (op.Outcome == Outcome.Done && op.Tick <= ticks[ShardOf(key)]);
    }

    /// <summary>Milvus routes a row by the hash of its key; the hash is a contract of the format (PrimaryKey.StableHash).</summary>
    public int ShardOf(long key)
    {
        var x = (ulong)key * 0x9E3779B97F4A7C15UL;
        return (int)((uint)((x ^ (x >> 32)) >> 3) % (uint)shards);
    }

    /// <summary>Reads the keys and values of complete rows, and checks their other columns.</summary>
    public List<(long Key, long Value)> RowsOf(IReadOnlyList<FieldData> fields)
    {
        var rows = fields.Count == 0 ? [] : fields.Longs("id").Zip(fields.Longs("v")).ToList();
        foreach (var expected in rows.Count == 0 ? [] : Wire.Fields(rows, HasText))
        {
            var found = fields.FirstOrDefault(f => f.FieldName == expected.FieldName);
            if (!Equals(expected.Scalars, found?.Scalars) || !Equals(expected.Vectors, found?.Vectors))
            {
                violations.Add("S2 a row keeps its columns together", $"{name}: expected {expected}, found {found}");
            }
        }

        return rows;
    }

    /// <summary>Checks a read that must show every row of the collection that passes its filter.</summary>
    public void CheckWhole(string what, ModelRead snapshot, RowFilter filter, IReadOnlyList<(long Key, long Value)> rows)
    {
        var found = CheckRows(what, snapshot, filter, rows);
        foreach (var (key, history) in _keys)
        {
            if (!found.ContainsKey(key) && history.At(snapshot).All(v => v is { } value && filter.Passes(key, value)))
            {
                violations.Add("W1, Q7 an acked row is found", $"{what} of {name} at {snapshot}: key {key} is missing; "
                    + $"expected {Text(history.At(snapshot))}; its writes: {Story(history)}");
            }
        }
    }

    /// <summary>Checks that every row shown may be there, once, and passes the filter.</summary>
    private SortedDictionary<long, long> CheckRows(
        string what, ModelRead snapshot, RowFilter filter, IReadOnlyList<(long Key, long Value)> rows)
    {
        var found = new SortedDictionary<long, long>();
        foreach (var (key, value) in rows)
        {
            if (!found.TryAdd(key, value))
            {
                violations.Add("Q5 a key is shown once", $"{what} of {name} at {snapshot}: key {key} with {found[key]} and {value}");
            }

            if (!filter.Passes(key, value))
            {
                violations.Add("Q1 a filtered read shows only what passes", $"{what} of {name} at {snapshot}: key {key} = {value}");
            }

            if (!_keys.TryGetValue(key, out var history))
            {
                violations.Add("nothing never inserted appears", $"{what} of {name} at {snapshot}: key {key} = {value}");
            }
            else if (history.At(snapshot) is var allowed && !allowed.Contains(value))
            {
                violations.Add(allowed.Contains(
                    null) && allowed.Count == 1 ? "S6, S7, S8 a deleted row stays deleted" : "Q1 a read shows exactly its snapshot",
                        $"{what} of {name} at {snapshot}: key {key} = {value}; expected {Text(allowed)}; its writes: {Story(history)}");
            }
        }

        return found;
    }

    public void CheckCount(string what, ModelRead snapshot, RowFilter filter, long count)
    {
        var (least, most) = (0L, 0L);
        foreach (var (key, history) in _keys)
        {
            var values = history.At(snapshot);
            most += values.Any(v => v is { } value && filter.Passes(key, value)) ? 1 : 0;
            least += values.All(v => v is { } value && filter.Passes(key, value)) ? 1 : 0;
        }

        if (count < least || count > most)
        {
            violations.Add(
                "S2, S5, Q2, Q4 each row counts once", $"{what} of {name} at {snapshot}: count {count}, expected {least} to {most}");
        }
    }

    /// <summary>Checks a search's best hits against the model: right scores, best first, nothing better left out.</summary>
    public void CheckSearch(string what, ModelRead snapshot, RowFilter filter, float[] query, int topK,
        IReadOnlyList<(long Key, long Value)> rows, IReadOnlyList<float> scores)
    {
        var found = CheckRows(what, snapshot, filter, rows);
        for (var i = 0; i < rows.Count; i++)
        {
            var expected = Wire.Distance(query, Wire.Vector(rows[i].Key, rows[i].Value));
            if (scores[i] != expected || (i > 0 && scores[i] < scores[i - 1]))
            {
                violations.Add("Q1 a hit has its row's score, best first", $"{what} of {name} at {snapshot}: "
                    + $"hit {i}, key {rows[i].Key} = {rows[i].Value}: score {scores[i]}, expected {expected}");
            }
        }

        if (rows.Count > topK)
        {
            violations.Add("Q5 at most top-k hits", $"{what} of {name}: {rows.Count} hits, expected {topK}");
        }

        var worst = rows.Count == topK ? scores[^1] : float.PositiveInfinity;
        foreach (var (key, history) in _keys)
        {
            var values = history.At(snapshot);
            if (!found.ContainsKey(key) && values.Count == 1 && values.First() is { } value && filter.Passes(key, value)
                && Wire.Distance(query, Wire.Vector(key, value)) is var score && score < worst)
            {
                violations.Add("Q6 no partial answer", $"{what} of {name} at {snapshot}: key {key} = {value} with score {score} "
                    + $"is missing among {rows.Count} hits (worst {worst}); its writes: {Story(history)}");
            }
        }
    }

    /// <summary>
    /// A Strong read in a later life shows what unknown requests did: pins it. All rows of a request on one shard share its fate (S10).
    /// </summary>
    public void Pin(ulong snapshot, IReadOnlyList<(long Key, long Value)> rows, int generation)
    {
        var found = rows.ToDictionary(r => r.Key, r => (long?)r.Value);
        var fates = new Dictionary<(WriteOp Op, int Shard), (bool Happened, long Key)>();
        foreach (var (key, history) in _keys)
        {
            if (history.Writes.Count == 0 || history.Writes[^1] is not { Op.Outcome: Outcome.Unknown } last
                || last.Op.Generation >= generation)
            {
                continue;
            }

            var seen = found.GetValueOrDefault(key);
            var before = new HashSet<long?>(Before(key, history));
            if (before.Count == 1 && before.Contains(last.Value))
            {
                continue; // A delete of nothing: no way to tell, and no matter.
            }

            var happened = seen == last.Value;
            if (fates.TryGetValue((last.Op, ShardOf(key)), out var fate) && fate.Happened != happened)
            {
                violations.Add("S10 a request is applied whole or not at all on a shard",
                    $"{name} at {snapshot}: key {fate.Key} {(fate.Happened ? "shows" : "does not show")} it, "
                        + $"key {key} is {seen?.ToString() ?? "absent"}; its writes: {Story(history)}");
            }

            fates[(last.Op, ShardOf(key))] = (happened, key);
        }

        foreach (var (key, history) in _keys)
        {
            if (history.Writes.Count > 0 && history.Writes[^1] is { Op.Outcome: Outcome.Unknown } last && last.Op.Generation < generation)
            {
                Resolve(key, history, snapshot, fates);
            }
        }
    }

    private void Resolve(long key, KeyHistory history, ulong snapshot, Dictionary<(WriteOp Op, int Shard), (bool Happened, long Key)> fates)
    {
        var (op, value) = history.Writes[^1];
        var happened = fates.TryGetValue((op, ShardOf(key)), out var fate) && fate.Happened;

        // One request may have happened on one shard and not on another: from here on each key has a request of its own.
        var own = new WriteOp(op.Shards, op.Generation) { Outcome = happened ? Outcome.Found : Outcome.NotFound, FoundAt = snapshot };
        history.ReplaceLast(own, value);
    }

    private static IEnumerable<long?> Before(long key, KeyHistory history)
    {
        var before = new KeyHistory(key);
        foreach (var (op, value) in history.Writes.Take(history.Writes.Count - 1))
        {
            before.Add(op, value);
        }

        return before.At(ulong.MaxValue);
    }

    private static string Text(IEnumerable<long?> values) => "{" + string.Join(", ", values.Select(v => v?.ToString() ?? "absent")) + "}";

    public static string Story(KeyHistory history) => string.Join("; ", history.Writes.TakeLast(6).Select(w => Text(w.Op, w.Value)));

    private static string Text(WriteOp op, long? value)
    {
        var at = op.Outcome == Outcome.Found ? op.FoundAt : op.Tick;
        return $"{value?.ToString() ?? "delete"} {op.Outcome} at {at} in life {op.Generation}";
    }
}
