using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.QueryNode.Tests;

public sealed class SchemaVersionTests
{
    [Fact]
    public async Task Read_that_names_a_newer_field_than_the_node_has_heard_of_finds_it()
    {
        await using var world = await World.ReadyAsync();
        world.Insert(10, [1, 2]);
        world.Tick(20);
        var note = new FieldSchema { Id = new FieldId(104), Name = "note", Type = DataType.Int64, IsNullable = true };
        var schema = World.Schema with { Version = 2, Fields = World.Schema.Fields.Add(note) };
        await world.PutUnseenAsync(world.Record with { Schema = schema });
        var found = await world.RetrieveAsync(15, "note is null", r => r with { SchemaVersion = 2, OutputFields = [World.Id, note.Id] });
        Assert.Equal([1, 2], World.Keys(found.Columns[0]));
        Assert.True(found.Columns[1].IsNull(0) && found.Columns[1].IsNull(1));
    }

    [Fact]
    public async Task Rows_that_are_older_than_a_field_have_its_default_value()
    {
        await using var world = await World.ReadyAsync();
        world.Insert(10, [1, 2]);
        world.Tick(20);
        for (var i = 0; i < 3; i++)
        {
            Assert.Empty(await world.KeysAsync(15, "stars > 2")); // Cached as a filter on a dynamic key.
        }

        var stars = new FieldSchema
        {
            Id = new FieldId(104), Name = "stars", Type = DataType.Int64, IsNullable = true, DefaultValueJson = "3",
        };
        await world.PutUnseenAsync(
            world.Record with { Schema = World.Schema with { Version = 2, Fields = World.Schema.Fields.Add(stars) } });
        var found = await world.RetrieveAsync(15, "stars > 2", r => r with { SchemaVersion = 2, OutputFields = [World.Id, stars.Id] });
        Assert.Equal([1, 2], World.Keys(found.Columns[0]));
        Assert.Equal([3, 3], World.Keys(found.Columns[1]));
    }

    /// <summary>They take no room until they are sent.</summary>
    [Fact]
    public async Task Answer_whose_default_values_fit_no_message_is_refused_before_it_is_built()
    {
        await using var world = await World.ReadyAsync();
        world.Insert(10, [.. Enumerable.Range(0, 512).Select(k => (long)k)]);
        world.Tick(20);
        var note = new FieldSchema
        {
            Id = new FieldId(104), Name = "note", Type = DataType.VarChar, IsNullable = true,
            DefaultValueJson = $"\"{new string('x', 1 << 20)}\"",
        };
        await world.PutUnseenAsync(
            world.Record with { Schema = World.Schema with { Version = 2, Fields = World.Schema.Fields.Add(note) } });
        Assert.Equal(500, (await NotesAsync(500)).Count);
        var refused = await Assert.ThrowsAsync<MiniMilvusException>(() => NotesAsync(512));
        Assert.Equal(ErrorReason.MessageTooLarge, refused.Reason);

        Task<IReadOnlyList<long>> NotesAsync(int rows) => world.KeysAsync(
            15, change: r => r with { SchemaVersion = 2, OutputFields = [World.Id, note.Id], Limit = rows });
    }
}
