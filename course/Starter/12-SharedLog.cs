namespace MiniMilvus.Course.Starter;

/// <summary>Chapter 12. Searches each shard at the end of its own log, always on the first query node.</summary>
internal sealed class Router(IOracle oracle, IReadOnlyList<IShard> shards, IClock clock) : IRouter
{
    public async Task<IReadOnlyList<Hit>> SearchAsync(Vector2 query, int limit)
    {
        var answers = await Task.WhenAll(shards.Select(async shard => await shard.Replicas[0](query, limit, await shard.EndAsync())));
        return [.. answers.SelectMany(hits => hits).Take(limit)];
    }
}

/// <summary>Chapter 12. Assumes that the log still has its beginning, and never loads a file.</summary>
internal sealed class Replica(Catalog catalog, Func<IQueryNode> newNode, FollowLog follow, ISafeTime safeTime, IClock clock) : IReplica
{
    private readonly IQueryNode _node = newNode();

    public Task RunAsync() => follow(0, message =>
    {
        if (message.Operation != Operation.Tick)
        {
            _node.Apply(message);
        }

        safeTime.Advance(message.Timestamp);
    });

    public Task HandOffAsync() => Task.CompletedTask;

    public async Task<IReadOnlyList<Hit>> SearchAsync(Vector2 query, int limit, long at)
    {
        await safeTime.WaitAsync(at);
        return _node.Search(query, limit, at);
    }
}

/// <summary>Chapter 12. Truncates at the checkpoint, wherever the readers are.</summary>
internal sealed class Retention(IClock clock) : IRetention
{
    public void Renew(string reader, long position)
    {
    }

    public long TruncationPoint(long checkpoint) => checkpoint;
}
