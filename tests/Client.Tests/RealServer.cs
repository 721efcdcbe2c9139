using MiniMilvus.Host;
using MiniMilvus.StreamingNode;

namespace MiniMilvus.Client.Tests;

/// <summary>A server in this process, shared by all tests that need one.</summary>
public sealed class RealServer : IAsyncLifetime
{
    private readonly TemporaryFolder _folder = new();
    private MiniMilvusServer _server = null!;
    private int _collections;

    public StreamingNodeOptions StreamingNode { get; init; } = new();

    public Uri Endpoint => new($"http://{_server.GrpcAddress}");

    public string ImportFolder => Path.Combine(_folder.Path, "import");

    public MilvusClient Client { get; private set; } = null!;

    public async ValueTask InitializeAsync()
    {
        var options = TestHost.In(_folder.Path);
        _server = await MiniMilvusServer.StartAsync(options with { StreamingNode = StreamingNode }, default);
        Client = new MilvusClient(Endpoint);
    }

    public async ValueTask DisposeAsync()
    {
        Client.Dispose();
        await _server.DisposeAsync();
        _folder.Delete();
    }

    /// <summary>Creates and loads a collection. It gets an Int64 key "id" and a 2-dimensional "vector" unless it has such fields.</summary>
    public async Task<MilvusCollection> CreateAsync(params FieldSchema[] fields)
    {
        FieldSchema[] defaults = [FieldSchema.Create<long>("id", isPrimaryKey: true), FieldSchema.CreateFloatVector("vector", 2)];
        var collection = await Client.CreateCollectionAsync(
            $"c{Interlocked.Increment(ref _collections)}", [.. fields.UnionBy(defaults, f => f.Name)], shardsNum: 2);
        await collection.CreateIndexAsync("vector", IndexType.AutoIndex, SimilarityMetricType.L2);
        await collection.LoadAsync();
        await collection.WaitForCollectionLoadAsync(TimeSpan.FromMilliseconds(5), TimeSpan.FromMinutes(2));
        return collection;
    }

    /// <summary>The columns "id" and "vector". Each row's vector is (id, 0).</summary>
    public static FieldData[] Rows(params long[] ids) =>
        [FieldData.Create("id", ids), FieldData.CreateFloatVector("vector", ids.SelectMany(id => new float[] { id, 0 }).ToArray(), 2)];
}

[CollectionDefinition(nameof(RealServer))]
public sealed class RealServerCollection : ICollectionFixture<RealServer>;
