using System.Numerics;

namespace MiniMilvus.Course.Tests.OtherDesign;

/// <summary>Asks one shard after the other, abandons an attempt after a second, and signals on a timer of its own.</summary>
internal sealed class SequentialRouter(IOracle oracle, IReadOnlyList<IShard> shards, IClock clock) : IRouter
{
    private readonly Random _random = new(7);

    public async Task<IReadOnlyList<Hit>> SearchAsync(Vector2 query, int limit)
    {
        var (at, hits) = (oracle.Next(), new List<Hit>());
        foreach (var shard in shards)
        {
            var next = _random.Next(2);
            Task<IReadOnlyList<Hit>> attempt;
            do
            {
                attempt = shard.Replicas[next++ % 2](query, int.MaxValue, at);
                for (var signals = 0; signals < 10 && !attempt.IsCompleted; signals++)
                {
                    shard.Signal();
                    await Task.WhenAny(attempt, clock.DelayAsync(100));
                }
            }
            while (!attempt.IsCompletedSuccessfully);
            hits.AddRange(await attempt);
        }

        return [.. hits.OrderBy(hit => hit.Distance).Take(limit)];
    }
}

/// <summary>Tries the log first, keeps its segments when it falls behind, and loads only the files that it lacks.</summary>
internal sealed class IncrementalReplica(Catalog catalog, Func<IQueryNode> newNode, FollowLog follow) : IReplica
{
    private readonly IQueryNode _node = newNode();
    private readonly PriorityQueue<Action, long> _searches = new();
    private Task _handoff = Task.CompletedTask;
    private long _position;

    public async Task RunAsync()
    {
        while (true)
        {
            await Task.WhenAny(follow(_position, message =>
            {
                if (message.Operation != Operation.Tick)
                {
                    _node.Apply(message);
                }

                Reach(message.Timestamp);
            }));
            var state = await catalog.ReadAsync();
            if ((await Task.WhenAny(HandOffAsync())).IsCompletedSuccessfully)
            {
                Reach(state.Checkpoint);
            }
        }
    }

    public Task HandOffAsync() => _handoff = HandOffAfterAsync(_handoff);

    public Task<IReadOnlyList<Hit>> SearchAsync(Vector2 query, int limit, long at)
    {
        var result = new TaskCompletionSource<IReadOnlyList<Hit>>();
        _searches.Enqueue(() => result.SetResult(_node.Search(query, limit, at)), at);
        Reach(_position);
        return result.Task;
    }

    private async Task HandOffAfterAsync(Task previous)
    {
        await Task.WhenAny(previous);
        await _node.HandOffAsync();
    }

    private void Reach(long position)
    {
        _position = position;
        while (_searches.TryPeek(out _, out var at) && at <= position)
        {
            _searches.Dequeue()();
        }
    }
}

/// <summary>Has a single timer, and counts its rounds.</summary>
internal sealed class SweptRetention : IRetention
{
    private readonly Dictionary<string, (long Position, int Round)> _readers = [];
    private int _round;

    public SweptRetention(IClock clock)
    {
        _ = SweepAsync();

        async Task SweepAsync()
        {
            for (; ; _round++)
            {
                await clock.DelayAsync(IRetention.LeaseMs);
            }
        }
    }

    public void Renew(string reader, long position) => _readers[reader] = (position, _round);

    public long TruncationPoint(long checkpoint) =>
        _readers.Values.Where(reader => _round - reader.Round < 2).Aggregate(checkpoint, (low, reader) => Math.Min(low, reader.Position));
}
