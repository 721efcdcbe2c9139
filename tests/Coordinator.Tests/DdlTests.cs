using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Schema;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Coordinator.Tests;

public sealed class DdlTests
{
    [Fact]
    public async Task Shards_of_new_collections_lie_on_the_logs_that_have_the_fewest()
    {
        using var world = new World { Options = new() { PChannels = 3 } };
        var role = await world.StartAsync();
        for (var i = 0; i < 6; i++)
        {
            await role.AllocateIdsAsync(1, default); // a collection takes three ids then, as with an index
            await role.ExecuteAsync(World.Collection($"c{i}"), default);
        }

        Assert.Equal([2, 2, 2], await ShardsAsync());
        foreach (var collection in (await SnapshotAsync()).Collections.Values.Where(c => c.Channels[0].PChannel == role.PChannels[1]))
        {
            await role.ExecuteAsync(new DropCollection("default", collection.Name), default);
        }

        Assert.Equal([2, 0, 2], await ShardsAsync());
        role = await world.StartAsync();
        await role.ExecuteAsync(World.Collection("two", shards: 2), default);
        await role.ExecuteAsync(World.Collection("three", shards: 3), default);
        Assert.Equal([2, 3, 4], (await ShardsAsync()).Order());
        Assert.Equal(2, (await ShardsAsync())[1]);

        async Task<CatalogSnapshot> SnapshotAsync() => CatalogSnapshot.Of(await world.Meta.RangeAsync("", default));

        async Task<List<int>> ShardsAsync()
        {
            var channels = (await SnapshotAsync()).Collections.Values.SelectMany(c => c.Channels).ToList();
            return [.. role.PChannels.Select(p => channels.Count(c => c.PChannel == p))];
        }
    }

