namespace MiniMilvus.Course.Checking;

/// <summary>Runs the learner's router, and checks its results and the requests that it sends.</summary>
internal sealed class ProxyWatch
{
    public const int SearchesToSpread = 8, SearchesToSpreadAgain = 20;
    private const int PatienceMs = 100, FirstRetriesShown = 4, RetriesPerLine = 25;
    private readonly ShardWorld _world;
    private readonly IRouter _router;
    private readonly HashSet<int> _askedNodes = [];

    /// <summary>For each shard, the timestamps of the requests since the proxy was last idle.</summary>
    private readonly List<long>[] _asked = [[], []];

    /// <summary>When each shard was asked, and when a call failed or a search ended. Each of the latter explains one request.</summary>
    private readonly List<long>[] _askedAt = [[], []];
    private readonly List<long> _endedAt = [];
    private long _seen;
    private int _searchesSinceIdle, _answered, _searchesToSpread = SearchesToSpread;

    public ProxyWatch(ShardWorld world)
    {
        _world = world;
        Process = world.NewProcess("proxy");
        _router = world.Parts.Create<IRouter>(world.Shards.ConvertAll<IShard>(owner => new Connection(this, owner)), Process);
    }

    public SimulatedServer Process { get; }

    public int Unanswered { get; private set; }

    /// <summary>Timers that were set apart may have fired together since the proxy was last idle.</summary>
    public bool HasLateTimers { get; set; }

    /// <summary>When it last sent a signal or a request.</summary>
    public long LastSent { get; private set; }

    /// <summary>For each shard, the timestamp of the latest request of the current or last searches.</summary>
    public IEnumerable<long?> Cut => _asked.Select(timestamps => timestamps.Count == 0 ? (long?)null : timestamps[^1]);

    /// <summary>Both nodes must be asked during this many further searches. With 0, nothing is expected.</summary>
    public void ExpectSpread(int searches)
    {
        (_searchesToSpread, _answered) = (searches, 0);
        _askedNodes.Clear();
    }

    public async Task SearchAsync(int limit)
    {
        if (Unanswered++ == 0)
        {
            (HasLateTimers, _searchesSinceIdle) = (false, 0);
            Array.ForEach(_asked, timestamps => timestamps.Clear());
        }

        _searchesSinceIdle++;
        var known = Math.Max(_seen, _world.Acknowledged.Max);
        _world.Trace.Add("client", limit == SearchRules.AllRows ? "sends search" : $"sends search with limit {limit}");
        var hits = await _router.SearchAsync(SearchRules.Query, limit);
        Unanswered--;
        _endedAt.Add(_world.Scheduler.Now);
        _world.Trace.Add("client", $"search returns {SearchRules.Show(hits)}");
        _seen = Math.Max(_seen, ShardRules.Check(_world, hits, limit, known, _asked));
        if (++_answered == _searchesToSpread && _askedNodes.Count == 1)
        {
            _world.Fail(Rules.Load, $"Both query nodes are healthy, but one of them served all {_answered} searches.");
        }
    }

    private async Task<IReadOnlyList<Hit>> AskAsync(int node, ShardOwner shard, Vector2 query, int limit, long at)
    {
        _askedNodes.Add(node);
        _asked[shard.Index].Add(at);
        shard.Wanted = Math.Max(shard.Wanted, at);
        var replica = _world.Nodes[node][shard.Index];
        var answer = CallAsync(replica.Process, Link.NodeA + node, $"asks for shard {shard.Index} as of t{at}",
            () => replica.SearchAsync(query, limit, at, isShown: true));
        var (retry, isHasty) = (_asked[shard.Index].Count - _searchesSinceIdle, IsHasty(_askedAt[shard.Index]));
        var isShown = retry <= FirstRetriesShown || retry % RetriesPerLine == 0 || isHasty;
        if (retry > 0 && isShown)
        {
            _world.Trace.Add("proxy", $"asks {ShardNetwork.NodeName(node)} for shard {shard.Index} as of t{at} (retry {retry})");
        }

        if (retry > 0 && isHasty)
        {
            _world.Fail(Rules.Load, $"No call failed, but one search asked twice for shard {shard.Index} within {PatienceMs} ms.");
        }

        try
        {
            var hits = await answer;
            if (isShown && _world.Network.SlowLinks.Contains(Link.NodeA + node))
            {
                _world.Trace.Add("proxy", $"receives a late answer from {ShardNetwork.NodeName(node)} for shard {shard.Index}");
            }

            return hits;
        }
        catch (IOException)
        {
            _endedAt.Add(_world.Scheduler.Now);
            throw;
        }
    }

    /// <summary>Records a request. A request does not name its search, so this compares their numbers.</summary>
    private bool IsHasty(List<long> askedAt)
    {
        var now = _world.Scheduler.Now;
        askedAt.RemoveAll(time => now - time >= PatienceMs || HasLateTimers);
        _endedAt.RemoveAll(time => now - time >= PatienceMs);
        askedAt.Add(now);
        return askedAt.Count > Unanswered + _endedAt.Count;
    }

    private void Signal(ShardOwner shard) => _ = CallAsync(shard.Process, Link.Shard0 + shard.Index, $"signals shard {shard.Index}", () =>
    {
        _world.Spawn(shard.Sequencer.SignalAsync);
        return new TaskCompletionSource<bool>().Task; // A signal has no reply.
    });

    private Task<long> EndAsync(ShardOwner shard) => CallAsync(shard.Process, Link.Shard0 + shard.Index, "asks where the log ends", () =>
    {
        _world.Trace.Add(shard.Process.Name, $"tells the proxy that its log ends at t{shard.End}");
        return Task.FromResult(shard.End);
    });

    private Task<T> CallAsync<T>(SimulatedServer callee, Link link, string request, Func<Task<T>> serve)
    {
        LastSent = _world.Scheduler.Now;
        return _world.Network.CallAsync(Process, callee, link, request, serve);
    }

    private sealed class Connection(ProxyWatch proxy, ShardOwner shard) : IShard
    {
        public IReadOnlyList<SearchReplica> Replicas { get; } =
            [.. Enumerable.Range(0, 2).Select(n => new SearchReplica((query, limit, at) => proxy.AskAsync(n, shard, query, limit, at)))];

        public void Signal() => proxy.Signal(shard);

        public Task<long> EndAsync() => proxy.EndAsync(shard);
    }
}
