using Google.Protobuf;
using Grpc.Core;
using MiniMilvus.Contracts.Mapping;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Host;
using MiniMilvus.Proxy.Grpc;
using MiniMilvus.Simulation.Model;
using MiniMilvus.Simulation.World;
using Status = MiniMilvus.Contracts.Wire.Common.Status;
using TimeToLive = MiniMilvus.Core.Catalog.TimeToLive;

namespace MiniMilvus.Simulation.Rot;

/// <summary>Starts, uses and stops one process of each role. Log stores keep running in between. No call requires success.</summary>
internal sealed class RotServer(SimWorld world, RowHistory history)
{
    public static readonly string[] Collections = ["c0", "c1", "c2"];

    /// <summary>Enough for a takeover, and to rebuild a segment from the log.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(15);

    private readonly SimClient _client = new(world, new Random(world.Seed), "client");
    private readonly Random _random = new(world.Seed + 1);
    private readonly List<SimNode> _stores = world.NodesOf(Roles.LogStore);

    /// <summary>Why the latest call failed.</summary>
    public string Failure { get; private set; } = "";

    /// <summary>A process that the story starts and stops itself.</summary>
    public SimNode? Unmanaged { get; set; }

    private List<SimNode> Nodes => [.. world.Nodes.Where(n => n.Role != Roles.LogStore).DistinctBy(n => n.Role).Where(n => n != Unmanaged)];

    private bool IsDown => world.Front.Host is null || Nodes.Exists(node => node.Process.IsDead);

    /// <summary>They need a coordinator to start.</summary>
    public async Task StartLogStoresAsync()
    {
        if (_stores.Count > 0)
        {
            _stores.Append(Nodes[0]).ToList().ForEach(node => node.Start());
            await WaitAsync(() => _stores.TrueForAll(store => store.Host is not null || store.Process.IsDead));
            await world.DelayAsync(TimeSpan.FromSeconds(0.5));
            await Nodes[0].StopAsync();
        }
    }

    public async Task StartAsync()
    {
        Failure = "the server does not start";
        Nodes.ForEach(node => node.Start());
        await WaitAsync(() => Nodes.TrueForAll(node => node.Host is not null) || Nodes.Exists(node => node.Process.IsDead));
    }

    public async Task StopAsync(bool kills)
    {
        world.Log.Add(kills ? "KILL by the story" : "graceful stop");
        foreach (var node in kills ? [] : Nodes.AsEnumerable().Reverse())
        {
            await node.StopAsync();
        }

        Nodes.ForEach(node => node.Kill());
        await world.DelayAsync(TimeSpan.FromSeconds(world.Options.IsCluster ? 5 : 1)); // Requests land, and the lease in etcd expires.
    }

    public async Task CreateAsync(string name)
    {
        var model = ModelOf(name);
        List<Func<MilvusGrpcService, ServerCallContext, Task<Status>>> steps =
        [
            (service, call) => service.CreateCollection(Wire.Create(name, model.Shards, model.HasText), call),
            (service, call) => model.HasText ? service.CreateIndex(Wire.TextIndex(name), call) : Task.FromResult(new Status()),
            (service, call) => service.CreateIndex(IndexOf(name), call),
            (service, call) => service.LoadCollection(new() { CollectionName = name }, call),
        ];
        foreach (var step in steps)
        {
            _ = await RetryAsync($"create {name}", step, status => status) ?? throw new TimeoutException(Failure);
        }

        var described = await RetryAsync("describe", (s, c) => s.DescribeCollection(new() { CollectionName = name }, c), m => m.Status);
        (history.Ids[name], history.Rows[name]) = (new(described!.CollectionID), []);
    }

    /// <summary>Zero removes it.</summary>
    public async Task SetTimeToLiveAsync(string name, int seconds)
    {
        var request = new AlterCollectionRequest { CollectionName = name };
        request.Properties.AddPairs(new Dictionary<string, string> { [TimeToLive.Property] = $"{seconds}" });
        _ = await RetryAsync($"alter {name}", (s, c) => s.AlterCollection(request, c), m => m) ?? throw new TimeoutException(Failure);
    }

