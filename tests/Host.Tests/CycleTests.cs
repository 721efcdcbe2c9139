using System.Text.Json;
using Grpc.Core;
using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Engine.Lifecycle;

namespace MiniMilvus.Host.Tests;

/// <summary>What is dropped leaves memory.</summary>
[Trait("Speed", "Slow")]
[CollectionDefinition(nameof(CycleTests), DisableParallelization = true)] // Shared pools can lead the census to other tests' objects.
[Collection(nameof(CycleTests))]
public sealed class CycleTests : IAsyncLifetime
{
    private const int WarmUpCycles = 4, Cycles = 40;

    private static readonly HashSet<string> s_skipped =
    [
        // Buffers whose limits these few cycles do not reach. MetaHistoryTests and others test the limits.
        "MetaHistory._batches", "TailBuffer._messages", "RecentAppends._known", "RecentAppends._order", "RecentKeys._ring",
        "CollectionRecord.DroppedPartitions", "CollectionRecord.FormerNames", "WriteShares._bytes", "History.Samples",
        "RecentReplacements._newestFirst", "KeyTable._slots", "KeyTable._owners", "KeyTable._numbers",

        // Emptied by the next flush or scan.
        "DeleteBuffer._buffered", "OfLog.Unscanned",

        // One id for each dropped partition or segment of a live shard, so that a late write or load cannot bring it back.
        "ShardState.DroppedPartitions", "ShardSnapshot.Dropped", "LoadedShard._settled", "KeyTable._dropped",
    ];

    private static readonly HashSet<string> s_reached = ["LoadedShard", "MetaState", "ChannelOwner", "ChannelWorker", "ReadFloors"];
    private static readonly int[][] s_queries = [[1, 1]];
    private readonly RestServer _server = new();

    public async ValueTask InitializeAsync()
    {
        var (options, second) = (TestHost.In(_server.Folder), TimeSpan.FromSeconds(1));
        await _server.StartAsync(options with
        {
            Common = options.Common with { RetentionDuration = second },
            Proxy = options.Proxy with { SubscriptionResumeWindow = second, SubscriberReportInterval = second },
            Coordinator = options.Coordinator with { PChannels = 2 }, // Each log starts its workers on first use.
        }, ServerHooks.None);
    }

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task Cycles_of_every_kind_leave_no_objects_behind()
    {
        Directory.CreateDirectory(Path.Combine(_server.Folder, "import"));
        await File.WriteAllTextAsync(Path.Combine(_server.Folder, "import", "rows.json"), JsonSerializer.Serialize(Rows(100)));
        await CreateAsync("kept");
        await CreateAsync("loaded");
        await RepeatAsync(0, WarmUpCycles);
        var before = ObjectCensus.Take(_server.Server, s_skipped);

        await RepeatAsync(WarmUpCycles, Cycles);

        // A leak leaves at least one object in each cycle. Some of the cleanup runs in the background.
        Assert.Subset(before.Keys.Select(type => type.Name).ToHashSet(), s_reached);
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        while (FindGrowth() is { Count: > 0 } growth)
        {
            Assert.False(deadline.IsCancellationRequested, $"left by {Cycles} cycles: {string.Join(", ", growth)}");
            await Task.Delay(500);
        }

        List<(Type Type, long Objects)> FindGrowth() =>
        [
            .. ObjectCensus.Take(_server.Server, s_skipped).Select(now => (now.Key, Objects: now.Value - before.GetValueOrDefault(now.Key)))
                .Where(type => type.Objects >= Cycles * 3 / 4),
        ];
    }

    private async Task RepeatAsync(int first, int count)
    {
        foreach (var name in Enumerable.Range(first, count).Select(number => $"n{number}"))
        {
            await CreateAsync(name);
            await ImportAsync(name);
            await PostAsync("collections/drop", new { collectionName = name });

            var partition = new { collectionName = "kept", partitionName = name };
            await PostAsync("partitions/create", partition);
            await PostAsync("entities/insert", new { partition.collectionName, partition.partitionName, data = Rows(10) });
            await SearchAsync("kept");
            await PostAsync("partitions/release", new { collectionName = "kept", partitionNames = new[] { name } });
            await PostAsync("partitions/drop", partition);

            var index = new { indexName = name, fieldName = "id", indexType = "INVERTED" };
            await PostAsync("indexes/create", new { collectionName = "kept", indexParams = new[] { index } });
            await PostAsync("indexes/drop", new { collectionName = "kept", index.indexName });

            await PostAsync("aliases/create", new { collectionName = "kept", aliasName = name });
            await SearchAsync(name);
            await PostAsync("aliases/drop", new { aliasName = name });

            await PostAsync("users/create", new { userName = name, password = "a long password" });
            await PostAsync("users/drop", new { userName = name });

            await ForkAsync(name);
            await SubscribeAsync(name);

            await PostAsync("collections/release", new { collectionName = "loaded" });
            await PostAsync("collections/load", new { collectionName = "loaded" });
            await SearchAsync("loaded");
        }
    }

    private async Task CreateAsync(string collectionName)
    {
        await PostAsync("collections/create", new { collectionName, dimension = 2 });
        await PostAsync("entities/insert", new { collectionName, data = Rows(0) });
        await SearchAsync(collectionName);
    }

    private async Task ImportAsync(string collectionName)
    {
        string[][] files = [["rows.json"]];
        var jobId = (await PostAsync("jobs/import/create", new { collectionName, files })).GetProperty("jobId");
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        while ((await PostAsync("jobs/import/describe", new { jobId })).GetProperty("state").GetString() != "Completed")
        {
            await Task.Delay(10, deadline.Token);
        }
    }

    private async Task ForkAsync(string name)
    {
        var snapshot = new { collectionName = "kept", snapshotName = name };
        await PostAsync("snapshots/create", snapshot);
        await PostAsync("snapshots/restore", new { snapshot.snapshotName, sourceCollectionName = "kept", targetCollectionName = name });
        await PostAsync("collections/load", new { collectionName = name });
        await SearchAsync(name);
        await PostAsync("collections/drop", new { collectionName = name });
        await PostAsync("snapshots/drop", snapshot);
    }

    private async Task SubscribeAsync(string name)
    {
        var client = new SubscriptionService.SubscriptionServiceClient(_server.Invoker);
        using (var call = client.Subscribe(new() { CollectionName = "kept", Subscription = name }))
        {
            Assert.True(await call.ResponseStream.MoveNext());
        }

        Assert.Equal(0, (await client.DropSubscriptionAsync(new() { CollectionName = "kept", Subscription = name })).Code);
    }

    private Task<JsonElement> SearchAsync(string collectionName) =>
        PostAsync("entities/search", new { collectionName, data = s_queries, filter = "tag != 1", consistencyLevel = "Strong" });

    private Task<JsonElement> PostAsync(string route, object body) => _server.GetAsync(route, JsonSerializer.Serialize(body));

    private static object[] Rows(int first) => [.. Enumerable.Range(first, 5).Select(id => new { id, vector = new[] { id, 1 }, tag = id })];
}
