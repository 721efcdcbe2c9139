using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using WireLevel = MiniMilvus.Contracts.Wire.Common.ConsistencyLevel;
using WireType = MiniMilvus.Contracts.Wire.Schema.DataType;

namespace MiniMilvus.Client.Tests;

public sealed class DefaultLevelTests
{
    private readonly FakeServer _server = new();

    [Fact]
    public async Task New_collection_is_Strong()
    {
        using var client = _server.Connect();
        _server.Reply("CreateCollection", new Status());

        await client.CreateCollectionAsync("books", [FieldSchema.Create<long>("id", isPrimaryKey: true)]);

        Assert.Equal(WireLevel.Strong, _server.Last<CreateCollectionRequest>().ConsistencyLevel);
    }

    [Theory, InlineData(null, true, 0UL), InlineData(ConsistencyLevel.BoundedStaleness, false, 2UL)]
    public async Task Iterator_of_a_Bounded_collection_names_a_level_only_if_its_caller_does(
        ConsistencyLevel? level, bool useDefault, ulong timestamp)
    {
        using var client = _server.Connect();
        var key = new Contracts.Wire.Schema.FieldSchema { Name = "id", DataType = WireType.Int64, IsPrimaryKey = true };
        _server.Reply("DescribeCollection", new DescribeCollectionResponse
        {
            Status = new Status(),
            ConsistencyLevel = WireLevel.Bounded,
            Schema = new() { Fields = { key } },
        });
        _server.Reply("Query", new QueryResults { Status = new Status() });

        await client.GetCollection("books").QueryWithIteratorAsync(parameters: new() { ConsistencyLevel = level }).ToListAsync();

        var request = _server.Last<QueryRequest>();
        Assert.Equal((useDefault, timestamp), (request.UseDefaultConsistency, request.GuaranteeTimestamp));
    }
}
