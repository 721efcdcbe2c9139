using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Checking;

/// <summary>Calls between processes. Unlike a storage service, the other end may take any time to answer, or die meanwhile.</summary>
internal sealed class ShardNetwork(Simulation world)
{
    public const int SlowReplyMs = 800;
    private const int TimeoutMs = 200;
    private readonly HashSet<(SimulatedServer Callee, string Request)> _rejected = [];

    /// <summary>The links on which every reply arrives, but late.</summary>
    public HashSet<Link> SlowLinks { get; } = [];

    public static bool Has(Link link) => link is >= Link.Shard0 and <= Link.FilesB;

    public static Link Tail(int node, int shard) => Link.TailA0 + (2 * node) + shard;

    public static string NodeName(int node) => node == 0 ? "node A" : "node B";

    public static string ShardName(int shard) => shard == 0 ? "shard 0" : "shard 1";

    public static (string From, string To) Ends(Link link) => link switch
    {
        Link.Shard0 or Link.Shard1 => ("proxy", ShardName(link - Link.Shard0)),
        Link.Sync0 or Link.Sync1 => (ShardName(link - Link.Sync0), "disk"),
        Link.NodeA or Link.NodeB => ("proxy", NodeName(link - Link.NodeA)),
        Link.FilesA or Link.FilesB => (NodeName(link - Link.FilesA), "storage"),
        _ => (NodeName((link - Link.TailA0) / 2), ShardName((link - Link.TailA0) % 2)),
    };

    public Task<T> CallAsync<T>(
        SimulatedServer caller, SimulatedServer callee, Link link, string request, Func<Task<T>> serve, bool isReliable = false)
    {
        var call = new TaskCompletionSource<T>();
        var (from, to) = Ends(link);
        if (callee.IsDead)
        {
            Lose(new(from, to, request, Delivery.Lost), $"{to} is down");
        }
        else
        {
            world.Scheduler.Add(world.Latency(1), callee, link, new(from, to, request), () => _ = ArriveAsync());
        }

        return call.Task;

        async Task ArriveAsync()
        {
            var loss = isReliable ? null : world.StoppedStores.Contains(link) ? Act.LoseRequest : world.TakeLoss(link);
            if (loss == Act.LoseRequest)
            {
                Lose(new(from, to, request, Delivery.Lost), "the request is lost");
                return;
            }

            var served = await Task.WhenAny(serve());
            if (loss is null)
            {
                var delay = SlowLinks.Contains(link) ? SlowReplyMs : world.Latency(1);
                world.Scheduler.Add(delay, caller, link, new(to, from, "reply"), () => call.SetFromTask(served));
            }
            else
            {
                Lose(new(to, from, "reply", Delivery.Lost), "the reply is lost");
            }
        }

        void Lose(InFlight message, string how)
        {
            world.Scheduler.Add(TimeoutMs, caller, link, message, () => call.SetException(new IOException($"no reply from {to}")));

            // Retries during an outage would fill the trace.
            if (!(callee.IsDead || world.StoppedStores.Contains(link)) || _rejected.Add((callee, request)))
            {
                world.Trace.Add(from, $"{request}: {how}", isFault: true);
            }
        }
    }
}

/// <summary>Gives the parts of chapter 5 the catalog and the files of one shard.</summary>
/// <param name="via">The link of a query node. Null for the data node, whose faults chapter 5 has covered.</param>
internal sealed class ShardStorage(ShardWorld world, SimulatedServer process, int shard, Link? via = null) : IMachine, IValues
{
    public IFileSystem Files => process.Files;

    public IValues Values => this;

    public IEnumerable<string> Keys => throw new NotSupportedException("chapter 5 lists no files");

    /// <summary>The files that were downloaded, by their last timestamp.</summary>
    public SortedDictionary<long, IReadOnlyList<Message>> Downloads { get; } = [];

    public string? this[string key]
    {
        get => world[$"{shard}/{key}"];
        set => world[$"{shard}/{key}"] = value;
    }

    public long Next() => process.Next();

    public Task DelayAsync(int milliseconds) => process.DelayAsync(milliseconds);

    public async Task<T> CallAsync<T>(Link link, string request, Func<T> effect, Func<T, string>? reply = null)
    {
        if (via is null)
        {
            return effect();
        }

        request = $"{request} of shard {shard}";
        var result = await world.Network.CallAsync(
            process, process, via.Value, request, () => Task.FromResult(effect()), isReliable: link == Link.QueryCatalog);
        if (result is IReadOnlyList<Message> { Count: > 0 } file)
        {
            Downloads[file[^1].Timestamp] = file;
        }

        if (world.Shards[shard].Messages.Count > 0)
        {
            world.Trace.Add(process.Name, reply is null ? request : $"{request}: {reply(result)}");
        }

        return result;
    }
}
