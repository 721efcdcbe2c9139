namespace MiniMilvus.Course.Solution;

internal sealed class Router(IOracle oracle, IReadOnlyList<IShard> shards, IClock clock) : IRouter
{
    private const int RetryMs = 200;
    private int _searches;

    public async Task<IReadOnlyList<Hit>> SearchAsync(Vector2 query, int limit)
    {
        // One timestamp for every shard and every attempt, so it does not matter which replica answers, or when.
        var guarantee = oracle.Next();
        var first = _searches++;
        var answers = await Task.WhenAll(shards.Select(shard => AskAsync(shard, first, replica => replica(query, limit, guarantee))));
        return [.. answers.SelectMany(hits => hits).OrderBy(hit => hit.Distance).Take(limit)];
    }

    /// <summary>Silence can mean a lost signal or a stuck replica. Each attempt covers both, and earlier ones may still answer.</summary>
    private async Task<IReadOnlyList<Hit>> AskAsync(IShard shard, int first, Func<SearchReplica, Task<IReadOnlyList<Hit>>> search)
    {
        var answer = new TaskCompletionSource<IReadOnlyList<Hit>>();
        for (var attempt = first; !answer.Task.IsCompleted; attempt++)
        {
            shard.Signal();
            _ = TryAsync(shard.Replicas[attempt % shard.Replicas.Count]);
            await Task.WhenAny(answer.Task, clock.DelayAsync(RetryMs));
        }

        return await answer.Task;

        async Task TryAsync(SearchReplica replica)
        {
            try
            {
                answer.TrySetResult(await search(replica));
            }
            catch (IOException)
            {
                // The next attempt goes to the other replica.
            }
        }
    }
}

/// <summary>A first start, a restart and falling behind the start of the log are one case: load the files, then follow the log.</summary>
internal sealed class Replica(Catalog catalog, Func<IQueryNode> newNode, FollowLog follow, ISafeTime safeTime, IClock clock) : IReplica
{
    private IQueryNode? _node;

    public async Task RunAsync()
    {
        while (true)
        {
            try
            {
                // In this order, a flush in between makes the files overlap the log. In the other, it would leave a gap.
                var checkpoint = (await catalog.ReadAsync()).Checkpoint;
                var node = newNode();
                await node.HandOffAsync();
                _node = node;
                safeTime.Advance(checkpoint);
                await follow(checkpoint, Apply);
            }
            catch (Exception e) when (e is LogTruncatedException or IOException)
            {
                await clock.DelayAsync(10);
            }
        }
    }

    public Task HandOffAsync() => _node?.HandOffAsync() ?? Task.CompletedTask;

    public async Task<IReadOnlyList<Hit>> SearchAsync(Vector2 query, int limit, long at)
    {
        await safeTime.WaitAsync(at);
        return _node?.Search(query, limit, at) ?? []; // Before the first load, only t0 is safe.
    }

    private void Apply(Message message)
    {
        if (message.Operation != Operation.Tick)
        {
            _node!.Apply(message);
        }

        safeTime.Advance(message.Timestamp);
    }
}

/// <summary>A lease that expires too early costs its reader a reload, never a row, so a timer is good enough here.</summary>
internal sealed class Retention(IClock clock) : IRetention
{
    private readonly Dictionary<string, (long Position, Task Expiry)> _leases = [];

    public void Renew(string reader, long position) => _leases[reader] = (position, clock.DelayAsync(IRetention.LeaseMs));

    public long TruncationPoint(long checkpoint) =>
        _leases.Values.Where(lease => !lease.Expiry.IsCompleted).Select(lease => lease.Position).Append(checkpoint).Min();
}
