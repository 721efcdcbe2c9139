using MiniMilvus.Client;
using MiniMilvus.Host.Tests.Subscriptions;
using static MiniMilvus.Host.Tests.Keys.KeyedCollection;

namespace MiniMilvus.Host.Tests.Keys;

/// <summary>Q5 and Q20: named partitions may share a key, and a read returns each of those rows.</summary>
[Trait("Speed", "Slow")]
public sealed class SharedKeyTests(SubscriptionServer server) : IClassFixture<SubscriptionServer>
{
    private static readonly string[] s_partitions = ["p", "q", "r"];
    private static readonly string[] s_fields = ["id", "owner"];
    private static readonly float[][] s_query = [[1, 2]];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Every_kind_of_read_returns_the_row_of_each_partition(bool isFlushed)
    {
        var rows = await new KeyedCollection(server, $"shared_{isFlushed}").CreateAsync(loads: true, s_partitions);
        foreach (var (index, partition) in s_partitions.Index())
        {
            AssertOk(await rows.InsertAsync(string.Join(' ', Enumerable.Range(index, 5).Select(key => $"{key}:{partition}:1")), partition));
        }

        if (isFlushed)
        {
            await server.CompactAsync(rows.Name);
        }

        var all = (await rows.RowsAsync()).Replace(":1", "", StringComparison.Ordinal).Split(' ');
        Assert.Equal(15, all.Distinct().Count());
        var search = new { data = s_query, annsField = "vector", limit = 100, outputFields = s_fields };
        Assert.Equal(all, await ReadAsync("search", search));
        Assert.Equal(all[..4], await ReadAsync("search", search with { limit = 4 }));
        Assert.Equal(all[4..8], await ReadAsync("search", new { data = s_query, limit = 4, offset = 4, outputFields = s_fields }));
        Assert.Equal(all[2..5], await ReadAsync("query", new { limit = 3, offset = 2, outputFields = s_fields }));
        Assert.Equal(["2:p", "2:q", "2:r"], await ReadAsync("get", new { id = 2, outputFields = s_fields }));
        var part = new { data = s_query, annsField = "vector", limit = 100 };
        Assert.Equal(all, await ReadAsync("hybrid_search", new { search = new[] { part, part }, limit = 100, outputFields = s_fields }));

        using var client = new MilvusClient(new Uri($"http://{server.Server.GrpcAddress}"));
        var collection = client.GetCollection(rows.Name);
        foreach (var batchSize in new[] { 1, 3, 4 })
        {
            var pages = collection.QueryWithIteratorAsync(batchSize: batchSize, parameters: new() { OutputFields = { "owner" } });
            Assert.Equal(all, await pages.SelectMany(page => Describe(page, page.Column<long>("id").Data)).ToListAsync());
            var hits = collection.SearchWithIteratorAsync<float>(
                "vector", s_query[0], SimilarityMetricType.L2, batchSize: batchSize, parameters: new() { OutputFields = { "owner" } });
            Assert.Equal(all, await hits.SelectMany(page => Describe(page.FieldsData, page.Ids.LongIds!)).ToListAsync());
        }

        var tooSmall = await Assert.ThrowsAsync<MilvusException>(
            () => collection.QueryWithIteratorAsync(batchSize: 2).ToListAsync().AsTask());
        Assert.Contains("raise the batch size", tooSmall.Message, StringComparison.Ordinal);

        async Task<IEnumerable<string>> ReadAsync(string route, object members)
        {
            var answer = await rows.AskAsync($"entities/{route}", members);
            AssertOk(answer);
            return answer.GetProperty("data").EnumerateArray().Select(row => $"{row.GetProperty("id")}:{row.GetProperty("owner")}");
        }

        static IEnumerable<string> Describe(IReadOnlyList<FieldData> columns, IEnumerable<long> keys) =>
            keys.Zip(columns.Column<string>("owner").Data, (key, owner) => $"{key}:{owner}");
    }
}
