using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Schema;
using static MiniMilvus.Proxy.Tests.Wire;

namespace MiniMilvus.Proxy.Tests;

/// <summary>Data requests use the cached catalog, and writes still see changes that were made through another proxy.</summary>
public sealed class CachedCatalogTests
{
    private const string RowWithNote = """{"collectionName": "c", "data": [{"id": 1, "vector": [1, 0], "note": "x"}]}""";

    private static readonly FieldSchema s_note =
        new() { Id = default, Name = "note", Type = DataType.VarChar, MaxLength = 9, IsNullable = true };

    [Fact]
    public async Task Successful_writes_and_reads_read_no_metadata()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c", dynamic: true));
        var reads = world.News.Reads;

        Assert.Equal(0, await RestAsync(world, "entities/insert", RowWithNote));
        Assert.Equal(0, await RestAsync(world, "entities/upsert", RowWithNote));
        Assert.Equal(0, await RestAsync(world, "entities/search", """{"collectionName": "c", "data": [[1, 1]]}"""));
        Assert.Equal(0, await RestAsync(world, "entities/query", """{"collectionName": "c", "filter": "id > 0"}"""));
        Assert.Equal(0, await RestAsync(world, "entities/delete", """{"collectionName": "c", "filter": "id in [1]"}"""));
        Ok((await world.Service.Insert(Rows("c", 2, 1), world.Call())).Status);
        Ok((await world.Service.Search(SearchOf("c", [1, 1], 1), world.Call())).Status);
        Ok((await world.Service.Query(QueryOf("c", "id > 0", "id"), world.Call())).Status);

        Assert.Equal(reads, world.News.Reads);
    }

    [Theory]
    [InlineData("entities/insert", false)]
    [InlineData("entities/insert", true)]
    [InlineData("entities/upsert", false)]
    [InlineData("entities/upsert", true)]
    public async Task Rest_write_stores_its_value_in_a_field_added_through_another_proxy(string route, bool isDynamic)
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c", dynamic: isDynamic));
        var schema = (await ChangeElsewhereAsync(world, new AddField("default", "c", s_note))).Schema;

        Assert.Equal(0, await RestAsync(world, route, RowWithNote));

        var insert = Assert.Single(world.Log.Bodies.OfType<InsertBody>());
        Assert.Equal("'x'", insert.Rows.Find(schema.Find("note")!.Id)!.TextAt(0));
    }

    [Fact]
    public async Task Rest_insert_that_races_with_a_new_field_writes_each_row_once()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c", shards: 2, dynamic: true));
        var changed = await ChangeElsewhereAsync(world, new AddField("default", "c", s_note));
        var check = world.Log.InsertFate;
        world.Log.InsertFate = (shard, insert) => shard == changed.Channels[0] ? null : check(shard, insert);
        var rows = string.Join(',', Enumerable.Range(1, 6).Select(id => $$"""{"id":{{id}},"vector":[1,0]}"""));

        Assert.Equal(0, await RestAsync(world, "entities/insert", $$"""{"collectionName":"c","data":[{{rows}}]}"""));

        var inserts = world.Log.Bodies.OfType<InsertBody>().ToList();
        Assert.Equal([1, 2], inserts.Select(i => i.SchemaVersion));
        Assert.Equal(6, inserts.Sum(i => i.Rows.Count));
    }

    [Fact]
    public async Task Insert_finds_a_partition_created_through_another_proxy()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c"));
        var changed = await ChangeElsewhereAsync(world, new CreatePartition("default", "c", "p"));
        var request = Rows("c", 1, 1);
        request.PartitionName = "p";

        Ok((await world.Service.Insert(request, world.Call())).Status);

        Assert.Equal(changed.FindPartition("p")!.Id, Assert.Single(world.Log.Bodies.OfType<InsertBody>()).Partition);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Insert_finds_a_collection_recreated_through_another_proxy(bool isRest)
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c", dynamic: true));
        var create = world.Coordinator.Commands.OfType<CreateCollection>().Single();
        var changed = await ChangeElsewhereAsync(world, new DropCollection("default", "c"), create);

        Assert.Equal(0, isRest
            ? await RestAsync(world, "entities/insert", RowWithNote)
            : (await world.Service.Insert(Rows("c", 1, 1), world.Call())).Status.Code);

        Assert.Equal(changed.Id, Assert.Single(world.Log.Bodies.OfType<InsertBody>()).Collection);
    }

    [Fact]
    public async Task Partly_applied_insert_is_not_retried_after_a_catalog_change()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c", shards: 2));
        var changed = await ChangeElsewhereAsync(world, new CreatePartition("default", "c", "p"));
        world.Log.Fate = shard => shard == changed.Channels[0] ? MiniMilvusException.Invalid("rejected") : null;

        Assert.Contains("partly applied", (await world.Service.Insert(Rows("c", 1, 6), world.Call())).Status.Reason);

        Assert.Single(world.Log.Appends);
    }

    [Fact]
    public async Task Rejection_without_a_reason_is_retried_after_a_catalog_change()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c"));
        await ChangeElsewhereAsync(world, new CreatePartition("default", "c", "p"));
        var attempts = 0;
        world.Log.Fate = _ => ++attempts == 1 ? MiniMilvusException.NotFound(ErrorReason.Unspecified, "rejected") : null;

        Ok((await world.Service.Insert(Rows("c", 1, 6), world.Call())).Status);

        Assert.Single(world.Log.Appends);
    }

    /// <summary>Changes the catalog without the proxy hearing of it. The log then checks inserts as a channel's owner does (S11).</summary>
    private static async Task<CollectionRecord> ChangeElsewhereAsync(Harness world, params DdlCommand[] commands)
    {
        world.News.Delay();
        foreach (var command in commands)
        {
            await world.Coordinator.ExecuteAsync(command, default);
        }

        var current = await world.Coordinator.FindAsync("default", "c");
        world.Log.InsertFate = Check;
        return current;

        MiniMilvusException? Check(VChannel shard, InsertBody insert) =>
            insert.Collection != current.Id ? MiniMilvusException.NotFound(ErrorReason.ChannelNotFound, $"{shard} was dropped")
            : insert.SchemaVersion != current.Schema.Version ? MiniMilvusException.Conflict(ErrorReason.SchemaMismatch, "old schema")
            : null;
    }

    private static async Task<int> RestAsync(Harness world, string route, string json) =>
        RestApiTests.Code(await RestApiTests.AskAsync(world, route, json)).Code;
}
