namespace MiniMilvus.EndToEnd.Chaos;

/// <summary>
/// Checks that every key of a history is a linearizable register, that queries are causally consistent across keys, and that counts agree
/// with the keys.
/// </summary>
/// <remarks>
/// Each key has one writer, which never writes it again after an unknown outcome. The states of a key therefore form a sequence: no row,
/// then one state per write that was not rejected. A read must return a state that is no older than the last write acknowledged before it
/// began, no older than what an earlier read returned, and no newer than the last write begun before it ended. Choosing the oldest such
/// state for each read never rules out a later read, so no search is needed.
/// </remarks>
internal static class HistoryChecker
{
    /// <returns>One description per violation, with the operations that prove it.</returns>
    public static List<string> Check(IEnumerable<Operation> operations)
    {
        var history = operations.OrderBy(o => o.Begin).ToList();
        var registers = history.Where(o => o.IsWrite).SelectMany(write => write.Keys, (write, key) => (write, key))
            .GroupBy(p => p.key, p => p.write).ToDictionary(g => g.Key, g => new Register(g.Key, [.. g]));
        var violations = history.Where(o => o.Outcome == Outcome.Unexpected).Select(o => $"unexpected error: {o}").ToList();
        foreach (var read in history.Where(o => o is { IsWrite: false, Outcome: Outcome.Succeeded }))
        {
            var keys = read.Keys.Select(key => registers.GetValueOrDefault(key) ?? new Register(key, [])).ToList();
            violations.AddRange(read.Verb == Verb.Count ? CheckCount(read, keys) : CheckQuery(read, keys));
        }

        return violations;
    }

    private static IEnumerable<string> CheckQuery(Operation query, List<Register> registers)
    {
        var rows = query.Rows.ToLookup(row => row.Key, row => (long?)row.Version);
        return rows.Where(row => row.Count() > 1).Select(row => $"duplicate row: key {row.Key} appears {row.Count()} times in {query}")
            .Concat(rows.Where(row => !query.Keys.Contains(row.Key)).Select(row => $"row outside the filter: key {row.Key} in {query}"))
            .Concat(registers.Select(register => register.Observe(query, rows[register.Key].FirstOrDefault())).OfType<string>())
            .Concat(CheckCausality(query, registers, rows));
    }

    /// <summary>A query that sees a write also sees every write acknowledged before that one began, on any shard (Q1).</summary>
    private static IEnumerable<string> CheckCausality(Operation query, List<Register> registers, ILookup<long, long?> rows)
    {
        var effect = registers.SelectMany(r => r.Writes.Where(w => rows[r.Key].Contains(w.Value))).MaxBy(w => w.Begin);
        return effect is null || effect.Begin <= query.Begin || effect.Begin > query.End ? [] : registers
            .Where(r => !r.ValuesSince(effect.Begin, query).Contains(rows[r.Key].FirstOrDefault()))
            .Select(r => $"effect without its cause: key {r.Key} in {query}{Lines(r.Writes.Append(effect))}");
    }

    /// <summary>A query returns each key once (Q5), so only a count reveals an insert that was applied twice.</summary>
    private static IEnumerable<string> CheckCount(Operation count, List<Register> registers)
    {
        var states = registers.ConvertAll(register => register.ValuesFor(count).ToList());
        var (min, max) = (states.Count(s => s.All(value => value is not null)), states.Count(s => s.Any(value => value is not null)));
        if (count.Count < min || count.Count > max)
        {
            var writes = registers.SelectMany(r => r.Writes).Where(w => w.Begin <= count.End).Distinct().OrderBy(w => w.Begin);
            yield return $"{(count.Count < min ? "incomplete count" : "excess count")}: expected {min} to {max}, found {count.Count} "
                + $"in {count}{Lines(writes)}";
        }
    }

    private static string Lines(IEnumerable<Operation> operations) => string.Concat(operations.Select(o => $"\n    {o}"));

    /// <summary>One key. State 0 is "no row", and state n follows the nth write that was not rejected.</summary>
    private sealed class Register
    {
        private readonly List<Operation> _applicable;

        /// <summary>For each state, the query that proved it first.</summary>
        private readonly Operation?[] _seenBy;

        public Register(long key, List<Operation> writes)
        {
            (Key, Writes, _applicable) = (key, writes, writes.FindAll(w => w.Outcome != Outcome.Rejected));
            _seenBy = new Operation?[_applicable.Count + 1];
            if (_applicable.Zip(_applicable.Skip(1)).Any(p => p.First.Outcome != Outcome.Succeeded || p.First.End > p.Second.Begin))
            {
                throw new ArgumentException($"key {key}: expected one write at a time, found{Lines(writes)}", nameof(writes));
            }
        }

        public long Key { get; }

        public List<Operation> Writes { get; }

        public IEnumerable<long?> ValuesFor(Operation read) => StatesFor(read).Select(ValueOf);

        /// <summary>The values from the last write acknowledged before a time to the last one begun before the read ended.</summary>
        public IEnumerable<long?> ValuesSince(TimeSpan time, Operation read) =>
            Enumerable.Range(0, Begun(read) + 1).Skip(Acknowledged(read with { Begin = time })).Select(ValueOf);

        /// <summary>Must be called in the order in which the queries began.</summary>
        /// <returns>The violation, if any.</returns>
        public string? Observe(Operation query, long? found)
        {
            var state = StatesFor(query).FirstOrDefault(s => ValueOf(s) == found, -1);
            if (state >= 0)
            {
                _seenBy[state] = _seenBy[state]?.End < query.End ? _seenBy[state] : query;
                return null;
            }

            var kind = found is not null && !_applicable.Exists(w => w.Value == found && w.Begin <= query.End) ? "phantom write"
                : ValuesSince(query.Begin, query).Contains(found) ? "flip back"
                : found is null ? "lost write"
                : ValueOf(Acknowledged(query)) is null ? "resurrected row"
                : "stale read";
            return $"{kind}: key {Key}: expected {string.Join(" or ", ValuesFor(query).Select(Text))}, found {Text(found)} in {query}"
                + Lines(Writes.Concat(_seenBy.OfType<Operation>()).OrderBy(o => o.Begin));
        }

        private static string Text(long? value) => value is null ? "no row" : $"version {value}";

        private IEnumerable<int> StatesFor(Operation read)
        {
            var oldest = Math.Max(Acknowledged(read), Array.FindLastIndex(_seenBy, query => query?.End < read.Begin));
            return Enumerable.Range(oldest, Begun(read) - oldest + 1);
        }

        private int Acknowledged(Operation read) => _applicable.Count(w => w.Outcome == Outcome.Succeeded && w.End < read.Begin);

        private int Begun(Operation read) => _applicable.Count(w => w.Begin <= read.End);

        private long? ValueOf(int state) => state == 0 ? null : _applicable[state - 1].Value;
    }
}
