using System.Runtime.CompilerServices;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Host;
using MiniMilvus.Simulation.Faults;
using MiniMilvus.Simulation.Scheduling;
using MiniMilvus.Simulation.World;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Simulation.Workload;

/// <summary>
/// Checks the histories of all consistency levels (Q1), using only what clients observe. Writers count up one key each, while readers use
/// two proxies. Log flushes are as slow as a bucket's, and query nodes lag. In odd seeds, each shard has two replicas that come and go.
/// </summary>
internal sealed class ConsistencyRun(SimWorld world, SimClient client, Random random, bool isReplicated)
{
    private const string Name = "counters";
    private const int Keys = 4, Proxies = 2, WritesPerKey = 20;

    /// <summary>Null names no level. The collection is Bounded.</summary>
    private static readonly ConsistencyLevel?[] s_levels =
        [ConsistencyLevel.Strong, ConsistencyLevel.Session, ConsistencyLevel.Bounded, ConsistencyLevel.Eventually, null];

    // Each array has one value per key.
    private readonly long[] _acked = new long[Keys];
    private readonly long[][] _seen = [.. Enumerable.Range(0, Proxies).Select(_ => new long[Keys])];
    private readonly Dictionary<(int Key, long Value), long[]> _ackedBeforeWrite = [];
    private readonly List<(long At, long[] Acked)> _acks = [];
    private readonly (ulong Tick, long Value)[] _sessions = [.. Enumerable.Repeat((1UL, 0L), Keys)];
    private int _reads;

    public static SeedReport Run(int seed)
    {
        var (random, small) = (new Random(seed), new SimOptions());
        var world = new SimWorld(seed, small with
        {
            Proxies = Proxies, QueryNodes = seed % 2 * 3, StepsClock = false, LostAppendReplies = 0, Seams = new LaggingNodes(random),
            QueryNode = small.QueryNode with { GrowingBytesMax = 1 << 20 },
            Retention = new(), // No compaction passes a stalled log (Q7).
            Woodpecker = small.Woodpecker with { SegmentBlocksMax = 1000, SegmentBytesMax = 1 << 20 },
        });
        var client = new SimClient(world, random, "client");
        return world.Play(new ConsistencyRun(world, client, random, isReplicated: seed % 2 == 1).StoryAsync);
    }

    private async Task StoryAsync()
    {
        var load = new LoadCollectionRequest { CollectionName = Name, ReplicaNumber = isReplicated ? 2 : 1 };
        await client.UntilOkAsync("create", (s, c) => s.CreateCollection(Wire.Create(Name, shards: 2 + (world.Seed / 2 % 2)).Sent(), c));
        await client.UntilOkAsync("index", (s, c) => s.CreateIndex(Wire.Index(Name).Sent(), c));
        await client.UntilOkAsync("load", (s, c) => s.LoadCollection(load.Sent(), c));
        await client.UntilTrueAsync("the first read", async () => await ReadAsync(ConsistencyLevel.Strong, 0) is not null);
        world.AtStation = station => station == "log block fsync" ? new DiskFault.Held(PauseAsync(200)) : null;

        var writing = Task.WhenAll(Enumerable.Range(0, Keys).Select(key => WriteAsync(key, WritesPerKey)).ToList());
        _ = new NodeFaults(world).RunAsync(Roles.QueryNode, () => true);
        await Task.WhenAll(s_levels.Select(async level =>
        {
            for (var i = 0; (!writing.IsCompleted || i < 30) && !world.Violations.Any; i++)
            {
                await ReadAsync(level, random.Next(Keys));
                await PauseAsync(100);
            }
        }).Append(writing).ToList());
        Require(_reads >= 100, "Q1 most reads succeed", $"only {_reads} did");
        if (!isReplicated)
        {
            await ReadDuringStalledFlushAsync();
        }

        // Only one shard is written, by another session, and no stronger read requests a tick.
        foreach (var level in s_levels)
        {
            await WriteAsync(key: 0, count: 1);
            var deadline = world.Scheduler.Now + TimeSpan.FromSeconds(level is ConsistencyLevel.Bounded or null ? 7 : 3).Ticks;
            await client.UntilTrueAsync($"a {NameOf(level)} read that converges beside an idle shard",
                async () => (await ReadAsync(level, session: 1))?[0] == _acked[0]);
            Require(isReplicated || world.Scheduler.Now < deadline,
                "Q1 an idle shard hides no write", $"{NameOf(level)} reads converged late");
        }
    }

    private async Task ReadDuringStalledFlushAsync()
    {
        var (flush, flushes) = (new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), 0);
        world.AtStation = station => station == "log block fsync" && flushes++ == 0 ? new DiskFault.Held(flush.Task) : null;
        var writing = Task.WhenAll(Enumerable.Range(0, Keys).Select(key => WriteAsync(key, count: 2)).ToList());
        for (var round = 0; round < 4; round++)
        {
            await PauseAsync(200);
            foreach (var level in s_levels.Except([ConsistencyLevel.Session]))
            {
                Require(await ReadAsync(level, 0) is not null,
                    "Q1 a read does not wait for pending writes", $"a {NameOf(level)} read failed");
            }
        }

