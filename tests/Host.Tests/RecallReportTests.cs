using System.Net;
using System.Net.Http.Json;
using System.Text.Json;
using MiniMilvus.Contracts.Internal.Cluster;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Schema;
using MiniMilvus.Engine.ClusterView;
using MiniMilvus.LiveView.Cluster;
using MiniMilvus.Maintenance.Commands;
using MiniMilvus.Maintenance.Doctor;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Host.Tests;

public sealed class RecallReportTests : IDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly TemporaryFolder _folder = new();

    [Fact]
    public async Task Sampled_search_appears_in_the_view_the_metrics_and_doctor()
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        var options = TestHost.In(_folder.Path);
        await using var server = await MiniMilvusServer.StartAsync(options, default);
        await PostAsync("collections/create", """{"collectionName": "books", "dimension": 2}""");
        await PostAsync("entities/insert", """{"collectionName": "books", "data": [{"id": 1, "vector": [1, 2]}]}""");
        await PostAsync("entities/search", """{"collectionName": "books", "data": [[1, 2]], "consistencyLevel": "Strong"}""");

        IReadOnlyList<RecallView>? fields = null;
        while (fields is null)
        {
            await Task.Delay(20, deadline.Token);
            fields = ClusterSnapshot.Parse(await _http.GetByteArrayAsync($"http://{server.HttpAddress}/webui/cluster.json")).Recall;
        }

        var field = Assert.Single(fields);
        Assert.Equal(("books", "vector", 1, 1.0), (field.Collection, field.Field, field.Samples, field.Recall));
        Assert.Contains($$"""minimilvus_querynode_recall{collection_id="{{field.CollectionId}}",field_id="{{field.FieldId}}"} """,
            await _http.GetStringAsync($"http://{server.HttpAddress}/metrics"), StringComparison.Ordinal);
        using var output = new StringWriter();
        options = options with { HttpPort = IPEndPoint.Parse(server.HttpAddress).Port };
        await DoctorVerb.RunAsync(new(options, output), json: false, default);
        Assert.Matches(@"ok +recall of books\.vector +1\.000 ", output.ToString());

        async Task PostAsync(string route, string body)
        {
            using var response = await _http.PostAsJsonAsync($"http://{server.GrpcAddress}/v2/vectordb/{route}", JsonElement.Parse(body));
            Assert.StartsWith("{\"code\":0", await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("IVF_FLAT", 2, "raise nprobe")]
    [InlineData("HNSW", 2, "raise ef in")]
    [InlineData("HNSW_SQ", 2, "raise ef in")]
    [InlineData("HNSW", 1, null)]
    public async Task Nodes_are_weighted_by_their_samples_and_low_recall_gets_advice(string indexType, int samples, string? advice)
    {
        var peers = new Peers
        {
            ["a"] = Report(createdAt: 7, samples, "1"), ["b"] = Report(createdAt: 7, 3 * samples, "0.5"), ["older"] = new(),
            ["other-deployment"] = Report(createdAt: 8, 100, "0"),
        };
        var collection = new CollectionRecord
        {
            Id = new(5), Database = "shop", Name = "books", State = DdlState.Created, Channels = [], Partitions = [],
            Schema = new() { Name = "books", Fields = [new() { Id = new(101), Name = "v", Type = DataType.FloatVector, Dim = 2 }] },
            Indexes = [new() { Id = 9, Name = "v", Field = new(101), IndexType = indexType, Metric = MetricType.L2 }],
            CreatedAt = new(7), UpdatedAt = default,
        };
        var entries = peers.Keys
            .Select((address, id) => (CatalogKeys.Session(id), CatalogCodec.Encode(new NodeSession(id, NodeSession.QueryNode, address))))
            .Append((CatalogKeys.Collection(collection.Id), CatalogCodec.Encode(collection)));
        var catalog = CatalogSnapshot.Of(new([.. entries.Select(e => new MetaEntry(e.Item1, e.Item2, 1, 1, 1, 0))], 1));

        var finding = Assert.Single(await new RecallCheck(new(), peers).RunAsync(catalog, default));
        var snapshot = new SnapshotBuilder(catalog, peers, default).Build("leader", [], new(new ManualTime()));

        Assert.Equal(("recall of shop.books.v", $"0.625 with {indexType}; sampled queries: {4 * samples}"), (finding.What, finding.Found));
        Assert.Equal(advice is null ? HealthLevel.Ok : HealthLevel.Warning, finding.Level);
        Assert.StartsWith(advice ?? "", finding.Advice ?? "", StringComparison.Ordinal);
        Assert.Equal([new RecallView(5, 101, 4 * samples, 0.625)], snapshot.WithoutCollectionNames().Recall);
    }

    public void Dispose()
    {
        _http.Dispose();
        _folder.Delete();
    }

    private static ProcessReport Report(int createdAt, int samples, string recall) =>
        new() { Recall = $$"""[{"Collection":5,"CreatedAt":{{createdAt}},"Field":101,"Samples":{{samples}},"Recall":{{recall}}}]""" };

    private sealed class Peers : Dictionary<string, ProcessReport?>, IClusterPeers
    {
        public Task<ProcessReport> ReportAsync(string address) => Task.FromResult(this[address]!);

        public Task<ClusterSnapshot> DescribeAsync(string address) => throw new NotSupportedException();
    }
}