    public async Task<bool> HasTimeToLiveAsync(string name) =>
        await RetryAsync("describe", (s, c) => s.DescribeCollection(new() { CollectionName = name }, c), m => m.Status) is { } described
        && described.Properties.Any(p => p is { Key: TimeToLive.Property, Value: not "0" });

    /// <summary>Returns the rows of each collection that can be read.</summary>
    public async Task<Dictionary<string, Dictionary<long, long>>> ReadAsync()
    {
        var names = history.Ids.Keys.ToList();
        var replies = await Task.WhenAll(names.Select(name => RetryAsync(
            $"query {name}", (s, c) => s.Query(Wire.Query(name, "id >= 0", ConsistencyLevel.Strong, 0, count: false), c), m => m.Status)));
        return names.Zip(replies).Where(read => read.Second is not null).ToDictionary(
            read => read.First, read => ModelOf(read.First).RowsOf(read.Second!.FieldsData).ToDictionary());
    }

    /// <summary>Searches for all rows, by vector and by text. Returns what is wrong with the answers, or null.</summary>
    public async Task<string?> SearchAsync(string name, Dictionary<long, long> rows)
    {
        float[] query = [3, 1, 4, 1];
        var request = Wire.Search(name, "", query, 4000, ConsistencyLevel.Strong, 0);
        request.SearchParams.Single(pair => pair.Key == "metric_type").Value = MetricOf(name);
        if ((await RetryAsync($"search {name}", (s, c) => s.Search(request, c), m => m.Status))?.Results is not { } found)
        {
            return Failure;
        }

        var possible = rows.SelectMany(row => history.RevivedValuesOf(row.Key).Append(row.Value), (row, v) => (row.Key, Value: v)).ToList();
        var scores = possible.Select(row => (row.Key, MetricOf(name) == "IP"
            ? query.Zip(Wire.Vector(row.Key, row.Value)).Sum(pair => pair.First * pair.Second)
            : Wire.Distance(query, Wire.Vector(row.Key, row.Value))));
        var keys = found.Ids?.IntId?.Data ?? [];
        if (!keys.Order().SequenceEqual(rows.Keys.Order()) || keys.Zip(found.Scores).Except(scores).Any())
        {
            return $"a search of {name} returned {found.Scores.Count} hits that are not its {rows.Count} rows with their scores";
        }

        foreach (var word in ModelOf(name).HasText ? Wire.Words : [])
        {
            var reply = await RetryAsync(
                $"search {name}", (s, c) => s.Search(Wire.SearchText(name, word, ConsistencyLevel.Strong, 0), c), m => m.Status);
            var holders = rows.Where(row => Wire.Text(row.Key, row.Value).Contains(word)).Select(row => row.Key).ToHashSet();
            var hits = reply?.Results.Ids?.IntId?.Data ?? [];
            var allowed = possible.Where(row => Wire.Text(row.Key, row.Value).Contains(word)).Select(row => row.Key);
            if (reply is null || !holders.IsSubsetOf(hits) || hits.Except(allowed).Any())
            {
                return reply is null ? Failure : $"a search of {name} for '{word}' did not return the {holders.Count} rows that have it";
            }
        }

        return null;
    }

    /// <summary>Inserts, upserts and deletes in all collections at once, so that blocks hold entries of several.</summary>
    public async Task<bool> WriteAsync(int requests)
    {
        var results = await Task.WhenAll(history.Ids.Keys.Select(async name =>
        {
            var isWritten = await InsertAsync(name, 8);
            for (var left = _random.Next(requests + 1); isWritten && left > 0; left--)
            {
                var known = history.Rows[name].Keys.OrderBy(_ => _random.Next()).Take(_random.Next(1, 8)).ToList();
                isWritten = await (_random.Next(6) switch
                {
                    0 => InsertAsync(name, _random.Next(20, 50)), // More than one message: a transaction.
                    1 or 2 when known.Count > 0 => WriteAsync(name, known, deletes: false),
                    3 when known.Count > 0 => WriteAsync(name, known, deletes: true),
                    _ => InsertAsync(name, _random.Next(1, 6)),
                });
            }

            return isWritten;
        }));
        return results.All(isWritten => isWritten);
    }

