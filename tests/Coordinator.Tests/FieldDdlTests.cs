using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Schema;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Coordinator.Tests;

public sealed class FieldDdlTests
{
    private static readonly FieldSchema s_note = new() { Id = default, Name = "note", Type = DataType.Int64, IsNullable = true };

    [Fact]
    public async Task A_new_field_is_in_the_log_of_every_shard_before_rows_may_have_it()
    {
        using var world = new World();
        var role = await world.StartAsync();
        await role.ExecuteAsync(World.Collection("books", shards: 2), default);
        world.Log.Appended.Clear();
        CollectionSchema? seen = null;
        world.Log.Hold = async _ => seen ??= (await FindAsync(world)).Schema;
        await role.ExecuteAsync(new AddField("default", "books", s_note), default);

        var record = await FindAsync(world);
        Assert.Equal(1, seen!.Version);
        Assert.Equal((2, null, 102L), (record.Schema.Version, record.NextSchema, record.Schema.Find("note")!.Id.Value));
        Assert.Equal([0, 0, 2], record.Schema.Fields.Select(f => f.Since));
        Assert.Equal(record.Channels, world.Log.Appended.Select(a => a.Channel));
        Assert.All(world.Log.Appended, a => Assert.Equal(2, Assert.IsType<SchemaChangeBody>(a.Body).Schema.Version));
        var again = await Assert.ThrowsAsync<MiniMilvusException>(
            async () => await role.ExecuteAsync(new AddField("default", "books", s_note), default));
        Assert.Equal(ErrorKind.Invalid, again.Kind);
    }

    [Fact]
    public async Task A_new_field_that_did_not_reach_its_shards_is_finished_by_the_next_start()
    {
        using var world = new World();
        var role = await world.StartAsync();
        await role.ExecuteAsync(World.Collection("books"), default);
        world.Log.IsDown = true;
        await Assert.ThrowsAsync<MiniMilvusException>(
            async () => await role.ExecuteAsync(new AddField("default", "books", s_note), default));
        Assert.Null((await FindAsync(world)).Schema.Find("note"));
        world.Log.IsDown = false;

        var running = (await world.StartAsync()).RunAsync(world.Stop);
        while ((await FindAsync(world)).Schema.Find("note") is null)
        {
            Assert.False(running.IsFaulted, running.Exception?.ToString());
            await Task.Yield();
        }
    }

    [Fact]
    public async Task Fields_that_are_added_at_once_are_all_there()
    {
        using var world = new World();
        var role = await world.StartAsync();
        await role.ExecuteAsync(World.Collection("books"), default);
        var (begun, opened) = (new TaskCompletionSource(), new TaskCompletionSource());
        world.Log.Hold = _ =>
        {
            begun.TrySetResult();
            return opened.Task;
        };
        var first = role.ExecuteAsync(new AddField("default", "books", s_note), default).AsTask();
        await begun.Task;
        var second = role.ExecuteAsync(new AddField("default", "books", s_note with { Name = "more" }), default).AsTask();
        opened.SetResult();
        await Task.WhenAll(first, second);
        Assert.Equal((3, null), ((await FindAsync(world)).Schema.Version, (await FindAsync(world)).NextSchema));
        Assert.Equal(["id", "vector", "note", "more"], (await FindAsync(world)).Schema.Fields.Select(f => f.Name));
    }

    [Fact]
    public async Task Field_reaches_the_shards_if_it_begins_while_a_duplicate_request_finishes()
    {
        using var world = new World();
        var role = await world.StartAsync();
        await role.ExecuteAsync(World.Collection("books"), default);
        var key = CatalogKeys.Collection((await FindAsync(world)).Id);
        var opened = new TaskCompletionSource();
        world.Log.Hold = _ => opened.Task;
        Task[] duplicates = [AddAsync("note"), AddAsync("note")];

        // The next field begins just after the second request has read that the first one committed.
        Task? next = null;
        world.Meta.AfterGet = async entry =>
        {
            if (entry?.Key == key && CatalogCodec.Collection(entry).Schema.Version == 2)
            {
                world.Meta.AfterGet = _ => Task.CompletedTask;
                next = AddAsync("more");
                Assert.Equal(3, (await FindAsync(world)).NextSchema?.Version);
            }
        };
        opened.SetResult();
        await Task.WhenAll(duplicates);
        await Assert.IsAssignableFrom<Task>(next);

        Assert.Equal(3, (await FindAsync(world)).Schema.Version);
        Assert.Equal([2, 3], world.Log.Appended.Select(a => a.Body).OfType<SchemaChangeBody>().Select(change => change.Schema.Version));

        Task AddAsync(string name) => role.ExecuteAsync(new AddField("default", "books", s_note with { Name = name }), default).AsTask();
    }

    [Fact]
    public async Task A_field_is_not_taken_for_another_of_its_name_that_is_being_added()
    {
        using var world = new World();
        var role = await world.StartAsync();
        await role.ExecuteAsync(World.Collection("books"), default);
        world.Log.IsDown = true;
        await Assert.ThrowsAsync<MiniMilvusException>(
            async () => await role.ExecuteAsync(new AddField("default", "books", s_note), default));
        world.Log.IsDown = false;
        var refused = await Assert.ThrowsAsync<MiniMilvusException>(
            async () => await role.ExecuteAsync(new AddField("default", "books", s_note with { Type = DataType.Double }), default));
        Assert.Equal((ErrorKind.Invalid, ErrorReason.IllegalSchema), (refused.Kind, refused.Reason));
        Assert.Equal(DataType.Int64, (await FindAsync(world)).Schema.Find("note")!.Type);
    }

    [Fact]
    public async Task Altering_a_field_changes_neither_its_id_nor_its_type()
    {
        using var world = new World();
        var role = await world.StartAsync();
        await role.ExecuteAsync(World.Collection("books"), default);
        // Of a collection that had the name before.
        var old = new FieldSchema { Id = new FieldId(105), Name = "id", Type = DataType.VarChar, MaxLength = 9, Description = "new" };
        await role.ExecuteAsync(new AlterField("default", "books", old), default);
        var field = (await FindAsync(world)).Schema.Fields[0];
        Assert.Equal((100, DataType.Int64, true, "new"), (field.Id.Value, field.Type, field.IsPrimaryKey, field.Description));
    }

    [Fact]
    public async Task Stale_alteration_does_not_lower_max_length()
    {
        using var world = new World();
        var role = await world.StartAsync();
        var note = s_note with { Type = DataType.VarChar, MaxLength = 100 };
        await role.ExecuteAsync(World.Collection("books"), default);
        await role.ExecuteAsync(new AddField("default", "books", note), default);
        await role.ExecuteAsync(new AlterField("default", "books", note with { MaxLength = 1000 }), default);
        var error = await Assert.ThrowsAsync<MiniMilvusException>(
            async () => await role.ExecuteAsync(new AlterField("default", "books", note with { Description = "new" }), default));
        Assert.True(error.IsRetriable);
        Assert.Equal(1000, (await FindAsync(world)).Schema.Find("note")!.MaxLength);
    }

    private static async Task<CollectionRecord> FindAsync(World world) =>
        CatalogSnapshot.Of(await world.Meta.RangeAsync("", default)).FindCollection("default", "books")!;
}
