namespace MiniMilvus.Course.Checking;

/// <summary>The rules that can be checked within one server. Those that span crashes and takeovers are in <see cref="Ledger"/>.</summary>
internal sealed class ServerWatch(World world, SimulatedServer process, Parts parts) : Observer
{
    private const int StoryGroupsMax = 3, StoryAppendMsMax = 50;
    private readonly List<Message> _submitted = [];
    private readonly List<(Message Message, Task Task)> _acknowledgments = [];
    private readonly List<Message> _published = [];
    private int _sent, _durable, _groups;
    private long _lastTick, _appendStart, _handedOff;
    private Message? _applying;

    public SimulatedServer Process => process;

    public Client Client => field ??= new(world, this);

    /// <summary>Null if the server failed to start.</summary>
    public Task<Server?> Started { get; private set; } = new TaskCompletionSource<Server?>().Task;

    public bool HasLogFailed { get; private set; }

    /// <summary>The group that the log is appending, if any.</summary>
    public IReadOnlyList<Message> Writing { get; private set; } = [];

    /// <summary>The timestamp of the last message that each reader has received.</summary>
    public Dictionary<Link, long> Positions { get; } = [];

    /// <summary>The last insert or delete that the data node has received.</summary>
    public long LastBuffered { get; private set; }

    /// <summary>A newer server exists. This one may fail in any way, but must not give a wrong answer.</summary>
    public bool IsDeposed => world.Servers[^1] != this;

    /// <summary>What is still to happen, as the failure that it is if it never does.</summary>
    public Failure? Unfinished => !Started.IsCompleted ? new("W13", $"No fault is left, but {process.Name} never finishes starting.")
        : Positions.Where(reader => NextFor(reader.Key) is not null).Select(reader => (Link?)reader.Key).FirstOrDefault() is { } link
            ? new("T4", $"No fault is left, but the {process.RoleOf(link)} never receives {NextFor(link)}.")
        : Client.Unanswered.FirstOrDefault() is (var act, { } text)
            ? new(act == Act.Search ? "Q6" : "W13", $"No fault is left, but the client's {text} never gets an answer.")
        : null;

    public void Start() => Started = StartAsync();

    public override void Failed(Exception error)
    {
        var chapter = world.Chapter.Number;
        if (IsDeposed || process.MayFail || (world.IsDamaged && error is InvalidDataException))
        {
            return;
        }

        var (rule, explanation) = error switch
        {
            FormatException when chapter == 1 => ("W16", "Recovery returned a record that is torn or damaged."),
            InvalidDataException when chapter == 1 => ("W16", "Nothing was damaged. A torn tail was misjudged, or left in the file."),
            FencedException when chapter == 7 => ("W14", $"No newer server exists, but {process.Name} concluded that it was fenced."),
            FencedException => ("W9", $"{process.Name} has the highest epoch, but it was shut out."),
            IOException => (Rules.Availability, $"{process.Name} gave up although it could have continued."),
            _ => (Rules.Exception, "Your code threw an exception."),
        };
        world.Fail(rule, $"{explanation} {Errors.Describe(error)}");
    }

    public override void Opened(IReadOnlyList<Message> recovered) => world.Ledger.Opened(this, recovered);

    public override void Submitting(Message message)
    {
        Require(message.Timestamp > (_submitted.LastOrDefault()?.Timestamp ?? 0) && message.Timestamp <= world.LastTimestamp, "T6",
            $"{message} needs a new timestamp from the oracle, above that of every earlier message.");
        Require(message.Timestamp > _lastTick, "T2", $"{message} was appended after the tick t{_lastTick} had been published.");
        _submitted.Add(message);
        world.Ledger.Submitted(this, message);
    }

    public override void Submitted(Message message, Task acknowledgment) => _acknowledgments.Add((message, acknowledgment));

    public override void Appending(IReadOnlyList<Message> group)
    {
        Writing = group;
        var text = string.Join(", ", group);
        if (world.Chapter.Number == 2)
        {
            world.Trace.Add(process.Name, $"writes the group [{text}]");
        }

        Require(!HasLogFailed, "W2", $"[{text}] was written after an append had failed. The log may now have a gap.");
        Require(_sent == _durable, "W2", $"[{text}] was written while the previous append was still in progress.");
        Require(group.SequenceEqual(_submitted.Skip(_sent).Take(group.Count)), "W2",
            $"The log was given [{text}], but the next messages are [{string.Join(", ", _submitted.Skip(_sent))}].");
        Require(++_groups <= StoryGroupsMax || !world.IsStory || world.Chapter.Number != 2, Rules.Cost,
            $"{_submitted.Count} inserts arrived together and need more than {StoryGroupsMax} syncs. Two would be enough.");
        (_sent, _appendStart) = (_sent + group.Count, world.Scheduler.Now);
    }

    public override void Placed(IReadOnlyList<Message> group, string segment, int index) => world.Ledger.Placed(group, segment, index);