    private static async Task UntilAsync(Task running, Func<Task<bool>> holds)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        while (!await holds())
        {
            Assert.False(running.IsFaulted, running.Exception?.ToString());
            await Task.Delay(10, limit.Token);
        }
    }

    [Fact]
    public async Task An_array_of_structs_has_an_id_before_those_of_its_parts()
    {
        using var world = new World();
        var role = await world.StartAsync();
        var create = World.Collection("books");
        var parts = new[] { "a", "b" }.SelectMany(array => new[] { "x", "y" }.Select(part => new FieldSchema
        {
            Id = default,
            Name = $"{array}[{part}]",
            Type = DataType.Json,
            DeclaredType = DataType.Array,
            ElementType = DataType.Int64,
            MaxCapacity = 4,
            Struct = new StructArray(default, array, "", ImmutableSortedDictionary<string, string>.Empty),
        }));
        await role.ExecuteAsync(create with { Schema = create.Schema with { Fields = create.Schema.Fields.AddRange(parts) } }, default);
        var fields = (await world.FindAsync("books"))!.Schema.Fields;
        var first = fields.First(f => f.Struct is not null).Struct!.Id.Value;
        Assert.Equal(first - 1, fields.Last(f => f.Struct is null).Id.Value);
        Assert.Equal(
            [(first, first + 1), (first, first + 2), (first + 3, first + 4), (first + 3, first + 5)],
            fields.Where(f => f.Struct is not null).Select(f => (f.Struct!.Id.Value, f.Id.Value)));
    }

    [Fact]
    public async Task Create_reaches_every_shard_before_it_is_visible()
    {
        using var world = new World();
        var role = await world.StartAsync();
        await role.ExecuteAsync(World.Collection("books", shards: 3), default);
        var record = await world.FindAsync("books");
        Assert.Equal(DdlState.Created, record!.State);
        Assert.Equal(record.Channels, world.Log.Appended.Select(a => a.Channel));
        Assert.All(world.Log.Appended, a => Assert.Equal(record.Id, Assert.IsType<CreateCollectionBody>(a.Body).Collection));
        Assert.Equal([100L, 101L], record.Schema.Fields.Select(f => f.Id.Value));
    }

    [Fact]
    public async Task A_collection_moves_to_another_database_unless_it_has_aliases()
    {
        using var world = new World();
        var role = await world.StartAsync();
        await role.ExecuteAsync(World.Collection("books"), default);
        await role.ExecuteAsync(new CreateDatabase("archive", ImmutableSortedDictionary<string, string>.Empty), default);
        await role.ExecuteAsync(new CreateAlias("default", "books", "live"), default);
        var move = new RenameCollection("default", "books", "books") { NewDatabase = "archive" };
        var refused = await Assert.ThrowsAsync<MiniMilvusException>(async () => await role.ExecuteAsync(move, default));
        Assert.Equal(ErrorKind.Invalid, refused.Kind);
        await role.ExecuteAsync(new DropAlias("default", "live"), default);
        await role.ExecuteAsync(move, default);

        var catalog = CatalogSnapshot.Of(await world.Meta.RangeAsync("", default));
        Assert.Null(catalog.FindCollection("default", "books"));
        Assert.Equal("archive", catalog.FindCollection("archive", "books")!.Database);
    }

    [Fact]
    public async Task A_create_that_did_not_reach_its_shards_is_finished_by_the_next_start()
    {
        using var world = new World();
        var role = await world.StartAsync();
        world.Log.IsDown = true;
        await Assert.ThrowsAsync<MiniMilvusException>(async () => await role.ExecuteAsync(World.Collection("books"), default));
        Assert.Equal(DdlState.Creating, (await world.FindAsync("books"))?.State ?? DdlState.Creating);
        world.Log.IsDown = false;

        var next = await world.StartAsync();
        var running = next.RunAsync(world.Stop);
        while ((await world.FindAsync("books"))?.State != DdlState.Created)
        {
            Assert.False(running.IsFaulted, running.Exception?.ToString());
            await Task.Yield();
        }

        Assert.Single(world.Log.Appended);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task A_drop_that_was_interrupted_is_finished_without_a_restart()
    {
        using var world = new World();
        var role = await world.StartAsync();
        var running = role.RunAsync(world.Stop);
        await role.ExecuteAsync(World.Collection("books"), default);
        var key = CatalogKeys.Collection((await world.FindAsync("books"))!.Id);
        world.Log.IsDown = true;
        await Assert.ThrowsAsync<MiniMilvusException>(async () => await role.ExecuteAsync(new DropCollection("default", "books"), default));
        Assert.NotNull(await world.Meta.GetAsync(key, default));
        world.Log.IsDown = false;
        await UntilAsync(running, async () => await world.Meta.GetAsync(key, default) is null);
        Assert.IsType<DropCollectionBody>(world.Log.Appended[^1].Body);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task A_pchannel_that_does_not_open_holds_up_its_own_collections_alone()
    {
        using var world = new World();
        var role = await world.StartAsync();
        var running = role.RunAsync(world.Stop);
        await role.ExecuteAsync(World.Collection("old"), default);
        var key = CatalogKeys.Collection((await world.FindAsync("old"))!.Id);
        var opened = new TaskCompletionSource();
        world.Log.Hold = body => body is CreateCollectionBody { Schema.Name: "stuck" } ? opened.Task : Task.CompletedTask;
        var stuck = role.ExecuteAsync(World.Collection("stuck"), default).AsTask();
        world.Log.IsDown = true;
        await Assert.ThrowsAsync<MiniMilvusException>(async () => await role.ExecuteAsync(new DropCollection("default", "old"), default));
        world.Log.IsDown = false;
        await role.ExecuteAsync(World.Collection("books"), default).AsTask().WaitAsync(TimeSpan.FromSeconds(30));
        await role.ExecuteAsync(new CreatePartition("default", "books", "p"), default).AsTask().WaitAsync(TimeSpan.FromSeconds(30));
        await UntilAsync(running, async () => await world.Meta.GetAsync(key, default) is null);
        Assert.False(stuck.IsCompleted);

        // A drop of what is being created comes behind it in the log.
        var drop = role.ExecuteAsync(new DropCollection("default", "stuck"), default).AsTask();
        await UntilAsync(running, async () => await world.FindAsync("stuck") is null);
        opened.SetResult();
        await drop;
        var id = world.Log.Appended.Select(a => a.Body).OfType<CreateCollectionBody>().Single(b => b.Schema.Name == "stuck").Collection;
        Assert.IsType<DropCollectionBody>(world.Log.Appended.Last(a => a.Channel.Collection == id).Body);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task A_drop_does_not_wait_for_thousands_of_files()
    {
        using var world = new World { Options = new CoordinatorOptions { DropPatience = TimeSpan.FromMilliseconds(10) } };
        var role = await world.StartAsync();
        var running = role.RunAsync(world.Stop);
        await role.ExecuteAsync(World.Collection("books"), default);
        var key = CatalogKeys.Collection((await world.FindAsync("books"))!.Id);
        var deleted = new TaskCompletionSource();
        world.Log.Hold = _ => deleted.Task; // as good as files that take long to delete
        await role.ExecuteAsync(new DropCollection("default", "books"), default);
        Assert.Null(await world.FindAsync("books"));
        Assert.NotNull(await world.Meta.GetAsync(key, default));
        deleted.SetResult();
        await UntilAsync(running, async () => await world.Meta.GetAsync(key, default) is null);
    }

    [Fact]
    public async Task A_coordinator_starts_however_many_readers_there_were()
    {
        using var world = new World();
        foreach (var i in Enumerable.Range(0, 300))
        {
            var key = CatalogKeys.Reader(new PChannel($"p_{i}"), 7);
            await world.Meta.TransactAsync([], [new Storage.Meta.MetaOperation.Put(key, default)], default);
        }

        await world.StartAsync();
        Assert.Empty((await world.Meta.RangeAsync(CatalogKeys.ReaderPrefix, default)).Entries);
    }

    [Fact]
    public async Task Dropping_a_partition_drops_every_one_of_that_name()
    {
        using var world = new World();
        var role = await world.StartAsync();
        await role.ExecuteAsync(World.Collection("books"), default);
        await role.ExecuteAsync(new CreatePartition("default", "books", "p"), default);
        world.Log.IsDown = true;
        await Assert.ThrowsAsync<MiniMilvusException>(
            async () => await role.ExecuteAsync(new DropPartition("default", "books", "p"), default));
        world.Log.IsDown = false;
        await role.ExecuteAsync(new CreatePartition("default", "books", "p"), default);
        await role.ExecuteAsync(new DropPartition("default", "books", "p"), default);
        Assert.Equal([CollectionRecord.DefaultPartition], (await world.FindAsync("books"))!.Partitions.Select(p => p.Name));
    }

    [Fact]
    public async Task A_truncation_is_done_in_one_step_and_finished_after_an_interruption()
    {
        using var world = new World();
        var role = await world.StartAsync();
        await role.ExecuteAsync(World.Collection("books", shards: 2), default);
        await role.ExecuteAsync(new CreatePartition("default", "books", "p"), default);
        var before = (await world.FindAsync("books"))!;
        world.Log.IsDown = true;
        await Assert.ThrowsAsync<MiniMilvusException>(
            async () => await role.ExecuteAsync(new TruncateCollection("default", "books"), default));
        // Whoever reads now sees no row: all partitions are new.
        var half = (await world.FindAsync("books"))!;
        Assert.Equal(["_default", "p"], half.Partitions.Where(p => p.State == DdlState.Created).Select(p => p.Name));
        Assert.Equal(before.Partitions.Select(p => p.Id), half.Partitions.Where(p => p.State == DdlState.Dropping).Select(p => p.Id));
        Assert.Equal(half.Partitions.Length, half.Partitions.DistinctBy(p => p.Id).Count());
        Assert.Equal(before.UpdatedAt, half.UpdatedAt); // Clients go on with the schema that they know.

        world.Log.IsDown = false;
        var running = (await world.StartAsync()).RunAsync(world.Stop);
        await UntilAsync(running, async () => (await world.FindAsync("books"))!.Partitions.Length == 2);
        Assert.Equal(
            before.Channels.SelectMany(c => before.Partitions.Select(p => (c, p.Id))),
            world.Log.Appended.Where(a => a.Body is DropPartitionBody).Select(a => (a.Channel, ((DropPartitionBody)a.Body).Partition)));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Channels_of_a_node_that_left_during_an_outage_of_the_metadata_are_assigned_anew()
    {
        using var world = new World();
        var role = await world.StartAsync();
        var running = role.RunAsync(world.Stop);
        using var session = new CancellationTokenSource();
        await role.RegisterAsync("streamingnode", "a", session.Token);
        var next = await role.RegisterAsync("streamingnode", "b", world.Stop);
        world.Meta.LoseNextReply = true;
        session.Cancel();
        await UntilAsync(running, async () =>
        {
            var snapshot = CatalogSnapshot.Of(await world.Meta.RangeAsync("", default));
            return role.PChannels.All(c => snapshot.AssignmentOf(c)!.NodeId == next) && snapshot.Sessions.Count == 1;
        });
        Assert.Equal([next], CatalogSnapshot.Of(await world.Meta.RangeAsync("", default)).Sessions.Keys);
    }

    [Fact]
    public async Task Altering_a_collection_changes_its_description_and_takes_only_known_consistency_levels()
    {
        using var world = new World();
        var role = await world.StartAsync();
        await role.ExecuteAsync(World.Collection("books"), default);
        await AlterAsync("collection.description", "all we have");
        await AlterAsync("consistency_level", "Strong");
        var record = (await world.FindAsync("books"))!;
        Assert.Equal(("all we have", "Strong"), (record.Schema.Description, record.Consistency.ToString()));
        Assert.Equal(["consistency_level"], record.Properties.Keys);
        await Assert.ThrowsAsync<MiniMilvusException>(() => AlterAsync("consistency_level", "7"));

        Task AlterAsync(string key, string value) => role.ExecuteAsync(
            new AlterCollection("default", "books", ImmutableSortedDictionary<string, string>.Empty.Add(key, value), []), default).AsTask();
    }

    [Fact]
    public async Task Creating_the_same_again_succeeds_and_another_schema_is_a_conflict()
    {
        using var world = new World();
        var role = await world.StartAsync();
        await role.ExecuteAsync(World.Collection("books"), default);
        await role.ExecuteAsync(World.Collection("books"), default);
        var e = await Assert.ThrowsAsync<MiniMilvusException>(
            async () => await role.ExecuteAsync(World.Collection("books", dim: 8), default));
        Assert.Equal(ErrorReason.CollectionAlreadyExists, e.Reason);
        Assert.Single(world.Log.Appended);
    }

    [Fact]
    public async Task Drop_leaves_nothing_behind_but_the_message()
    {
        using var world = new World();
        var role = await world.StartAsync();
        await role.ExecuteAsync(World.Collection("books"), default);
        var record = (await world.FindAsync("books"))!;
        var path = $"segments/{record.Id}/1/2/100-1.col";
        await world.Objects.PutAsync(path, new(new byte[3]), Storage.Objects.PutCondition.Always, default);
        await role.ExecuteAsync(new DropCollection("default", "books"), default);
        Assert.Null(await world.FindAsync("books"));
        Assert.Null(await world.Objects.HeadAsync(path, default));
        Assert.IsType<DropCollectionBody>(world.Log.Appended[^1].Body);
        Assert.Null(await world.Meta.GetAsync(CatalogKeys.Collection(record.Id), default));
    }

    [Fact]
    public async Task An_alias_moves_in_one_step_and_protects_its_collection()
    {
        using var world = new World();
        var role = await world.StartAsync();
        await role.ExecuteAsync(World.Collection("v1"), default);
        await role.ExecuteAsync(World.Collection("v2"), default);
        await role.ExecuteAsync(new CreateAlias("default", "v1", "books"), default);
        await role.ExecuteAsync(new AlterAlias("default", "v2", "books"), default);
        Assert.Equal("v2", (await world.FindAsync("books"))!.Name);
        await Assert.ThrowsAsync<MiniMilvusException>(async () => await role.ExecuteAsync(new DropCollection("default", "v2"), default));
        await role.ExecuteAsync(new DropAlias("default", "books"), default);
        await role.ExecuteAsync(new DropCollection("default", "v2"), default);
    }

    [Theory]
    [InlineData("", "name")]
    [InlineData("9lives", "letter or underscore")]
    [InlineData("a b", "letter or underscore")]
    public async Task Bad_names_are_refused_with_what_was_expected(string name, string expected)
    {
        using var world = new World();
        var role = await world.StartAsync();
        var e = await Assert.ThrowsAsync<MiniMilvusException>(async () => await role.ExecuteAsync(World.Collection(name), default));
        Assert.Equal(ErrorKind.Invalid, e.Kind);
        Assert.Contains(expected, e.Message, StringComparison.Ordinal);
        Assert.Empty(world.Log.Appended);
    }

    [Fact]
    public async Task Loading_without_a_vector_index_names_the_field()
    {
        using var world = new World();
        var role = await world.StartAsync();
        await role.ExecuteAsync(World.Collection("books"), default);
        var e = await Assert.ThrowsAsync<MiniMilvusException>(
            async () => await role.ExecuteAsync(new LoadCollection("default", "books"), default));
        Assert.Equal(ErrorReason.IndexNotFound, e.Reason);
        Assert.Contains("vector", e.Message, StringComparison.Ordinal);
        var parameters = ImmutableSortedDictionary<string, string>.Empty.Add("metric_type", "L2");
        await role.ExecuteAsync(new CreateIndex("default", "books", "vector", "", parameters), default);
        await role.ExecuteAsync(new LoadCollection("default", "books"), default);
        var record = await world.FindAsync("books");
        Assert.True(record!.IsLoaded);
        Assert.Equal(MetricType.L2, Assert.Single(record.Indexes).Metric);
    }

    [Fact]
    public async Task Loading_what_is_loaded_writes_nothing()
    {
        using var world = new World();
        var role = await world.StartAsync();
        await role.ExecuteAsync(World.Collection("books"), default);
        var l2 = ImmutableSortedDictionary<string, string>.Empty.Add("metric_type", "L2");
        await role.ExecuteAsync(new CreateIndex("default", "books", "vector", "", l2), default);
        var loaded = await role.ExecuteAsync(new LoadCollection("default", "books"), default);
        var writes = world.Meta.Writes;
        Assert.Equal(loaded, await role.ExecuteAsync(new LoadCollection("default", "books"), default));
        Assert.Equal(loaded, await role.ExecuteAsync(new LoadCollection("default", "books") { Partitions = ["_default"] }, default));
        Assert.Equal(writes, world.Meta.Writes);
    }

    [Fact]
    public async Task Partitions_are_loaded_by_name_and_one_that_is_made_later_is_not()
    {
        using var world = new World();
        var role = await world.StartAsync();
        await role.ExecuteAsync(World.Collection("books"), default);
        var parameters = ImmutableSortedDictionary<string, string>.Empty.Add("metric_type", "L2");
        await role.ExecuteAsync(new CreateIndex("default", "books", "vector", "", parameters), default);
        await role.ExecuteAsync(new CreatePartition("default", "books", "a"), default);
        await role.ExecuteAsync(new LoadCollection("default", "books") { Partitions = ["a"] }, default);
        await role.ExecuteAsync(new CreatePartition("default", "books", "b"), default);
        var partitions = (await world.FindAsync("books"))!.Partitions;
        Assert.Equal([("_default", true), ("a", false), ("b", true)], partitions.Select(p => (p.Name, p.IsReleased)));
        await role.ExecuteAsync(new ReleaseCollection("default", "books") { Partitions = ["a"] }, default);
        Assert.False((await world.FindAsync("books"))!.IsLoaded);
    }

    [Theory]
    [InlineData("2026-12", true)]
    [InlineData("7", true)]
    [InlineData("_a", true)]
    [InlineData("-a", false)]
    [InlineData("a b", false)]
    [InlineData("ä", false)]
    [InlineData("", false)]
    public async Task Partition_names_may_begin_with_a_digit_and_have_hyphens(string name, bool isTaken)
    {
        using var world = new World();
        var role = await world.StartAsync();
        await role.ExecuteAsync(World.Collection("books"), default);
        var refused = await Record.ExceptionAsync(
            async () => await role.ExecuteAsync(new CreatePartition("default", "books", name), default));
        Assert.Equal(isTaken, refused is null);
        string[] expected = isTaken ? ["_default", name] : ["_default"];
        Assert.Equal(expected, (await world.FindAsync("books"))!.Partitions.Select(p => p.Name));
    }
}
