namespace MiniMilvus.Course.Checking;

/// <summary>Chapter 4: waiters in any order, and a search that has to wait for very long.</summary>
internal sealed class WaitingDrill(Chapter chapter, RunOptions options) : Drill(chapter, options)
{
    protected override void Exercise()
    {
        var server = NewServer();
        Pick<Action<SimulatedServer, ISafeTime>>(Wait, Search)(server, Parts.Create<ISafeTime>(server));
    }

    private void Wait(SimulatedServer server, ISafeTime safeTime)
    {
        var waiters = new List<(long Timestamp, Task Task)>();
        for (var round = 0; round < 5; round++)
        {
            Say($"advances the safe time to t{LastTimestamp += Pick(1, 2)}");
            safeTime.Advance(LastTimestamp);
            for (var left = Random.Next(4); left > 0; left--)
            {
                var timestamp = LastTimestamp + Random.Next(-1, 5);
                Say($"waits for t{timestamp}");
                waiters.Add((timestamp, safeTime.WaitAsync(timestamp)));
            }

            foreach (var (timestamp, task) in waiters)
            {
                var (isDue, text) = (timestamp <= LastTimestamp, $"The safe time is t{LastTimestamp}, but the wait for t{timestamp}");
                Await(() => !isDue || task.IsCompletedSuccessfully, "Q6", $"{text} does not complete.");
                Require(isDue || !task.IsCompleted, "Q1", $"{text} has ended.");
            }
        }
    }

    private void Search(SimulatedServer server, ISafeTime safeTime)
    {
        safeTime.Advance(server.Next());
        var (written, query, limit, isStalled) = (server.Next(), new Vector2(Random.Next(9), 1), Random.Next(1, 9), true);
        var proxy = Parts.Create<IProxy>(safeTime, new SendSignal(() => { }), new SearchAt(SearchAt), server);
        Say($"t{written} is acknowledged, the query node stalls before it, and a search begins");
        var search = CatchAsync(() => proxy.SearchAsync(query, limit));
        Play(new(Act.Wait, Variant: Pick(0, 0, 3_000)));
        Say("the query node catches up");
        isStalled = false;
        safeTime.Advance(server.Next());
        Await(() => search.IsCompleted, "Q6", "The query node has caught up, but the search never completes.");
        RequireSuccess(search.Result, "Q6");

        IReadOnlyList<Hit> SearchAt(Vector2 near, int count, long at)
        {
            Trace.Add("proxy", $"searches as of t{at}");
            Require(!isStalled && at >= written, "Q1", $"The search cannot see t{written}, which was acknowledged before it began.");
            Require(near == query && count == limit, Rules.Nearest, "The proxy did not pass on the client's query and limit.");
            return [];
        }
    }
}
