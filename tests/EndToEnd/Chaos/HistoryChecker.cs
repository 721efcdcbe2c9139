using MiniMilvus.Client;
using MiniMilvus.Core.Rows;

namespace MiniMilvus.EndToEnd.Chaos;

/// <summary>
/// Checks each read against its consistency level (docs/consistency.md): for Strong reads, every key is a linearizable register. At all
/// levels, queries must be causally consistent across keys and atomic within a shard, and counts must agree with the keys.
/// </summary>
/// <remarks>
/// Each key has one writer, which never writes it again after an unknown outcome. The states of a key therefore form a sequence: no row,
/// then one state per write that was not rejected. A read must return a state that is no older than its level allows, and no newer than
/// the last write begun before it ended. Choosing the oldest such state for each read never rules out a later read, so no search is needed.
/// </remarks>
internal static class HistoryChecker
{
    /// <summary>The default of Proxy:GracefulTime.</summary>
    private static readonly TimeSpan s_gracefulTime = TimeSpan.FromSeconds(5);

    /// <returns>One description per violation, with the operations that prove it.</returns>
    public static List<string> Check(IEnumerable<Operation> operations)
    {
        var history = operations.OrderBy(o => o.Begin).ToList();
        var registers = history.Where(o => o.IsWrite).SelectMany(write => write.Keys, (write, key) => (write, key))
            .GroupBy(p => p.key, p => p.write).ToDictionary(g => g.Key, g => new Register(g.Key, [.. g]));
        var violations = history.Where(o => o.Outcome == Outcome.Unexpected).Select(o => $"unexpected error: {o}").ToList();
        var lastWrites = new Dictionary<string, Operation>();
        foreach (var operation in history.Where(o => o.Outcome == Outcome.Succeeded))
        {
            if (operation.IsWrite)
            {
                lastWrites[operation.Client] = operation;
                continue;
            }

            var promise = PromiseOf(operation, lastWrites.GetValueOrDefault(operation.Client));
            var keys = operation.Keys.Select(key => registers.GetValueOrDefault(key) ?? new Register(key, [])).ToList();
            violations.AddRange(operation.Verb == Verb.Count ? CheckCount(operation, promise, keys) : CheckQuery(operation, promise, keys));
        }

        return violations;
    }

    public static int ShardOf(long key) => (int)(new PrimaryKey(key).StableHash() % ChaosClient.Shards);

    /// <param name="own">The client's last acknowledged write. Before the first, the .NET client asks for nothing.</param>
    private static Promise PromiseOf(Operation read, Operation? own) => read.Level switch
    {
        ConsistencyLevel.Eventually => new(_ => false, _ => false),
        ConsistencyLevel.BoundedStaleness =>
            new(write => write.End < read.Begin - s_gracefulTime, process => process is not null && process == read.Process),
        ConsistencyLevel.Session when !read.UsesRest => new(write => ReferenceEquals(write, own) || write.End < own?.Begin, _ => false),
        _ => new(write => write.End < read.Begin, _ => true),
    };

    private static List<string> CheckQuery(Operation query, Promise promise, List<Register> registers)
    {
        var rows = query.Rows.ToLookup(row => row.Key, row => (long?)row.Version);
        List<string> violations =
        [
            .. rows.Where(row => row.Count() > 1).Select(row => $"duplicate row: key {row.Key} appears {row.Count()} times in {query}"),
            .. rows.Where(row => !query.Keys.Contains(row.Key)).Select(row => $"row outside the filter: key {row.Key} in {query}"),
            .. registers.Select(register => register.Observe(query, promise, rows[register.Key].FirstOrDefault())).OfType<string>(),
        ];
        return violations.Count > 0 ? violations : [.. CheckSnapshot(query, registers, rows)];
    }

    /// <summary>
    /// A query that sees a write also sees every write acknowledged before that one began, on any shard, and the write's other rows on the
    /// same shard (Q1).
    /// </summary>
    private static IEnumerable<string> CheckSnapshot(Operation query, List<Register> registers, ILookup<long, long?> rows)
    {
        var seen = registers.SelectMany(r => r.Writes.Where(w => rows[r.Key].Contains(w.Value)), (r, write) => (write, r.Key)).ToList();
        var effect = seen.Select(s => s.write).MaxBy(write => write.Begin);
        foreach (var register in registers)
        {
            var (key, found) = (register.Key, rows[register.Key].FirstOrDefault());
            if (!register.ValuesSince(w => w.Outcome == Outcome.Succeeded && w.End < effect?.Begin, query).Contains(found))
            {
                yield return $"effect without its cause: key {key} in {query}{Lines(register.Writes.Append(effect!))}";
            }
            else if (!register.ValuesSince(w => seen.Exists(s => ReferenceEquals(s.write, w) && ShardOf(s.Key) == ShardOf(key)), query)
                .Contains(found))
            {
                yield return $"partial write: key {key} in {query}{Lines(register.Writes)}";
            }
        }
    }

