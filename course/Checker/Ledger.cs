using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Checking;

/// <summary>What the log must contain, given what has been acknowledged and served. Recoveries and commits must agree with it.</summary>
internal sealed class Ledger(World world)
{
    private const int Majority = 2;
    private readonly SortedDictionary<long, Entry> _entries = [];
    private readonly Dictionary<long, (string Segment, int Index)> _places = [];
    private ServerWatch? _owner;

    public IEnumerable<Entry> Entries => _entries.Values;

    /// <summary>The inserts and deletes that belong to the log, in order, including the truncated ones.</summary>
    public IEnumerable<Message> History =>
        Entries.Where(e => e.State == CellState.Durable && e.Message.Operation != Operation.Tick).Select(e => e.Message);

    public long LastAcknowledged { get; private set; }

    public long Checkpoint { get; private set; }

    public long Truncated { get; private set; }

    /// <summary>The rows that exist after these messages.</summary>
    public static List<Message> Rows(IEnumerable<Message> messages)
    {
        var rows = new List<Message>();
        foreach (var message in messages)
        {
            rows.RemoveAll(row => message.Operation == Operation.Delete && row.Key == message.Key);
            rows.AddRange(message.Operation == Operation.Insert ? [message] : []);
        }

        return rows;
    }

    public void Submitted(ServerWatch server, Message message) =>
        _entries[message.Timestamp] = new(message, server) { State = IsSuperseded(server) ? CellState.Lost : CellState.Pending };

    public void Published(ServerWatch server, Message message)
    {
        if (message.Operation == Operation.Tick && world.Chapter.Number is 3 or 4)
        {
            _entries[message.Timestamp] = new(message, server) { State = CellState.Durable };
        }
    }

    public void Durable(ServerWatch server, IReadOnlyList<Message> group)
    {
        foreach (var entry in group.Select(m => _entries.GetValueOrDefault(m.Timestamp)).Where(e => e?.State == CellState.Pending))
        {
            (entry!.State, entry.WasDeposed) = (CellState.Durable, server.IsDeposed);
        }
    }

    public void Acknowledged(ServerWatch server, Message message)
    {
        var entry = _entries.GetValueOrDefault(message.Timestamp);
        if (entry?.State == CellState.Lost && IsSuperseded(server))
        {
            world.Fail("W3", $"The deposed {server.Process.Name} acknowledged {message}, which {_owner!.Process.Name} did not recover.");
        }
        else if (entry?.Message != message || entry.State != CellState.Durable)
        {
            world.Fail("W1", $"{message} was acknowledged before the log had made it durable. A crash now would lose it.");
        }
        else
        {
            (entry.IsAcknowledged, LastAcknowledged) = (true, Math.Max(LastAcknowledged, message.Timestamp));
            RequireMajority(message, "W1", "acknowledged");
        }
    }

    public void Opened(ServerWatch server, IReadOnlyList<Message> recovered)
    {
        var name = server.Process.Name;
        var text = $"opens the log with [{string.Join(", ", recovered)}]";
        if (IsSuperseded(server))
        {
            world.Trace.Add(name, text);
            return;
        }

        _owner = server;
        var before = Entries.Where(e => e.Message.Operation != Operation.Tick).Select(e => (Entry: e, e.State)).ToList();
        foreach (var (entry, _) in before.Where(b => b.Entry.Message.Timestamp > Truncated))
        {
            entry.State = recovered.Contains(entry.Message) ? CellState.Durable : CellState.Lost;
        }

        world.Trace.Add(name, text);
        if (recovered.FirstOrDefault(m => _entries.GetValueOrDefault(m.Timestamp)?.Message != m) is { } invented)
        {
            world.Fail("W16", $"{name} recovered {invented} with content that was never written.");
        }

        if (recovered.Zip(recovered.Skip(1)).FirstOrDefault(pair => pair.First.Timestamp >= pair.Second.Timestamp) is ({ } a, var b))
        {
            world.Fail(a == b ? "W14" : "W2", $"In the recovered log, {b} follows {a}.");
        }

        foreach (var (entry, state) in before.OrderByDescending(b => b.Entry.IsAcknowledged))
        {
            if (state == CellState.Durable && entry.State == CellState.Lost)
            {
                world.Fail(RuleForLoss(entry), $"{entry.Message} was {(entry.IsAcknowledged ? "acknowledged" : "served to readers")}, "
                    + $"but {name} did not recover it{(world.IsDamaged ? " and did not report damage" : "")}.");
            }
            else if (state == CellState.Lost && recovered.Contains(entry.Message))
            {
                world.Fail("W4", $"An earlier server decided that {entry.Message} is not in the log, but {name} recovered it.");
            }
        }

        foreach (var message in recovered.Where(m => m.Timestamp > Truncated))
        {
            RequireMajority(message, "W6", "recovered");
        }
    }

