using MiniMilvus.ClusterSimulation.Network;
using MiniMilvus.Core;
using MiniMilvus.Host;
using MiniMilvus.Simulation.Scheduling;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.ClusterSimulation.World;

/// <summary>The processes of <c>cluster up --etcd --s3</c> with their default settings, on a simulated network and clock.</summary>
internal sealed class ClusterWorld : IDisposable
{
    public const string Etcd = "etcd", Bucket = "bucket";

    private readonly SimProcess _director;
    private readonly CatalogView _catalog;

    public ClusterWorld(int seed, bool hasLogStores)
    {
        (Scheduler, Random, HasLogStores) = (new(seed), new(seed), hasLogStores);
        (_director, Log, Network) = (new(Scheduler, "director", TimeSpan.Zero), new(Scheduler), new(Random, Violations.Add));
        var (etcd, bucket) = (_director.Start(Etcd), _director.Start(Bucket));
        Array.ForEach([etcd, bucket], store => Network.Listen(new(store, _ => throw new NotSupportedException())));
        _catalog = new(Meta = new(etcd.Time), Time);
        Roles[] roles = [Roles.Coordinator, Roles.LogStore, Roles.StreamingNode, Roles.QueryNode, Roles.DataNode, Roles.Proxy];
        Nodes =
        [
            .. from role in roles
               from number in Enumerable.Range(1, role != Roles.LogStore ? 2 : hasLogStores ? 3 : 0)
               select new SimNode(this, role, number),
        ];
    }

    public SimScheduler Scheduler { get; }

    public Random Random { get; }

    public bool HasLogStores { get; }

    public SimNetwork Network { get; }

    public WorldLog Log { get; }

    public MemoryMetaStore Meta { get; }

    public MemoryObjectStore Objects { get; } = new();

    public List<SimNode> Nodes { get; }

    public List<string> Violations { get; } = [];

    public TimeProvider Time => _director.Time;

    /// <summary>The simulated time in seconds.</summary>
    public double Now => TimeSpan.FromTicks(Scheduler.Now).TotalSeconds;

    public CatalogSnapshot Catalog => _catalog.Current;

    public VChannel FirstShard => Catalog.Replicas.Keys.MinBy(shard => shard.Name, StringComparer.Ordinal);

    public List<SimNode> NodesOf(Roles role) => Nodes.FindAll(n => n.Role == role);

    /// <summary>The node of a role that works for the first shard; the leader; or the first proxy or log store.</summary>
    public SimNode Serving(Roles role)
    {
        var address = role switch
        {
            Roles.StreamingNode => Catalog.AssignmentOf(FirstShard.PChannel)!.Address,
            Roles.QueryNode => Catalog.Sessions[Catalog.ReplicasOf(FirstShard).First(r => r.Answers).NodeId].Address,
            Roles.DataNode => Catalog.DataNodeOf(FirstShard.PChannel)!.Address,
            _ => NodesOf(role).First(n => n.Host is not null).Address,
        };
        return Nodes.Single(n => n.Address == address);
    }

    /// <summary>Where all work is, in a form that changes with every move.</summary>
    public string DescribePlacement() => string.Join(' ', [
        .. NodesOf(Roles.Coordinator).Where(n => n.Host is not null).Select(n => n.Name),
        .. Catalog.Assignments.Values.Select(a => $"{a.NodeId}/{Catalog.DataNodeOf(a.Channel)?.NodeId}"),
        .. Catalog.Replicas.Keys.OrderBy(shard => shard.Name, StringComparer.Ordinal)
            .Select(shard => string.Join('+', Catalog.ReplicasOf(shard).Select(r => r.NodeId))),
    ]);

    public void Run(ThreadPoolGate gate, Func<Task> story) => Scheduler.Run(gate, _director, () => ReportFailureAsync("the run", () =>
    {
        _ = _catalog.RunAsync(CancellationToken.None);
        return story();
    }), stepsMax: 20_000_000, TimeSpan.FromHours(1));

    public Task DelayAsync(double seconds) => Task.Delay(TimeSpan.FromSeconds(seconds), Time);

    /// <summary>Ends the run unless the condition becomes true in time.</summary>
    public async Task WaitUntilAsync(Func<bool> condition, double secondsMax, Func<string> what)
    {
        for (var began = Now; !condition();)
        {
            await (Now - began < secondsMax ? DelayAsync(0.25) : throw new TimeoutException($"not within {secondsMax} s: {what()}"));
        }
    }

    public void Require(bool holds, string violation)
    {
        if (!holds)
        {
            Violations.Add($"at {Now:0.000}: {violation}");
        }
    }

    public async Task ReportFailureAsync(string subject, Func<Task> run)
    {
        try
        {
            await run();
        }
        catch (Exception e)
        {
            Require(false, $"{subject} failed: {(e is TimeoutException ? e.Message : e)}");
        }
    }

    public void Dispose() => Meta.Dispose();
}
