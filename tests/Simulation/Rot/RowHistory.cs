using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using MiniMilvus.Core;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Simulation.World;

namespace MiniMilvus.Simulation.Rot;

/// <summary>An insert of one row into a log, or the delete of one key (<paramref name="Value"/> is null).</summary>
internal sealed record RowChange(CollectionId Collection, long Key, long? Value, string Log, LogPosition Position, Timestamp Tick);

/// <summary>
/// The rows that clients expect, and the log entries that wrote them, as the nodes read those. A collection may differ from the expected
/// rows only by changes whose loss was announced.
/// </summary>
internal sealed class RowHistory : SimSeams
{
    private const string Names = @"(?<names>('[^']+'(, )?)+)", Keys = @"from (?<first>\d+) to (?<last>\d+)", Time = @"[-\d]+ [:\d]+Z";

    private static readonly Regex[] s_announcements =
    [
        new($@"^LOST log '(?<log>[^']+)', entries (?<from>\d+/\d+)\.\.(?<to>\d+/\d+): .*rows or deletes of {Names}"),
        new($@"^LOST log '(?<log>[^']+)', entries (?<from>\d+/\d+)\.\.\S+ and any later ones: .*rows or deletes of {Names}"),
        new($@"^LOST segment \d+ of {Names}: .*up to (?<rows>\d+) rows with keys {Keys}, .* from (?<after>{Time}) to (?<until>{Time})"),
        new($@"^LOST delete file \d+ of {Names}: .*up to (?<deletes>\d+) keys {Keys} that were deleted or replaced until (?<until>{Time})"),
        new($"^LOST collection {Names}"),
    ];

    private readonly HashSet<RowChange> _changes = [], _lostEarlier = [];
    private readonly List<(HashSet<RowChange> Changes, long KeysMax)> _announced = [];

    public SortedDictionary<string, CollectionId> Ids { get; private init; } = new(StringComparer.Ordinal);

    /// <summary>Values increase with each write, and no two collections share a key.</summary>
    public Dictionary<string, Dictionary<long, long>> Rows { get; private init; } = [];

    /// <summary>The keys of failed writes, which may exist or not.</summary>
    public HashSet<long> Uncertain { get; private init; } = [];

    public long Next { get; set; } = 1;

    /// <summary>Whether a line of a repair says that rows or deletes are lost.</summary>
    public static bool IsDestructive(string line) =>
        line.StartsWith("LOST", StringComparison.Ordinal) && !line.Contains("no rows or deletes are lost");

    public RowHistory Copy()
    {
        var copy = new RowHistory
        {
            Ids = new(Ids, StringComparer.Ordinal),
            Rows = Rows.ToDictionary(c => c.Key, c => c.Value.ToDictionary()),
            Uncertain = [.. Uncertain],
            Next = Next,
        };
        copy._changes.UnionWith(_changes);
        copy._lostEarlier.UnionWith(_lostEarlier);
        copy._announced.AddRange(_announced);
        return copy;
    }

    public override ILogReader QueryNodeLog(ILogReader log) => new Recorder(log, _changes);

    public override ILogReader DataNodeLog(ILogReader log) => new Recorder(log, _changes);

    public void AllowLoss(Func<RowChange, bool> isLost, long keysMax = long.MaxValue) =>
        _announced.Add(([.. _changes.Where(isLost)], keysMax));

    /// <summary>Allows the loss that a line of a repair names, and nothing else.</summary>
    public void Announce(string line)
    {
        if (s_announcements.Select(pattern => pattern.Match(line)).FirstOrDefault(match => match.Success)?.Groups is not { } said)
        {
            return;
        }

        var named = Ids.Where(c => said["names"].Value.Contains($"'{c.Key}'")).Select(c => c.Value).ToList();
        AllowLoss(
            c => named.Contains(c.Collection) && Holds("log", log => c.Log == log)
                && Holds("from", from => c.Position >= LogPosition.Parse(from)) && Holds("to", to => c.Position <= LogPosition.Parse(to))
                && Holds("rows", _ => c.Value is not null) && Holds("deletes", _ => c.Value is null)
                && Holds("first", first => c.Key >= long.Parse(first)) && Holds("last", last => c.Key <= long.Parse(last))
                && Holds("after", after => c.Tick.UnixMilliseconds / 1000 >= SecondsOf(after))
                && Holds("until", until => c.Tick.UnixMilliseconds / 1000 <= SecondsOf(until)),
            long.TryParse(said["rows"].Value + said["deletes"].Value, out var count) ? count : long.MaxValue);

        bool Holds(string part, Func<string, bool> condition) => !said[part].Success || condition(said[part].Value);

        static long SecondsOf(string time) => DateTimeOffset.Parse(time, CultureInfo.InvariantCulture).ToUnixTimeSeconds();
    }