        flush.SetResult();
        await writing;
    }

    private async Task WriteAsync(int key, int count)
    {
        for (var i = 0; i < count; i++)
        {
            var (value, tick) = (_acked[key] + 1, 0UL);
            _ackedBeforeWrite[(key, value)] = [.. _acked];
            var request = new UpsertRequest { CollectionName = Name, NumRows = 1, FieldsData = { Wire.Fields([(key, value)]) } };
            await client.UntilTrueAsync("an upsert", async () =>
            {
                var proxy = random.Next(Proxies);
                var reply = await client.CallAsync(await world.ClusterAsync(), "upsert", mayLose: true,
                    (service, call) => service.Upsert(request.Sent(), call), m => m.Status, world.NodesOf(Roles.Proxy)[proxy]);
                if (reply.IsOk)
                {
                    tick = reply.Message!.Timestamp;
                }

                return reply.IsOk;
            });
            (_acked[key], _sessions[key]) = (value, (tick, value));
            _acks.Add((world.Scheduler.Now, [.. _acked]));
            await PauseAsync(200);
        }
    }

    /// <param name="session">The key whose writer reads.</param>
    private async Task<long[]?> ReadAsync(ConsistencyLevel? level, int session)
    {
        var (cluster, proxy) = (await world.ClusterAsync(), random.Next(Proxies));
        var (began, own) = (world.Scheduler.Now, _sessions[session]);
        List<(string What, long[] Values)> required = level switch
        {
            ConsistencyLevel.Strong or null =>
                [("acked writes", [.. _acked]), .. _seen.Select(seen => ("all earlier reads", seen.ToArray()))],
            ConsistencyLevel.Session => [("its own writes", [.. Enumerable.Range(0, Keys).Select(key => key == session ? own.Value : 0)])],
            ConsistencyLevel.Bounded =>
                [.. _acks.Where(a => a.At < began - TimeSpan.FromSeconds(5.1).Ticks).TakeLast(1).Select(a => ("old writes", a.Acked))],
            _ => [],
        };
        if (level is ConsistencyLevel.Bounded or null || !isReplicated)
        {
            required.Add(("the earlier reads of its proxy", [.. _seen[proxy]]));
        }

        var guarantee = level switch
        {
            ConsistencyLevel.Session => own.Tick,
            ConsistencyLevel.Bounded => 2UL,
            _ => 0UL,
        };
        var search = Wire.Search(Name, "", new float[Wire.Dim], Keys, level ?? ConsistencyLevel.Bounded, guarantee);
        var query = Wire.Query(Name, "id >= 0", level ?? ConsistencyLevel.Bounded, guarantee, count: false);
        search.OutputFields.Add("id");
        query.UseDefaultConsistency = level is null; // The search only repeats the collection's level, as the Node SDK does.
        var reply = await client.CallAsync(cluster, "read", mayLose: false, async (service, call) =>
            random.Next(2) == 0 && await service.Search(search, call) is var hits
                ? new QueryResults { Status = hits.Status, FieldsData = { hits.Results.FieldsData } }
                : await service.Query(query, call), m => m.Status,
            world.NodesOf(Roles.Proxy)[proxy]);
        if (!reply.IsOk)
        {
            return null;
        }

        var (found, fields) = (new long[Keys], reply.Message!.FieldsData);
        foreach (var (key, value) in fields.Count == 0 ? [] : fields.Longs("id").Zip(fields.Longs("v")))
        {
            (found[key], _seen[proxy][key]) = (value, Math.Max(_seen[proxy][key], value));
            required.Add(("the writes that were acked before a visible one began", _ackedBeforeWrite[((int)key, value)]));
        }

        foreach (var (what, values) in required)
        {
            Require(found.Zip(values).All(pair => pair.First >= pair.Second), "Q1 a read includes " + what,
                $"{NameOf(level)}: expected at least {string.Join(' ', values)}, found {string.Join(' ', found)}");
        }

        _reads++;
        return found;
    }

    private static string NameOf(ConsistencyLevel? level) => level?.ToString() ?? "default";

    private Task PauseAsync(int millisecondsMax) => world.DelayAsync(TimeSpan.FromMilliseconds(random.Next(1, millisecondsMax)));

    private void Require(bool holds, string rule, string found)
    {
        if (!holds)
        {
            world.Violations.Add(rule, found);
        }
    }

    private sealed class LaggingNodes(Random random) : SimSeams
    {
        public override ILogReader QueryNodeLog(ILogReader log) => new LaggingLog(log, random);
    }

    private sealed class LaggingLog(ILogReader log, Random random) : ILogReader
    {
        public async IAsyncEnumerable<LogEvent> ReadAsync(PChannel channel, LogPosition from, [EnumeratorCancellation] CancellationToken ct)
        {
            await foreach (var next in log.ReadAsync(channel, from, ct))
            {
                await Task.Delay(TimeSpan.FromMilliseconds(random.Next(12) == 0 ? random.Next(300) : 0), SimProcess.Running.Time, ct);
                yield return next;
            }
        }
    }
}