    public void Committed(CatalogState catalog)
    {
        Checkpoint = catalog.Checkpoint;
        var stored = catalog.Files.SelectMany(file => Message.Decode(world[$"files/{file}"] ?? "")).ToList();
        var (expected, found) = (Rows(History.Where(m => m.Timestamp <= Checkpoint)), Rows(stored));
        Failure? failure = catalog.Files.Find(file => world[$"files/{file}"] is null) is { } absent
                ? new("S3", $"{absent} was committed before it was uploaded. After a crash now, the server could not start.")
            : stored.Find(m => m.Timestamp > Checkpoint || stored.Count(other => other == m) > 1) is { } twice
                ? new("S2", $"After a restart, {twice} would be applied twice: it is in two files, or in a file and above the checkpoint.")
            : !expected.SequenceEqual(found) && stored.LastOrDefault()?.Timestamp is { } end && end < Checkpoint
                ? new("S4", $"The checkpoint is t{Checkpoint}, but the files end at t{end}. A restart would skip the messages in between.")
            : expected.Except(found).FirstOrDefault() is { } row
                ? new("S4", $"The checkpoint is t{Checkpoint}, but {row} is in no file. A restart would lose it.")
            : found.Except(expected).FirstOrDefault() is { } deleted
                ? new("S7", $"The checkpoint is t{Checkpoint}, but no file has the delete of {deleted}. A restart would restore it.")
            : null;
        if (failure is not null)
        {
            world.Trace.Add("data node", $"commits {catalog.Files[^1]} with checkpoint t{Checkpoint}");
            world.Fail(failure.Rule, failure.Explanation);
        }
    }

    public void Truncating(long timestamp)
    {
        Truncated = Math.Max(Truncated, timestamp);
        world.Trace.Add("data node", $"truncates the log up to t{timestamp}");
        if (timestamp > Checkpoint)
        {
            world.Fail("S3", $"The log was truncated up to t{timestamp}, but the checkpoint is t{Checkpoint}. A crash now may lose rows.");
        }
    }

    public void Placed(IReadOnlyList<Message> group, string segment, int index)
    {
        foreach (var message in group)
        {
            _places[message.Timestamp] = (segment, index);
        }
    }

    /// <summary>A design may encode its records or rename its log segments, so either the place or the text counts.</summary>
    public bool Holds(Link store, Message message) =>
        _places.TryGetValue(message.Timestamp, out var place) && (world[$"{store}/{place.Segment}"] is { } replica
            ? replica.AsSpan().Count('\n') >= place.Index
            : world.Values.Any(v => v.Key.StartsWith($"{store}/", StringComparison.Ordinal)
                && v.Value?.Contains(Message.Encode([message])) == true));

    /// <summary>Whether a newer server has already opened the log.</summary>
    private bool IsSuperseded(ServerWatch server) => _owner?.Process.Epoch > server.Process.Epoch;

    private string RuleForLoss(Entry entry) => (world.Chapter.Log, entry.IsAcknowledged) switch
    {
        _ when world.IsDamaged => "W16",
        (_, true) when entry.WasDeposed => "W3",
        (LogKind.Quorum, true) => "W5",
        (_, true) => "W1",
        (LogKind.File, false) => "W16",
        _ => "W4",
    };

    private void RequireMajority(Message message, string rule, string verb)
    {
        if (world.Chapter.Log != LogKind.Quorum || message.Timestamp <= Truncated)
        {
            return;
        }

        var copies = Enumerable.Range(0, 3).Count(i => Holds(Link.Store1 + i, message));
        if (copies < Majority)
        {
            world.Fail(rule, $"{message} was {verb} while only {copies} of the three stores had it. One failure could lose it.");
        }
    }

    internal sealed record Entry(Message Message, ServerWatch Server)
    {
        public CellState State { get; set; }

        public bool IsAcknowledged { get; set; }

        /// <summary>Its server considered it durable after a newer server had started.</summary>
        public bool WasDeposed { get; set; }
    }
}