    /// <summary>Describes the differences from the expected rows that no announcement explains, or returns null.</summary>
    public string? FindUnannounced(string collection, Dictionary<long, long> found)
    {
        var (expected, wrong, used) = (Rows[collection], new List<string>(), new long[_announced.Count]);
        var byKey = _changes.Where(c => c.Collection == Ids[collection]).ToLookup(c => c.Key);
        foreach (var key in expected.Keys.Union(found.Keys).Except(Uncertain).Order())
        {
            var (was, now) = (expected.GetValueOrDefault(key), found.GetValueOrDefault(key));

            // A lost delete may also be in a delete file, which takes effect once the revived row is flushed.
            var wasRevived = byKey[key].FirstOrDefault(c => c.Value == was) is { } row
                && byKey[key].Any(c => c.Tick > row.Tick && _lostEarlier.Contains(c));
            if (was == now || (now == 0 && wasRevived))
            {
                continue;
            }

            // The expected row must have lost its insert, and a revived row all later deletes.
            var shown = byKey[key].FirstOrDefault(c => c.Value == now);
            var needed = byKey[key].Where(c => c.Value == was || (c.Value is null && c.Tick > shown?.Tick)).Except(_lostEarlier).ToList();
            var causes = needed.ConvertAll(change => _announced.FindAll(loss => loss.Changes.Contains(change)));
            var isOlder = now == 0 || (shown is not null && (was == 0 || now < was));
            var isExplained = isOlder && needed.Count > 0 && causes.All(c => c.Count > 0);
            var onlyCauses = causes.Where(c => c.Count == 1).Select(c => _announced.IndexOf(c[0])).Distinct();
            if (!isExplained || onlyCauses.Any(cause => ++used[cause] > _announced[cause].KeysMax))
            {
                var places = string.Join(' ', needed.Select(c => $"{c.Log}:{c.Position}"));
                wrong.Add($"key {key} is {(now == 0 ? "absent" : now)}, expected {(was == 0 ? "absent" : was)} [{places}]");
            }
        }

        return wrong.Count == 0 ? null : $"{wrong.Count} keys of {collection} differ: {string.Join("; ", wrong.Take(4))}";
    }

    /// <summary>The values of a key's rows whose deletes were all announced as lost. A search may find any of these rows.</summary>
    public IEnumerable<long> RevivedValuesOf(long key) =>
        from row in _changes
        where row.Key == key && row.Value is not null
        let deletes = _changes.Where(c => c.Key == key && c.Value is null && c.Tick > row.Tick).ToList()
        where deletes.Count > 0 && deletes.TrueForAll(_lostEarlier.Contains)
        select row.Value!.Value;

    /// <summary>Expects these rows from now on. Their announcements excuse no further loss.</summary>
    public void Settle(Dictionary<string, Dictionary<long, long>> served)
    {
        _lostEarlier.UnionWith(_announced.SelectMany(loss => loss.Changes).Where(change => change.Value is null));
        _announced.Clear();
        served.ToList().ForEach(collection => Rows[collection.Key] = collection.Value.ToDictionary());
    }

    private sealed class Recorder(ILogReader log, HashSet<RowChange> changes) : ILogReader
    {
        public async IAsyncEnumerable<LogEvent> ReadAsync(PChannel channel, LogPosition from, [EnumeratorCancellation] CancellationToken ct)
        {
            await foreach (var read in log.ReadAsync(channel, from, ct))
            {
                if (read.Message is { Body: InsertBody { Rows: var rows } insert } inserted)
                {
                    Add(inserted, insert.Collection, rows.PrimaryKeyColumn, rows.Find(new(rows.PrimaryKeyColumn.Field.Value + 1)));
                }
                else if (read.Message is { Body: DeleteBody delete } deleted)
                {
                    Add(deleted, delete.Collection, delete.Keys, values: null);
                }

                yield return read;
            }

            void Add(LogMessage message, CollectionId collection, Column keys, Column? values) =>
                changes.UnionWith(Enumerable.Range(0, keys.Count).Select(row => new RowChange(
                    collection, RowBatch.KeyOf(keys, row).Number, values is null ? null : RowBatch.KeyOf(values, row).Number, channel.Name,
                    message.Position, message.CommitTick)));
        }
    }
}