    /// <summary>Returns whether the rows and deletes of these collections have reached their files.</summary>
    public async Task<bool> FlushAsync(IEnumerable<string> names) => (await Task.WhenAll(names.Select(async name =>
        await RetryAsync($"flush {name}", (s, c) => s.Flush(new() { CollectionNames = { name } }, c), m => m.Status) is { } flush
        && await RetryAsync(
            $"flush state of {name}", (s, c) => s.GetFlushState(new() { CollectionName = name, FlushTs = flush.CollFlushTs[name] }, c),
            m => m.Flushed || m.Status.Code != 0 ? m.Status : new() { Code = 1, Reason = "not flushed" }) is not null))).All(done => done);

    /// <summary>With so few dimensions, only the inner product gets a quantized graph.</summary>
    private static string MetricOf(string name) => name == "c1" ? "IP" : "L2";

    /// <summary>Wide neighbor lists make a graph of a few rows span several blocks.</summary>
    private static CreateIndexRequest IndexOf(string name)
    {
        var request = Wire.Index(name);
        request.ExtraParams.Single(pair => pair.Key == "metric_type").Value = MetricOf(name);
        request.ExtraParams.Single(pair => pair.Key == "params").Value = """{"M":32,"efConstruction":64}""";
        return request;
    }

    private CollectionModel ModelOf(string name) => new(name, name == "c0" ? 2 : 1, world.Violations) { HasText = name == "c0" };

    private Task<bool> InsertAsync(string name, int rows) =>
        WriteAsync(name, [.. Enumerable.Range(0, rows).Select(_ => history.Next++)], deletes: false, isNew: true);

    /// <summary>An idempotency key would make retries depend on the receipts, so an insert is retried as an upsert.</summary>
    private async Task<bool> WriteAsync(string name, List<long> keys, bool deletes, bool isNew = false)
    {
        var (rows, attempts) = (keys.ConvertAll(key => (Key: key, Value: 0L)), 0);
        var reply = await RetryAsync($"write {name}", (service, call) =>
        {
            rows = keys.ConvertAll(key => (key, history.Next++));
            var (fields, count) = (Wire.Fields(rows, ModelOf(name).HasText), (uint)rows.Count);
            return deletes ? service.Delete(new() { CollectionName = name, Expr = $"id in [{string.Join(',', keys)}]" }, call)
                : isNew && attempts++ == 0 ? service.Insert(new() { CollectionName = name, NumRows = count, FieldsData = { fields } }, call)
                : service.Upsert(new() { CollectionName = name, NumRows = count, FieldsData = { fields } }, call);
        }, m => m.Status);

        // Some seeds have less memory than one request needs. The rows of one shard then exclude those of the other at every retry.
        if (reply is null && keys.Count > 1 && Failure.Contains("partly applied") && Failure.Contains("expected free memory"))
        {
            var isWritten = true;
            foreach (var key in keys)
            {
                isWritten &= await WriteAsync(name, [key], deletes);
            }

            return isWritten;
        }

        history.Uncertain.UnionWith(reply is null ? keys : []);
        keys.ForEach(key => history.Rows[name].Remove(key));
        (deletes ? [] : rows).ForEach(row => history.Rows[name].Add(row.Key, row.Value));
        return reply is not null;
    }

    private async Task<T?> RetryAsync<T>(string what, Func<MilvusGrpcService, ServerCallContext, Task<T>> call, Func<T, Status> status)
        where T : class, IMessage<T>, new()
    {
        var began = world.Director.Time.GetTimestamp();
        for (var pause = TimeSpan.FromMilliseconds(100); !IsDown; pause *= 2)
        {
            var host = world.Front.Host!;
            var reply = await _client.CallAsync(new(0, world.Front.Process, host, host.Node!), what, false, call, status, world.Front);
            if (reply.IsOk)
            {
                return reply.Message;
            }

            world.Log.Add(Failure = $"{what}: {reply.Why}");
            if (world.Director.Time.GetElapsedTime(began) + pause > Patience)
            {
                break;
            }

            await world.DelayAsync(pause);
        }

        return null;
    }

    private async Task WaitAsync(Func<bool> isDone)
    {
        for (var tenths = 0; tenths < 600 && !isDone(); tenths++)
        {
            await world.DelayAsync(TimeSpan.FromMilliseconds(100));
        }
    }
}
