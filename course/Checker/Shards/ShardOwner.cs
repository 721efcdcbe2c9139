namespace MiniMilvus.Course.Checking;

/// <summary>One shard's log, with the learner's sequencer, group commit, data node and retention. It may stall but never crashes.</summary>
internal sealed class ShardOwner : Observer, IAppender, IGroupCommit
{
    private const int BatchMax = 3;
    private readonly ShardWorld _world;
    private readonly IGroupCommit _groupCommit;
    private readonly IDataNode _dataNode;
    private readonly IRetention _retention;
    private readonly SerialQueue _flushes = new();
    private readonly Dictionary<string, (long Position, long Time, long Slept)> _readers = [];
    private TaskCompletionSource _grown = new();
    private long _shownTick;

    public ShardOwner(ShardWorld world, int index)
    {
        (_world, Index) = (world, index);
        Process = world.NewProcess(ShardNetwork.ShardName(index));
        var storage = new ShardStorage(world, Process, index);
        _groupCommit = world.Parts.Create<IGroupCommit>(this, Process);
        Sequencer = world.Parts.Create<ISequencer>(this, new PublishTick(PublishTick), Process);
        _retention = world.Parts.Create<IRetention>(Process);
        _dataNode = world.Parts.Create<IDataNode>(
            new SegmentFiles(storage, Link.DataFiles), new Catalog(storage, Link.DataCatalog, 1, this),
            new TruncateLog(_ => Task.CompletedTask), Process);
    }

    public int Index { get; }

    public SimulatedServer Process { get; }

    public ISequencer Sequencer { get; }

    /// <summary>Every insert and delete that has a timestamp, including pending and truncated ones. All will become durable.</summary>
    public List<Message> Messages { get; } = [];

    /// <summary>The timestamp of the last durable insert or delete.</summary>
    public long End { get; private set; }

    /// <summary>The latest tick. It makes the earlier ones redundant.</summary>
    public long Tick { get; private set; }

    /// <summary>The highest timestamp that a search has asked for. A trace shows only the first tick above it.</summary>
    public long Wanted { get; set; }

    public long Checkpoint { get; private set; }

    /// <summary>The timestamp of the last message that the log has deleted.</summary>
    public long Truncated { get; private set; }

    /// <summary>Waits for messages above a position. Null if the next one has been truncated.</summary>
    public async Task<List<Message>?> ReadAsync(string reader, long after)
    {
        if (after < Truncated)
        {
            return null;
        }

        _readers[reader] = (after, _world.Scheduler.Now, _world.SleptMs);
        _world.Scheduler.Post(_ => _retention.Renew(reader, after), null);
        while (Math.Max(End, Tick) <= after)
        {
            await _grown.Task;
        }

        var batch = Messages.FindAll(m => m.Timestamp > after && m.Timestamp <= End);
        return [.. (Tick > End ? batch.Append(new(Operation.Tick, Timestamp: Tick)) : batch).Take(BatchMax)];
    }

    public async Task FlushAsync()
    {
        await _flushes.RunAsync(_dataNode.FlushAsync);
        Truncate();
    }

    public void Truncate()
    {
        var point = _retention.TruncationPoint(Checkpoint);
        if (Messages.FindLast(m => m.Timestamp <= point && m.Timestamp > Truncated) is { } last)
        {
            Truncated = last.Timestamp;
            _world.Trace.Add(Process.Name, $"truncates its log up to t{point}");
        }

        var subject = $"The truncation point of shard {Index} is t{point}";
        if (point > Checkpoint)
        {
            _world.Fail("S3", $"{subject}, but its checkpoint is t{Checkpoint}. A node that restarts needs the log from there.");
        }

        foreach (var (reader, (position, time, _)) in _readers)
        {
            if (point > position && _world.Scheduler.Now - time is < IRetention.LeaseMs and var age)
            {
                _world.Fail(Rules.Lease, $"{subject}, but {reader} asked for the messages above t{position} only {age} ms ago.");
            }
        }

        var due = _readers.Values.Where(r => _world.SleptMs - r.Slept <= 2 * IRetention.LeaseMs)
            .Select(r => r.Position).Append(Checkpoint).Min();
        if (point < due)
        {
            _world.Fail(Rules.Lease, $"{subject}, but the checkpoint and all readers with a lease have reached t{due}.");
        }
    }

    public override void Failed(Exception error) => _world.Threw(error);

    public override void Committed(CatalogState catalog)
    {
        Checkpoint = catalog.Checkpoint;
        _world.Trace.Add(Process.Name, $"flushes {catalog.Files[^1]} with checkpoint t{Checkpoint}");
    }

    Task IGroupCommit.AppendAsync(Message message)
    {
        Messages.Add(message);
        if (_world.Scheduler.Held.Contains(Link.Sync0 + Index))
        {
            _world.Trace.Add(Process.Name, $"waits for {message} to become durable");
        }

        foreach (var replica in _world.LiveReplicas.Where(replica => replica.Shard == this && !replica.Process.IsPaused))
        {
            replica.Probe(message.Timestamp);
        }

        return _groupCommit.AppendAsync(message);
    }

    async Task IAppender.AppendAsync(IReadOnlyList<Message> group)
    {
        var copy = group.ToList();
        await _world.Network.CallAsync(Process, Process, Link.Sync0 + Index, "syncs its log", () => Task.FromResult(true));
        End = copy.LastOrDefault()?.Timestamp ?? End;
        copy.ForEach(_dataNode.Apply);
        WakeReaders();
    }

    private void PublishTick(long timestamp)
    {
        if (timestamp > Math.Max(End, Tick))
        {
            Tick = timestamp;
            WakeReaders();
            if (Wanted > _shownTick)
            {
                _shownTick = timestamp;
                _world.Trace.Add(Process.Name, $"publishes the tick t{timestamp}");
            }
        }
    }

    private void WakeReaders()
    {
        var grown = _grown;
        _grown = new();
        grown.SetResult();
    }
}
