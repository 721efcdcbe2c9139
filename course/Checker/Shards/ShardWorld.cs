using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Checking;

/// <summary>Chapter 12: a proxy, two shards with a log each, and two query nodes that each hold a replica of both shards.</summary>
internal sealed class ShardWorld(Chapter chapter, RunOptions options) : Simulation(chapter, options)
{
    public const int FailoverMs = 20_000;
    private int _writes;

    public ShardNetwork Network => field ??= new(this);

    public List<ShardOwner> Shards { get; } = [];

    /// <summary>The replicas by query node and shard.</summary>
    public List<ReplicaWatch>[] Nodes { get; } = [[], []];

    public IEnumerable<ReplicaWatch> LiveReplicas => Nodes[0].Concat(Nodes[1]).Where(replica => !replica.Process.IsDead);

    public ProxyWatch? Proxy { get; private set; }

    public SortedSet<long> Acknowledged { get; } = [];

    /// <summary>Time in which every timer was punctual. Leases must expire by this clock, since a Wait step makes timers late.</summary>
    public long SleptMs { get; private set; }

    protected override bool IsClientWaiting => _writes > 0 || Proxy?.Unanswered > 0;

    protected override Failure? Unfinished => _writes > 0 ? new("W13", "No fault is left, but a write never gets an answer.")
        : LiveReplicas.Select(replica => replica.Unfinished).FirstOrDefault(failure => failure is not null)
            ?? (Proxy?.Unanswered > 0 ? StuckSearch : null);

    protected override IEnumerable<Step> Ending
    {
        get
        {
            yield return new(Act.Search);
            yield return new(Act.Flush);
            yield return ShardChapter.Sleep;
            Scheduler.Run(CheckIdle);
            yield return new(Act.Kill, Link.NodeB);
            yield return new(Act.Resume);
            yield return new(Act.Kill, Link.NodeA);
            yield return new(Act.Search);
        }
    }

    private Failure StuckSearch => Shards.Find(shard => shard.Wanted > Math.Max(shard.End, shard.Tick)) is { } idle
        ? new("Q6", $"A search waits for t{idle.Wanted}, but shard {idle.Index} is idle and publishes no tick that covers it.")
        : new(Rules.Availability, "Each shard has a replica on a healthy node, but the client's search gets no answer."
            + (Network.SlowLinks.Count > 0 ? " A slow node is healthy too, and its late answers count." : ""));

    public SimulatedServer NewProcess(string name) => new(this, 1, new()) { Name = name };

    public bool AreWorking(params Link[] links) => !Scheduler.Held.Overlaps(links) && !StoppedStores.Overlaps(links);

    /// <summary>Starts work that must not throw.</summary>
    public void Spawn(Func<Task> work) => _ = SpawnAsync(work);

    public void Threw(Exception error) => Fail(
        error switch { LogTruncatedException => Rules.CatchUp, IOException => Rules.Availability, _ => Rules.Exception },
        $"Your code gave up. {Errors.Describe(error)}");

    public override ReplayStep Draw(string node, string text) => ShardDrawing.Draw(this, node, text);

    protected override string RoleOf(Link link) => ShardNetwork.Ends(link).From;

    protected override void Boot()
    {
        Shards.AddRange([new(this, 0), new(this, 1)]);
        StartNode(0);
        StartNode(1);
        Proxy = new(this);
    }

    protected override void Perform(Step step)
    {
        if (step.Act is not (Act.Insert or Act.Delete or Act.Search or Act.Flush))
        {
            Proxy!.ExpectSpread(0);
            Proxy.HasLateTimers |= step.Act == Act.Wait;
        }

        switch (step.Act)
        {
            case Act.Insert or Act.Delete:
                Spawn(() => WriteAsync(step));
                break;
            case Act.Search:
                Spawn(() => Proxy!.SearchAsync(step.Variant % 3 == 1 ? 2 : SearchRules.AllRows));
                break;
            case Act.Flush:
                Shards.ForEach(shard => Spawn(() => FlushAsync(shard)));
                break;
            case Act.Workload when Network.SlowLinks.Add(step.Link):
                Trace.Fault($"every answer of {ShardNetwork.Ends(step.Link).To} now takes {ShardNetwork.SlowReplyMs} ms");
                break;
            case Act.Kill or Act.Pause or Act.Resume when step.Link is Link.NodeA or Link.NodeB:
                ChangeNode(step.Link - Link.NodeA, step.Act);
                break;
            case Act.Resume:
                ChangeNode(0, step.Act);
                ChangeNode(1, step.Act);
                break;
            case Act.StopStore when StoppedStores.Add(step.Link):
            case Act.StartStore when StoppedStores.Remove(step.Link):
                var (from, to) = ShardNetwork.Ends(step.Link);
                Trace.Fault($"the link from {from} to {to} {(step.Act == Act.StopStore ? "starts" : "stops")} losing requests");
                break;
            case Act.Sleep:
                Sleep(step.Variant);
                break;
            default:
                base.Perform(step);
                break;
        }
    }

