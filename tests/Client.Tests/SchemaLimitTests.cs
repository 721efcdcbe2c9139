using MiniMilvus.Host;

namespace MiniMilvus.Client.Tests;

/// <summary>The proxy and the coordinator both check a collection's limits, and one setting raises each for both.</summary>
public sealed class SchemaLimitTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Delete();

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Limits_of_the_proxy_section_also_apply_to_the_coordinator()
    {
        var options = TestHost.In(_folder.Path);
        options = options with { Proxy = options.Proxy with { ShardsMax = 17, FieldsMax = 70, DimMax = 40_000 } };
        await using var server = await MiniMilvusServer.StartAsync(options, default);
        using var client = new MilvusClient(new Uri($"http://{server.GrpcAddress}"));
        var schema = new CollectionSchema
        {
            Fields =
            [
                FieldSchema.Create<long>("id", isPrimaryKey: true),
                FieldSchema.CreateFloatVector("vector", 40_000),
                .. Enumerable.Range(0, 68).Select(i => FieldSchema.Create<long>($"field{i}")),
            ],
        };

        await client.CreateCollectionAsync("wide", schema, shardsNum: 17);

        Assert.True(await client.HasCollectionAsync("wide"));
    }
}
