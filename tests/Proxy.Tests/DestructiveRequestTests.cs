using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Proxy.Compatibility;
using MiniMilvus.Proxy.Grpc;
using static MiniMilvus.Proxy.Tests.Wire;

namespace MiniMilvus.Proxy.Tests;

/// <summary>A change is rejected if a part of it would be ignored. The bodies use ' for ".</summary>
public sealed class DestructiveRequestTests
{
    private const string Filter = "'filter': 'id > 0'", Row = "'data': [{'id': 1, 'vector': [1, 2]}]";

    [Theory]
    [InlineData("entities/delete", Filter + ", 'id': [7]", "'id'")]
    [InlineData("entities/delete", Filter + ", 'id': ''", "'id'")]
    [InlineData("entities/delete", Filter + ", 'ids': []", "'ids'")]
    [InlineData("entities/delete", Filter + ", 'limit': 0", "'limit'")]
    [InlineData("entities/delete", Filter + ", 'partitionNames': ['p']", "'partitionNames'")]
    [InlineData("entities/delete", "'id': 1, 'expr': 'id < 0'", "'expr'")]
    [InlineData("entities/delete", "'Filter': 'id == 7', " + Filter, "'filter'")]
    [InlineData("entities/delete", Filter + ", 'partitionName': 'p', 'partitionName': null", "'partitionName'")]
    [InlineData("entities/delete", "'filter': 'id > {a}', 'exprParams': {'a': 9, 'a': 0}", "'exprParams.a'")]
    [InlineData("entities/delete", "'filter': 'id > {limit}', 'exprParams': {'limit': 0}, 'limit': 0", "'limit'")]
    [InlineData("entities/delete?db_name=other", Filter, "'db_name'")]
    [InlineData("entities/delete?collection_name=other", Filter, "'collection_name'")]
    [InlineData("entities/delete?partitionName=p", Filter, "'partitionName'")]
    [InlineData("entities/delete?dbName=other", Filter, "'dbName'")]
    [InlineData("entities/delete", Filter + ", 'dbName': 'default'", "DB-Name", "DB-Name")]
    [InlineData("entities/delete", Filter, "dbname", "dbname")]
    [InlineData("entities/delete", "'id': 1, 'limit': 0", "'limit'", "Idempotency-Key")]
    [InlineData("entities/upsert", Row + ", 'partial': true", "'partial'")]
    [InlineData("entities/upsert", Row + ", 'fieldOps': [{'fieldName': 'vector', 'path': '[0]'}]", "'fieldOps[0].path'")]
    [InlineData("collections/truncate", "'partitionName': 'p'", "'partitionName'")]
    [InlineData("collections/release", "'partitionNames': ['p']", "'partitionNames'")]
    [InlineData("collections/drop", "'database': 'other'", "'database'")]
    [InlineData("collections/drop", "'dbName': 'default', 'db_name': 'other'", "'db_name'")]
    [InlineData("collections/drop_properties", "'propertyKeys': ['a'], 'fieldName': 'id'", "'fieldName'")]
    [InlineData("collections/alter_properties", "'properties': {'collection.ttl.seconds': 1}, " + Filter, "'filter'")]
    [InlineData("partitions/drop", "'partitionName': 'p', 'dryRun': true", "'dryRun'")]
    [InlineData("users/drop", "'userName': 'ann', 'roleName': 'r'", "'roleName'")]
    [InlineData("roles/revoke_privilege_v2", "'roleName': 'r', 'privilege': 'Query', 'objectName': 'd'", "'objectName'")]
    [InlineData("entities/insert", Row + ", 'partitionNames': ['p']", "did you mean partitionName?")]
    [InlineData("entities/insert", Row + ", 'ttlSeconds': 5", "'ttlSeconds'", "Idempotency-Key")]
    [InlineData("collections/alter_properties", "'properties': {'a': 1}, 'consistencyLevel': 'Bounded'", "'consistencyLevel'")]
    [InlineData("collections/alter_properties", "'properties': {'ttlSeconds': 1}", "did you mean properties.collection.ttl.seconds?")]
    [InlineData("indexes/create", "'indexParams': [{'fieldName': 'id'}, {'fieldName': 'k', 'type': 'TRIE'}]", "'indexParams[1].type'")]
    [InlineData("indexes/create", "'indexParams': [{'fieldName': 'id'}, {'fieldName': 'k', 'indexType': 'HNSW'}]", "HNSW")]
    [InlineData("/v1/vector/delete", Filter + ", 'id': 7", "'id'")]
    [InlineData("/v1/vector/collections/drop", Filter, "'filter'")]
    public async Task Ignored_part_is_rejected_and_nothing_changes(string route, string members, string named, string? header = null)
    {
        await using var world = await StartAsync();
        var before = (world.Log.Appends.Count, world.Catalog.Current.Revision);
        var (code, message) = await PostAsync(world, route, members, header);
        Assert.Equal(1100, code);
        Assert.Contains(named, message);
        Assert.Equal(before, (world.Log.Appends.Count, world.Catalog.Current.Revision));
    }

