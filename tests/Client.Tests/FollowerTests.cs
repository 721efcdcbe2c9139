using System.Globalization;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Grpc.Net.Client;
using MiniMilvus.Follower;
using static MiniMilvus.Client.Tests.DocumentVersionTests;
using static MiniMilvus.Client.Tests.RealServer;

namespace MiniMilvus.Client.Tests;

/// <summary>samples/Follower between two servers in this process. EndToEnd kills real processes.</summary>
[Collection(nameof(RealServer))]
public sealed class FollowerTests(RealServer source, FollowerTests.SecondServer second)
    : IClassFixture<FollowerTests.SecondServer>, IDisposable
{
    private readonly RealServer _target = second.Server;
    private readonly StringWriter _log = new(CultureInfo.InvariantCulture);

    public void Dispose() => _log.Dispose();

    [Fact]
    public void Sample_has_at_most_150_lines()
    {
        var files = Directory.GetFiles(Path.Combine(AppContext.BaseDirectory, "../../../../../samples/Follower"), "*.cs");
        Assert.InRange(files.Sum(file => File.ReadAllLines(file).Length), 1, 150);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Copy_converges_if_the_follower_crashes_after_any_call()
    {
        var collection = await source.CreateAsync();
        Func<Task>[] changes =
        [
            () => collection.InsertAsync(Rows(1, 2, 3)),
            () => collection.CreatePartitionAsync("old"),
            () => collection.InsertAsync(Rows(4, 5), "old"),
            () => collection.TruncateAsync(),
            () => collection.InsertAsync(Rows(6, 7, 8)),
            () => collection.InsertAsync(Rows(9), "old"),
            () => collection.DropPartitionAsync("old"),
            () => collection.AddFieldAsync(FieldSchema.Create<int?>("year")),
            () => collection.UpsertAsync([.. Rows(6), FieldData.Create<int?>("year", [2026])]),
            () => collection.DeleteAsync("id in [7]"),
        ];

        foreach (var change in changes)
        {
            await change();
            var until = await NowAsync(collection);
            for (var call = 3; !await FollowAsync(collection, new FollowerFaults(until, call, crashes: true)); call++)
            {
                Assert.InRange(call, 3, 100);
            }
        }

        Assert.Equal(["_default 6 2026", "_default 8 ", "_default: 2 rows"], await ContentAsync(_target.Client, collection.Name));
    }

    [Fact]
    public async Task Copy_converges_after_a_lost_reply_and_after_its_position_became_too_old()
    {
        var collection = await source.CreateAsync();
        await collection.InsertAsync(Rows(1, 2));
        await FollowAsync(collection, new FollowerFaults(await NowAsync(collection), faultyCall: 6));
        var delete = await collection.DeleteAsync("id in [1]");

        await FollowAsync(collection, new FollowerFaults(delete.Timestamp) { IsTooOld = true });

        Assert.Contains("Retrying: reply lost", _log.ToString(), StringComparison.Ordinal);
        Assert.Contains("Starting again from a snapshot: too old", _log.ToString(), StringComparison.Ordinal);
        Assert.Equal(["_default 2 ", "_default: 1 rows"], await ContentAsync(_target.Client, collection.Name));
    }

    [Fact]
    public async Task Follower_reconnects_with_its_token_so_that_a_restored_source_can_reject_it()
    {
        var collection = await source.CreateAsync();
        await FollowAsync(collection, new FollowerFaults(await NowAsync(collection)));
        await collection.InsertAsync(Rows(1));

        await FollowAsync(collection, new FollowerFaults(await NowAsync(collection), faultyCall: 5) { IsRestored = true });

        Assert.Contains("Starting again from a snapshot", _log.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Copy_keeps_generated_keys_a_partition_key_dynamic_fields_functions_and_indexes()
    {
        var collection = await source.Client.CreateCollectionAsync("followed_notes", new CollectionSchema
        {
            Fields =
            {
                FieldSchema.Create<long>("id", isPrimaryKey: true, autoId: true), FieldSchema.CreateFloatVector("vector", 2),
                FieldSchema.CreateVarchar("text", 50, enableAnalyzer: true), FieldSchema.CreateSparseFloatVector("words"),
                FieldSchema.Create<long>("tenant", isPartitionKey: true),
            },
            Functions = { FunctionSchema.CreateBm25("bm25", "text", "words") },
            EnableDynamicFields = true,
        });
        await collection.CreateIndexAsync(
            "vector", IndexType.Hnsw, SimilarityMetricType.Ip, extraParams: new Dictionary<string, string> { ["M"] = "7" });
        await collection.CreateIndexAsync("words", IndexType.SparseInvertedIndex, SimilarityMetricType.Bm25);
        await collection.LoadAsync();
        await collection.WaitForCollectionLoadAsync(timeout: TimeSpan.FromMinutes(2));
        await collection.AlterAsync(new Dictionary<string, string> { ["minimilvus.partitionkey.mutable"] = "true" });
        var first = await collection.InsertAsync(Note("red fox", tenant: 5));
        await FollowAsync(collection, new FollowerFaults(await NowAsync(collection)));
        var replaced = await collection.UpsertAsync([FieldData.Create("id", first.Ids.LongIds!), .. Note("grey wolf", tenant: 6)]);
        await FollowAsync(collection, new FollowerFaults(await NowAsync(collection)));

        var copy = _target.Client.GetCollection(collection.Name);
        var hits = await copy.SearchAsync(
            "words", ["wolf"], 5, new SearchParameters { OutputFields = { "$meta" }, ConsistencyLevel = ConsistencyLevel.Strong });
        Assert.Equal(replaced.Ids.LongIds, hits.Ids.LongIds);
        Assert.Equal(["""{"pages":3}"""], hits.Field<string>("$meta").Data);
        var index = Assert.Single(await copy.DescribeIndexAsync("vector")).Params;
        Assert.Equal(("HNSW", "IP"), (index["index_type"], index["metric_type"]));
        Assert.Contains("\"M\":7", index["params"], StringComparison.Ordinal);
        Assert.DoesNotContain("Starting again", _log.ToString(), StringComparison.Ordinal);

        static FieldData[] Note(string text, long tenant) =>
        [
            Rows(1)[1], FieldData.CreateVarChar("text", [text]), FieldData.Create<long>("tenant", [tenant]),
            FieldData.Create<int>("pages", [3], isDynamic: true),
        ];
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Copy_follows_a_time_to_live_that_is_set_shortened_and_extended()
    {
        const string Property = "collection.ttl.seconds";
        var collection = await source.CreateAsync();
        await collection.InsertAsync(Rows(1));
        using var stop = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        var following = new Replicator(collection, "source", _target.Client, "target", _log).RunAsync(TimeSpan.Zero, stop.Token);

        foreach (var seconds in (string[])["7200", "3600", "86400"])
        {
            await collection.AlterAsync(new Dictionary<string, string> { [Property] = seconds });
            while (await TimeToLiveOfCopyAsync() != seconds)
            {
                await Task.Delay(20, stop.Token);
            }
        }

        Assert.Equal(["_default 1 ", "_default: 1 rows"], await ContentAsync(_target.Client, collection.Name));
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => following);
        Assert.Equal(2, _log.ToString().Split('\n').Count(line => line.StartsWith("Copying", StringComparison.Ordinal)));

        async Task<string?> TimeToLiveOfCopyAsync()
        {
            try
            {
                return (await _target.Client.GetCollection(collection.Name).DescribeAsync()).Properties.GetValueOrDefault(Property);
            }
            catch (MilvusException e) when (e.ErrorCode == 100)
            {
                return null; // The follower is replacing the copy.
            }
        }
    }

    [Fact]
    public async Task Copy_of_a_collection_with_versions_follows_its_events_and_does_not_apply_the_rule()
    {
        var collection = await source.CreateAsync(FieldSchema.Create<long>("doc"), FieldSchema.Create<long>("version"));
        await collection.InsertAsync(Document(1, version: 5, 10));
        await collection.InsertAsync(Document(1, version: 4, 11)); // The rule would skip this row.
        await collection.DeclareVersionsAsync("version", "doc");
        await FollowAsync(collection, new FollowerFaults(await NowAsync(collection)));

        await collection.UpsertAsync(Document(2, version: 3, 20, 21, 22, 23));
        await collection.UpsertAsync(Document(2, version: 5, 21));
        await collection.UpsertAsync(Document(2, version: 4, 20, 21, 22));
        await collection.UpsertAsync(Document(3, version: 9, 30, 31, 32));
        await collection.DeleteAsync("doc == 3");
        await collection.UpsertAsync(Document(3, version: 1, 33));
        await collection.UpsertAsync(Document(4, version: 1, 40, 41));
        await collection.DeleteAsync("doc == 4", new DeleteParameters { Version = 2 });
        await collection.UpsertAsync(Document(4, version: 2, 42));
        await FollowAsync(collection, new FollowerFaults(await NowAsync(collection)));

        Assert.Equal(
            ["_default 10 ", "_default 11 ", "_default 21 ", "_default 33 ", "_default: 4 rows"],
            await ContentAsync(_target.Client, collection.Name));
        Assert.Null((await _target.Client.GetCollection(collection.Name).DescribeAsync()).Schema.VersionField);
        Assert.DoesNotContain("Starting again", _log.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Collection_that_is_not_a_copy_is_left_unchanged()
    {
        var collection = await source.CreateAsync();
        await collection.InsertAsync(Rows(1));
        var ontoItself = new Replicator(collection, "source", source.Client, "source", _log);

        await Assert.ThrowsAsync<InvalidOperationException>(() => ontoItself.RunAsync(TimeSpan.Zero, default));

        Assert.Equal(1, await collection.CountAsync());
        Assert.Empty(await collection.ListSubscriptionsAsync());
    }

    /// <summary>Writes an event that changes nothing, so that the follower need not wait for a watermark.</summary>
    private static async Task<ulong> NowAsync(MilvusCollection collection) => (await collection.DeleteAsync("id in [0]")).Timestamp;

    /// <summary>Every partition's rows and count, which includes duplicates.</summary>
    private static async Task<List<string>> ContentAsync(MilvusClient client, string name)
    {
        var (collection, content) = (client.GetCollection(name), new List<string>());
        await collection.WaitForCollectionLoadAsync(TimeSpan.FromMilliseconds(5), TimeSpan.FromMinutes(2));
        foreach (var partition in (await collection.ShowPartitionsAsync()).Order(StringComparer.Ordinal))
        {
            var rows = await QueryAsync("*");
            var years = rows.Any(f => f.FieldName == "year") ? rows.Column<int?>("year").Data : null;
            content.AddRange(rows.Column<long>("id").Data.Select((id, row) => $"{partition} {id} {years?[row]}").Order());
            content.Add($"{partition}: {(await QueryAsync("count(*)")).Column<long>("count(*)").Data[0]} rows");

            Task<IReadOnlyList<FieldData>> QueryAsync(string output) => collection.QueryAsync("id > 0", new QueryParameters
            {
                OutputFields = { output }, PartitionNames = { partition }, ConsistencyLevel = ConsistencyLevel.Strong,
            });
        }

        return content;
    }

    /// <summary>Runs a follower until it crashes or has applied every change so far. In the second case, compares the copy.</summary>
    /// <returns>False if it crashed.</returns>
    private async Task<bool> FollowAsync(MilvusCollection collection, FollowerFaults faults)
    {
        using GrpcChannel from = GrpcChannel.ForAddress(source.Endpoint), to = GrpcChannel.ForAddress(_target.Endpoint);
        var options = new MilvusClientOptions { Retry = MilvusRetryPolicy.None };
        using MilvusClient reader = new(options, from.Intercept(faults)), writer = new(options, to.Intercept(faults));
        var follower = new Replicator(reader.GetCollection(collection.Name), "source", writer, "target", _log);
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        var end = await Assert.ThrowsAsync<FollowerFaults.Stop>(() => follower.RunAsync(TimeSpan.Zero, deadline.Token));
        if (end.IsCurrent)
        {
            Assert.Equal(await ContentAsync(source.Client, collection.Name), await ContentAsync(_target.Client, collection.Name));
        }

        return end.IsCurrent;
    }

    public sealed class SecondServer : IAsyncLifetime
    {
        public RealServer Server { get; } = new();

        public ValueTask InitializeAsync() => Server.InitializeAsync();

        public ValueTask DisposeAsync() => Server.DisposeAsync();
    }
}