    /// <summary>A query returns each key once (Q5), so only a count reveals an insert that was applied twice.</summary>
    private static IEnumerable<string> CheckCount(Operation count, Promise promise, List<Register> registers)
    {
        var states = registers.ConvertAll(register => register.ValuesFor(count, promise).ToList());
        var (min, max) = (states.Count(s => s.All(value => value is not null)), states.Count(s => s.Any(value => value is not null)));
        if (count.Count < min || count.Count > max)
        {
            var writes = registers.SelectMany(r => r.Writes).Where(w => w.Begin <= count.End).Distinct().OrderBy(w => w.Begin);
            yield return $"{(count.Count < min ? "incomplete count" : "excess count")}: expected {min} to {max}, found {count.Count} "
                + $"in {count}{Lines(writes)}";
        }
    }

    private static string Lines(IEnumerable<Operation> operations) => string.Concat(operations.Select(o => $"\n    {o}"));

    /// <summary>What a read must include.</summary>
    /// <param name="IncludesWrite">Selects among the acknowledged writes.</param>
    /// <param name="IncludesReadsOf">Selects the proxy processes whose earlier results count.</param>
    private sealed record Promise(Predicate<Operation> IncludesWrite, Predicate<string?> IncludesReadsOf);

    /// <summary>One key. State 0 is "no row", and state n follows the nth write that was not rejected.</summary>
    private sealed class Register
    {
        private readonly List<Operation> _applicable;

        /// <summary>For each state and proxy process, the query that proved it first.</summary>
        private readonly Dictionary<(int State, string? Process), Operation> _seenBy = [];

        public Register(long key, List<Operation> writes)
        {
            (Key, Writes, _applicable) = (key, writes, writes.FindAll(w => w.Outcome != Outcome.Rejected));
            if (_applicable.Zip(_applicable.Skip(1)).Any(p => p.First.Outcome != Outcome.Succeeded || p.First.End > p.Second.Begin))
            {
                throw new ArgumentException($"key {key}: expected one write at a time, found{Lines(writes)}", nameof(writes));
            }
        }

        public long Key { get; }

        public List<Operation> Writes { get; }

        public IEnumerable<long?> ValuesFor(Operation read, Promise promise) => StatesFor(read, promise).Select(ValueOf);

        /// <summary>The values from the last required write to the last one begun before the read ended.</summary>
        public IEnumerable<long?> ValuesSince(Predicate<Operation> isRequired, Operation read) =>
            Enumerable.Range(0, Begun(read) + 1).Skip(_applicable.FindLastIndex(isRequired) + 1).Select(ValueOf);

        /// <summary>Must be called in the order in which the queries began.</summary>
        /// <returns>The violation, if any.</returns>
        public string? Observe(Operation query, Promise promise, long? found)
        {
            var state = StatesFor(query, promise).FirstOrDefault(s => ValueOf(s) == found, -1);
            if (state >= 0)
            {
                var earlier = _seenBy.GetValueOrDefault((state, query.Process));
                _seenBy[(state, query.Process)] = earlier?.End < query.End ? earlier : query;
                return null;
            }

            var kind = found is not null && !_applicable.Exists(w => w.Value == found && w.Begin <= query.End) ? "phantom write"
                : Enumerable.Range(0, Begun(query) + 1).Skip(Required(promise)).Any(s => ValueOf(s) == found) ? "flip back"
                : found is null ? "lost write"
                : ValueOf(Required(promise)) is null ? "resurrected row"
                : "stale read";
            var expected = string.Join(" or ", ValuesFor(query, promise).Select(Text));
            return $"{kind}: key {Key}: expected {expected}, found {Text(found)} in {query}"
                + Lines(Writes.Concat(_seenBy.Values).OrderBy(o => o.Begin));
        }

        private static string Text(long? value) => value is null ? "no row" : $"version {value}";

        private IEnumerable<int> StatesFor(Operation read, Promise promise)
        {
            var oldest = _seenBy.Where(seen => seen.Value.End < read.Begin && promise.IncludesReadsOf(seen.Key.Process))
                .Select(seen => seen.Key.State).Append(Required(promise)).Max();
            return Enumerable.Range(oldest, Begun(read) - oldest + 1);
        }

        private int Required(Promise promise) =>
            _applicable.FindLastIndex(w => w.Outcome == Outcome.Succeeded && promise.IncludesWrite(w)) + 1;

        private int Begun(Operation read) => _applicable.Count(w => w.Begin <= read.End);

        private long? ValueOf(int state) => state == 0 ? null : _applicable[state - 1].Value;
    }
}
