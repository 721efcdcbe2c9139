using System.Text.Json;
using MiniMilvus.Contracts;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Proxy.Rest;
using MiniMilvus.Proxy.Rest.Rows;

namespace MiniMilvus.Host.Tests.Keys;

internal static class Duplicates
{
    /// <summary>Stores rows beside those with the same keys, as the inserts of releases before 0.9.0 did.</summary>
    /// <param name="data">The rows, as in a REST request.</param>
    public static async Task AddDuplicatesAsync(
        this MilvusService.MilvusServiceClient server, string name, IEnumerable<object> data, string partition = "")
    {
        var schema = (await server.DescribeCollectionAsync(new() { CollectionName = name })).Schema;
        var (columns, rows) = RowReader.Read(JsonMembers.Of(JsonSerializer.SerializeToUtf8Bytes(new { data })), schema);
        var request = new InsertRequest { CollectionName = name, PartitionName = partition, FieldsData = { columns }, NumRows = rows };
        request.Base = RestoredRows.Mark();
        Assert.Equal("", (await server.InsertAsync(request)).Status.Reason);
    }
}