    private async Task WriteAsync(Step step)
    {
        var shard = Shards[(step.Key[0] + 1) % 2];
        var message = step.Act == Act.Insert
            ? new Message(Operation.Insert, step.Key, new(step.Variant * 37 % 101, step.Variant * 53 % 97))
            : new Message(Operation.Delete, step.Key);
        _writes++;
        var timestamp = await shard.Sequencer.WriteAsync(message);
        _writes--;
        Acknowledged.Add(timestamp);
        Trace.Add("client", $"{message with { Timestamp = timestamp }} is acknowledged by shard {shard.Index}");
    }

    private async Task FlushAsync(ShardOwner shard)
    {
        await shard.FlushAsync();
        Array.ForEach(Nodes, replicas => replicas[shard.Index].HandOff());
    }

    private void ChangeNode(int node, Act act)
    {
        var process = Nodes[node][0].Process;
        if (act == Act.Resume && Network.SlowLinks.Remove(Link.NodeA + node))
        {
            Trace.Fault($"{process.Name} answers quickly again");
        }

        switch (act, process.IsDead, process.IsPaused)
        {
            case (Act.Kill, false, _):
                (process.IsDead, process.IsPaused) = (true, false);
                Scheduler.Cancel(process);
                Trace.Fault($"{process.Name} crashes");
                break;
            case (Act.Resume, true, _):
                StartNode(node);
                break;
            case (Act.Pause, false, false) or (Act.Resume, false, true):
                process.IsPaused = act == Act.Pause;
                Trace.Fault($"{process.Name} {(process.IsPaused ? "is paused" : "resumes")}");
                break;
        }
    }

    private void StartNode(int node)
    {
        var process = NewProcess(ShardNetwork.NodeName(node));
        Nodes[node] = Shards.ConvertAll(shard => new ReplicaWatch(this, process, node, shard));
        Trace.Add(process.Name, "starts with empty memory");
        Nodes[node].ForEach(replica => replica.Start());
    }

    /// <summary>Lets time pass while the faults continue. A search that can be served in spite of them must finish.</summary>
    private void Sleep(int milliseconds)
    {
        Trace.Add("checker", $"lets {milliseconds} ms pass");
        SleptMs += milliseconds;
        var (timer, deadline) = (Proxy!.Process.DelayAsync(milliseconds), Scheduler.Now + FailoverMs);
        var canServe = AreWorking(Link.Shard0, Link.Shard1, Link.Sync0, Link.Sync1)
            && Shards.TrueForAll(shard => Nodes.Any(replicas => replicas[shard.Index].IsHealthy));
        RunWhile(() => !timer.IsCompleted || (canServe && Proxy.Unanswered > 0 && Scheduler.Now < deadline));
        if (canServe && Proxy.Unanswered > 0)
        {
            Fail(StuckSearch.Rule, StuckSearch.Explanation);
        }

        if (milliseconds >= FailoverMs && Nodes[0].Concat(Nodes[1]).All(replica => replica.IsHealthy) && Network.SlowLinks.Count == 0)
        {
            Proxy.ExpectSpread(ProxyWatch.SearchesToSpreadAgain);
        }

        Shards.ForEach(shard => shard.Truncate());
    }

    private void CheckIdle()
    {
        if (Scheduler.Now - Proxy?.LastSent < IRetention.LeaseMs)
        {
            Fail(Rules.Load, "The last search finished more than a second ago, but the proxy is still sending signals or requests.");
        }

        if (LiveReplicas.FirstOrDefault(replica => replica.Segments?.GrowingRows > 0) is { } late)
        {
            Fail("Q8", $"All of shard {late.Shard.Index} is flushed, but {late.Process.Name} still has rows in its growing segment.");
        }
    }

    private async Task SpawnAsync(Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (Exception e)
        {
            Threw(e);
        }
    }
}
