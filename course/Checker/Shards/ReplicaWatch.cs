namespace MiniMilvus.Course.Checking;

/// <summary>Runs the learner's replica of one shard for the life of one process, and checks each of its answers.</summary>
internal sealed class ReplicaWatch(ShardWorld world, SimulatedServer process, int node, ShardOwner shard)
{
    private readonly SerialQueue _handoffs = new();
    private readonly List<long> _probes = [];
    private readonly HashSet<(long At, int Limit)> _shown = [];
    private IReplica _replica = null!;
    private bool _hasFallenBehind;

    public SimulatedServer Process => process;

    public ShardOwner Shard => shard;

    /// <summary>The last message or tick that it has received, or where it began to follow the log.</summary>
    public long Position { get; private set; }

    /// <summary>The segments that it last changed.</summary>
    public SegmentsWatch? Segments { get; private set; }

    public bool IsHealthy => process is { IsDead: false, IsPaused: false }
        && world.AreWorking(Link.NodeA + node, Link.FilesA + node, ShardNetwork.Tail(node, shard.Index));

    public Failure? Unfinished => _probes.Count == 0 ? null
        : new(Rules.CatchUp, $"No fault is left, but {process.Name} never answers for shard {shard.Index} as of t{_probes[0]}.");

    public void Start()
    {
        _replica = world.Parts.Create<IReplica>(
            new Catalog(NewStorage(), Link.QueryCatalog, 1, shard), new Func<IQueryNode>(NewNode), new FollowLog(FollowAsync),
            world.Parts.Create<ISafeTime>(process), process);
        world.Spawn(_replica.RunAsync);
        if (shard.End > 0)
        {
            Probe(shard.End);
        }
    }

    /// <summary>Searches as of a write, as another proxy might. The router alone would hide a stuck replica by failing over.</summary>
    public void Probe(long at) => world.Spawn(async () =>
    {
        _probes.Add(at);
        await SearchAsync(SearchRules.Query, SearchRules.AllRows, at, isShown: false);
        _probes.Remove(at);
    });

    public async Task<IReadOnlyList<Hit>> SearchAsync(Vector2 query, int limit, long at, bool isShown)
    {
        var search = Task.FromResult<IReadOnlyList<Hit>>([]);
        world.Spawn(() => search = _replica.SearchAsync(query, limit, at));
        var hits = await search;
        var expected = ShardRules.Nearest(shard.Messages, query, limit, at);
        var isRight = ShardRules.AreSame(expected, hits);
        if ((isShown && _shown.Add((at, limit))) || !isRight)
        {
            world.Trace.Add(process.Name, $"searches shard {shard.Index} as of t{at}: {SearchRules.Show(hits)}");
        }

        if (!isRight)
        {
            world.Fail("Q1", $"As of t{at}, the answer for shard {shard.Index} should be {SearchRules.Show(expected)}."
                + (Position < at ? $" The replica on {process.Name} answered when it had followed the log only to t{Position}." : ""));
        }

        return hits;
    }

    public void HandOff() => world.Scheduler.Add(1, process, null, new(shard.Process.Name, process.Name, "flushed"), () =>
        world.Spawn(async () =>
        {
            try
            {
                await _handoffs.RunAsync(_replica.HandOffAsync);
            }
            catch (IOException)
            {
                // The next flush hands these files off too.
            }
        }));

    private ShardStorage NewStorage() => new(world, process, shard.Index, Link.FilesA + node);

    private SegmentsWatch NewNode()
    {
        if (_hasFallenBehind)
        {
            // A delayed search arrives in the middle of the reload, for a timestamp that was safe before.
            _hasFallenBehind = false;
            world.Scheduler.Post(_ => Probe(Math.Max(1, Position)), null);
        }

        var storage = NewStorage();
        var inner = world.Parts.Create<IQueryNode>(
            new SegmentFiles(storage, Link.QueryFiles), new Catalog(storage, Link.QueryCatalog, 1, shard),
            () => world.Parts.Create<ISegment>(process), process);
        return new(world, inner, storage, changed => Segments = changed);
    }

    private Task FollowAsync(long after, Action<Message> apply)
    {
        var ended = new TaskCompletionSource();
        Position = after;
        world.Spawn(() => world.Parts.Create<ITailer>(new Tail(ReadAsync), process).RunAsync(after, message =>
        {
            var isShown = message.Operation != Operation.Tick || Position < shard.Wanted;
            Position = message.Timestamp;
            if (isShown)
            {
                var from = shard.Process.Name;
                world.Trace.Add(process.Name, $"receives {message} from {from}", arrived: new(from, process.Name, $"{message}"));
            }

            apply(message);
        }));
        return ended.Task;

        async Task<IReadOnlyList<Message>> ReadAsync(long position)
        {
            var (link, request) = (ShardNetwork.Tail(node, shard.Index), $"reads shard {shard.Index} after t{position}");
            if (await world.Network.CallAsync(process, process, link, request, () => shard.ReadAsync(process.Name, position)) is { } batch)
            {
                return batch;
            }

            // The tailer of chapter 3 may retry after any exception, so it is abandoned instead.
            world.Trace.Add(process.Name, $"{request}: truncated");
            _hasFallenBehind = true;
            ended.TrySetException(new LogTruncatedException($"the log of shard {shard.Index} is truncated up to t{shard.Truncated}"));
            return await new TaskCompletionSource<IReadOnlyList<Message>>().Task;
        }
    }
}

/// <summary>Holds a replica to the contract of chapter 5, and records what its segments contain.</summary>
internal sealed class SegmentsWatch(ShardWorld world, IQueryNode inner, ShardStorage storage, Action<SegmentsWatch> changed) : IQueryNode
{
    private bool _isHandingOff;

    public int GrowingRows => inner.GrowingRows;

    public List<Message> Applied { get; } = [];

    public IEnumerable<IReadOnlyList<Message>> Files => storage.Downloads.Values;

    public void Apply(Message message)
    {
        if (message.Operation == Operation.Tick)
        {
            world.Fail(Rules.Exception, $"IQueryNode.Apply takes inserts and deletes, but it was given {message}.");
        }

        Applied.Add(message);
        inner.Apply(message);
        changed(this);
    }

    public async Task HandOffAsync()
    {
        if (_isHandingOff)
        {
            world.Fail("Q2", "Two calls of HandOffAsync overlap on one IQueryNode. Both may load the same file.");
        }

        _isHandingOff = true;
        try
        {
            await inner.HandOffAsync();
            changed(this);
        }
        finally
        {
            _isHandingOff = false;
        }
    }

    public IReadOnlyList<Hit> Search(Vector2 query, int limit, long at) => inner.Search(query, limit, at);
}