    [Theory]
    [InlineData("entities/delete", Filter + ", 'id': null, 'partitionName': '', 'consistencyLevel': 'Strong', 'timeout': 5")]
    [InlineData("entities/delete", "'id': [1], 'filter': '', 'exprParams': {}")]
    [InlineData("entities/delete?dbName=default&collectionName=c&timeout=5", Filter + ", " + Filter)]
    [InlineData("entities/query", Filter + ", 'dbName': 'default'", "DB-Name")]
    [InlineData("collections/drop", "'dimension': 2, 'metricType': 'L2'")]
    [InlineData("collections/release", "'partitionName': '', 'partitionNames': null")]
    [InlineData("privilege_groups/drop", "'privilegeGroupName': 'g', 'dbName': 'default'")]
    [InlineData("databases/drop", "'dbName': 'absent'", "DB-Name")]
    public async Task Part_that_cannot_narrow_a_request_is_accepted(string route, string members, string? header = null)
    {
        await using var world = await StartAsync();
        Assert.Equal((0, ""), await PostAsync(world, route, members, header));
    }

    [Fact]
    public async Task Id_that_does_not_match_the_name_is_rejected()
    {
        await using var world = await StartAsync();
        var id = world.Catalog.Current.FindCollection("default", "c")!.Id.Value;
        var collection = new AlterCollectionRequest { CollectionName = "c", CollectionID = id + 1, DeleteKeys = { "a" } };
        Refused(await world.Service.AlterCollection(collection, world.Call()), 1100, ErrorCode.IllegalArgument, "collectionID");
        collection.CollectionID = id;
        Ok(await world.Service.AlterCollection(collection, world.Call()));
        var database = new AlterDatabaseRequest { DbId = "77", DeleteKeys = { "a" } };
        Refused(await world.Service.AlterDatabase(database, world.Call()), 1100, ErrorCode.IllegalArgument, "db_id");
    }

    /// <summary>No function can be dropped.</summary>
    [Fact]
    public void Every_rpc_that_removes_something_is_listed() => Assert.Equal(["DropCollectionFunction"],
        from rpc in MilvusService.Descriptor.Methods
        where Regex.IsMatch(rpc.Name, "^(Drop|Delete|Remove|Truncate|Release|Restore|Operate|Upsert|Unpin)")
            || rpc.InputType.FindFieldByName("delete_keys") is not null
        where !CompatibilityTable.UnimplementedRpcs.Contains(rpc.Name) && !DestructiveRequests.Contains(rpc.InputType.ClrType)
        select rpc.Name);

    private static async Task<Harness> StartAsync()
    {
        var world = new Harness();
        Assert.Equal((0, ""), await PostAsync(world, "collections/create", "'dimension': 2"));
        Assert.Equal((0, ""), await PostAsync(world, "entities/insert", Row));
        return world;
    }

    private static async Task<(int Code, string Message)> PostAsync(Harness world, string route, string members, string? header = null)
    {
        var url = new Uri(new Uri("http://localhost/v2/vectordb/"), route);
        var http = await RestApiTests.AskAsync(world, "", $"{{'collectionName': 'c', {members}}}".Replace('\'', '"'), edit: request =>
        {
            (request.Path, request.QueryString) = (url.AbsolutePath, new QueryString(url.Query));
            request.Headers[header ?? "X-Trace"] = "other";
        });
        var answer = JsonElement.Parse(((MemoryStream)http.Response.Body).ToArray());
        return (answer.GetProperty("code").GetInt32(), answer.TryGetProperty("message", out var message) ? message.GetString()! : "");
    }
}