    public override void Appended(IReadOnlyList<Message> group, Exception? error)
    {
        Writing = [];
        if (error is not null)
        {
            HasLogFailed = true;
            Failed(error);
            return;
        }

        var elapsed = world.Scheduler.Now - _appendStart;
        Require(elapsed <= StoryAppendMsMax || !world.IsStory || world.Chapter.Number != 8, Rules.Cost,
            $"The append took {elapsed} ms. Two log stores would have answered within 10 ms.");
        _durable += group.Count;
        world.MarkRecordEnd();
        world.Ledger.Durable(this, group);
    }

    public void CheckAcknowledgmentOrder()
    {
        while (_acknowledgments is [{ Task.IsCompletedSuccessfully: true }, ..])
        {
            _acknowledgments.RemoveAt(0);
        }

        if (_acknowledgments.Find(a => a.Task.IsCompletedSuccessfully).Message is { } early)
        {
            world.Fail("W2", $"{early} was acknowledged, but the earlier {_acknowledgments[0].Message} was not.");
        }
    }

    public override void Ticking(long timestamp)
    {
        if (world.Chapter.Number == 4)
        {
            world.Trace.Add("sequencer", $"publishes the tick t{timestamp}");
        }

        var open = _submitted.Skip(_durable).FirstOrDefault(message => message.Timestamp <= timestamp);
        Require(open is null, "T1", $"The tick t{timestamp} was published while {open} was not yet known to be durable.");
        Require(timestamp <= world.LastTimestamp, "T2", $"The oracle has not reached t{timestamp}, so a later message may fall below it.");
        _lastTick = Math.Max(_lastTick, timestamp);
    }

    public override void Published(Message message)
    {
        _published.Add(message);
        world.Ledger.Published(this, message);
    }

    public override void Reading(Link reader, long after) => Positions[reader] = _handedOff = after;

    public override void Delivered(Link reader, Message message)
    {
        var expected = NextFor(reader);
        Require(message == expected, "T4", $"The {process.RoleOf(reader)} was given {message}, but "
            + (expected is null ? "it has already seen the whole log." : $"its next message is {expected}."));
        (Positions[reader], _applying) = (message.Timestamp, message);
        LastBuffered = reader == Link.DataTail && message.Operation != Operation.Tick ? message.Timestamp : LastBuffered;
    }

    public override void Applied() => _applying = null;

    public override ISegment Created(ISegment segment) => world.Chapter.Number == 5 ? new WatchedSegment(this, segment) : segment;

    public override void Searching(IQueryNode node, long at)
    {
        if (world.Chapter.Number == 4)
        {
            world.Trace.Add("proxy", $"searches as of t{at}; the safe time is t{Positions[Link.QueryTail]}");
        }

        // If the proxy has not waited, the query node is not to blame. The client checks that case.
        if (!IsDeposed && at <= Positions[Link.QueryTail])
        {
            SearchRules.CheckNode(world, node, at);
        }
    }

    public override void Committed(CatalogState catalog) => world.Ledger.Committed(catalog);

    public override void Truncating(long timestamp) => world.Ledger.Truncating(timestamp);

    public override void HandedOff(IQueryNode node)
    {
        Searching(node, Positions[Link.QueryTail]);
        var unflushed = world.Ledger.History.Count(m => m.Operation == Operation.Insert && m.Timestamp > world.Ledger.Checkpoint);
        Require(IsDeposed || node.GrowingRows <= unflushed, "Q8",
            $"After the handoff GrowingRows is {node.GrowingRows}, but the number of rows above the checkpoint is {unflushed}.");
        _handedOff = world.Ledger.Checkpoint;
        var live = Ledger.Rows(world.Ledger.History.Where(m => m.Timestamp > _handedOff && m.Timestamp <= Positions[Link.QueryTail])).Count;
        Require(IsDeposed || node.GrowingRows >= live, "Q8",
            $"After the handoff GrowingRows is {node.GrowingRows}, but the query node has {live} rows that are in no file.");
    }

    private async Task<Server?> StartAsync()
    {
        try
        {
            var server = new Server(process, parts, world.Chapter.Log, process.Epoch, this);
            await server.OpenAsync();
            return server;
        }
        catch (Exception e)
        {
            world.Trace.Add(process.Name, $"fails to start: {e.Message}");
            if (!process.MayFailToFlush)
            {
                Failed(e);
            }

            return null;
        }
    }

    private Message? NextFor(Link reader) => _published.Find(message => message.Timestamp > Positions[reader]);

    private void Require(bool holds, string rule, string explanation)
    {
        if (!holds)
        {
            world.Fail(rule, explanation);
        }
    }

    /// <summary>A segment that takes an insert straight from the log is the growing segment, whatever GrowingRows reports.</summary>
    private sealed class WatchedSegment(ServerWatch watch, ISegment segment) : ISegment
    {
        private Message? _oldest;

        public void Apply(Message message)
        {
            if (message.Operation == Operation.Insert)
            {
                _oldest ??= message;
                if (message == watch._applying && _oldest.Timestamp <= watch._handedOff)
                {
                    watch.Require(false, "Q8", $"{_oldest} has been handed off, but it is in the growing segment, which takes {message}.");
                }
            }

            segment.Apply(message);
        }

        public IReadOnlyList<Hit> Search(Vector2 query, int limit, long at) => segment.Search(query, limit, at);
    }
}
