using Google.Protobuf;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using static MiniMilvus.Proxy.Tests.Wire;

namespace MiniMilvus.Proxy.Tests;

public sealed class InsertTests
{
    [Fact]
    public async Task Insert_returns_ids_counts_and_the_latest_tick()
    {
        await using var world = new Harness();
        await world.Service.CreateCollection(Create("c", shards: 2), world.Call());
        var result = await world.Service.Insert(Rows("c", 1, 10), world.Call());
        Ok(result.Status);
        Assert.Equal(Enumerable.Range(1, 10).Select(i => (long)i), result.IDs.IntId.Data);
        Assert.Equal(10, result.InsertCnt);
        Assert.Equal(Enumerable.Range(0, 10).Select(i => (uint)i), result.SuccIndex);
        Assert.True(result.Acknowledged);
        Assert.Equal(world.Log.Appends.Max(a => a.Tick).Value, result.Timestamp);
        Assert.Equal(10, world.Log.Bodies.Cast<InsertBody>().Sum(b => b.Rows.Count));
    }

    [Fact]
    public async Task Row_is_routed_to_the_shard_of_its_key_hash()
    {
        await using var world = new Harness();
        await world.Service.CreateCollection(Create("c", shards: 3), world.Call());
        await world.Service.Insert(Rows("c", 0, 100), world.Call());
        var channels = (await world.Coordinator.FindAsync("default", "c")).Channels;
        Assert.Equal(3, world.Log.Appends.Select(a => a.Channel).Distinct().Count());
        foreach (var (channel, messages, _) in world.Log.Appends)
        {
            foreach (var body in messages.Cast<InsertBody>())
            {
                Assert.All(
                    Enumerable.Range(0, body.Rows.Count),
                    i => Assert.Equal(channel, channels[(int)(body.Rows.KeyAt(i).StableHash() % 3)]));
            }
        }
    }

    [Fact]
    public async Task Rows_of_one_shard_that_fit_in_a_message_are_sent_as_one()
    {
        await using var world = new Harness();
        await world.Service.CreateCollection(Create("c"), world.Call());
        await world.Service.Insert(Rows("c", 0, 1000), world.Call());
        Assert.Single(Assert.Single(world.Log.Appends).Messages);
    }

    [Fact]
    public async Task Insert_larger_than_a_message_is_one_atomic_append_of_several_messages()
    {
        await using var world = new Harness(new ProxyOptions { MessageBytesMax = 1000 });
        await world.Service.CreateCollection(Create("c"), world.Call());
        Ok((await world.Service.Insert(Rows("c", 0, 500), world.Call())).Status);
        var append = Assert.Single(world.Log.Appends);
        Assert.True(append.Messages.Length > 7, $"{append.Messages.Length} messages");
        var keys = append.Messages.Cast<InsertBody>()
            .SelectMany(b => Enumerable.Range(0, b.Rows.Count).Select(b.Rows.KeyAt))
            .Select(k => k.Number);
        Assert.Equal(Enumerable.Range(0, 500).Select(i => (long)i), keys);
    }

    [Fact]
    public async Task Oversized_request_is_refused_and_nothing_is_written()
    {
        await using var world = new Harness(new ProxyOptions { RequestBytesMax = 1000 });
        await world.Service.CreateCollection(Create("c"), world.Call());
        Refused((await world.Service.Insert(Rows("c", 0, 500), world.Call())).Status, 1102, ErrorCode.IllegalArgument, "1000");
        Assert.Empty(world.Log.Appends);
    }

    [Fact]
    public async Task Auto_ids_are_generated_in_row_order_for_numbers_and_texts()
    {
        await using var world = new Harness();
        await world.Service.CreateCollection(Create("n", fields: [Int64Key(autoId: true), Vector()]), world.Call());
        await world.Service.CreateCollection(Create("t", fields: [VarCharKey(maxLength: 64, autoId: true), Vector()]), world.Call());
        var numbers = await world.Service.Insert(InsertOf("n", 2, Vectors("vector", 2, 1, 2, 3, 4)), world.Call());
        var texts = await world.Service.Insert(InsertOf("t", 2, Vectors("vector", 2, 1, 2, 3, 4)), world.Call());
        Assert.Equal(numbers.IDs.IntId.Data[0] + 1, numbers.IDs.IntId.Data[1]);
        Assert.Equal(2, texts.IDs.StrId.Data.Distinct().Count());
        var given = await world.Service.Insert(InsertOf("n", 1, Longs("id", 1), Vectors("vector", 2, 1, 2)), world.Call());
        Refused(given.Status, 1100, ErrorCode.IllegalArgument, "auto-id", "'id'");
    }

    [Fact]
    public async Task Collection_may_allow_inserts_into_its_auto_id_field()
    {
        await using var world = new Harness();
        var create = Create("c", fields: [Int64Key(autoId: true), Vector()]);
        create.Properties.Add(Pair("allow_insert_auto_id", "true"));
        await world.Service.CreateCollection(create, world.Call());
        var result = await world.Service.Insert(InsertOf("c", 1, Longs("id", 42), Vectors("vector", 2, 1, 2)), world.Call());
        Assert.Equal([42L], result.IDs.IntId.Data);
    }

    [Theory]
    [InlineData("7000000000000000", null)]
    [InlineData("-1", "expected its property minimilvus.auto_id.above to be a number up to 4611686018427387903, found '-1'")]
    [InlineData("9223372036854775807", "expected its property minimilvus.auto_id.above")]
    public async Task Generated_keys_start_above_those_of_a_restored_collection(string above, string? expected)
    {
        await using var world = new Harness();
        var create = Create("c", fields: [Int64Key(autoId: true), Vector()]);
        create.Properties.Add(Pair("minimilvus.auto_id.above", above));
        await world.Service.CreateCollection(create, world.Call());
        var result = await world.Service.Insert(InsertOf("c", 2, Vectors("vector", 2, 1, 2, 3, 4)), world.Call());
        if (expected is not null)
        {
            Refused(result.Status, 1100, ErrorCode.IllegalArgument, expected);
            return;
        }

        Assert.All(result.IDs.IntId.Data, key => Assert.InRange(key, 7_000_001_000_000_000, 7_002_000_000_000_000)); // Far from its source.
        Assert.Equal(2, result.IDs.IntId.Data.Distinct().Count());
    }

    [Fact]
    public async Task Compacted_nulls_are_expanded_to_one_value_per_row()
    {
        await using var world = new Harness();
        await world.Service.CreateCollection(Create("c", fields: [Int64Key(), Vector(), VarChar("note", nullable: true)]), world.Call());
        var notes = Texts("note", "a", "c").WithValid(true, false, true);
        var insert = InsertOf("c", 3, Longs("id", 1, 2, 3), Vectors("vector", 2, 1, 2, 3, 4, 5, 6), notes);
        Ok((await world.Service.Insert(insert, world.Call())).Status);
        var note = (StringColumn)Assert.IsType<InsertBody>(world.Log.Bodies.Single()).Rows.Columns[2];
        Assert.Equal(["a", "", "c"], note.Values.ToArray());
        Assert.Equal([true, false, true], note.Valid!);
    }

    [Fact]
    public async Task Missing_column_is_filled_with_nulls_or_its_default_value()
    {
        await using var world = new Harness();
        var stars = Scalar("stars", DataType.Int32, defaultValue: new ValueField { IntData = 5 });
        await world.Service.CreateCollection(
            Create("c", fields: [Int64Key(), Vector(), VarChar("note", nullable: true), stars]), world.Call());
        await world.Service.Insert(Rows("c", 1, 2), world.Call());
        var given = Ints("stars", DataType.Int32, 1).WithValid(false, true);
        await world.Service.Insert(InsertOf("c", 2, Longs("id", 3, 4), Vectors("vector", 2, 1, 2, 3, 4), given), world.Call());
        var first = ((InsertBody)world.Log.Bodies.First()).Rows.Columns;
        var second = ((InsertBody)world.Log.Bodies.Last()).Rows.Columns;
        Assert.Equal([false, false], first[2].Valid!);
        Assert.Equal([5, 5], ((ScalarColumn<int>)first[3]).Values.ToArray());
        Assert.Equal([5, 1], ((ScalarColumn<int>)second[3]).Values.ToArray());
        Assert.Null(second[3].Valid);
    }

    [Theory]
    [InlineData("$meta")]
    [InlineData("")]
    public async Task Dynamic_column_is_recognised_by_its_flag_whatever_its_name(string name)
    {
        await using var world = new Harness();
        await world.Service.CreateCollection(Create("c", dynamic: true), world.Call());
        var insert = InsertOf("c", 1, Longs("id", 1), Vectors("vector", 2, 1, 2), Json(name, true, """{"color":"red"}"""));
        Ok((await world.Service.Insert(insert, world.Call())).Status);
        var meta = (JsonColumn)((InsertBody)world.Log.Bodies.Single()).Rows.Columns[2];
        Assert.Equal("""{"color":"red"}"""u8, meta.Values.Span[0].Span);
    }

    [Fact]
    public async Task Missing_dynamic_column_becomes_empty_objects()
    {
        await using var world = new Harness();
        await world.Service.CreateCollection(Create("c", dynamic: true), world.Call());
        await world.Service.Insert(Rows("c", 1, 1), world.Call());
        Assert.Equal("{}"u8, ((JsonColumn)((InsertBody)world.Log.Bodies.Single()).Rows.Columns[2]).Values.Span[0].Span);
    }

    [Fact]
    public async Task Partition_is_found_by_name()
    {
        await using var world = new Harness();
        await world.Service.CreateCollection(Create("c"), world.Call());
        Ok(await world.Service.CreatePartition(new CreatePartitionRequest { CollectionName = "c", PartitionName = "p" }, world.Call()));
        var request = Rows("c", 1, 1);
        request.PartitionName = "p";
        Ok((await world.Service.Insert(request, world.Call())).Status);
        var partition = (await world.Coordinator.FindAsync("default", "c")).FindPartition("p")!;
        Assert.Equal(partition.Id, ((InsertBody)world.Log.Bodies.Single()).Partition);
        request.PartitionName = "nowhere";
        Refused((await world.Service.Insert(request, world.Call())).Status, 200, ErrorCode.MetaFailed, "nowhere", "_default, p");
    }

    [Fact]
    public async Task Insert_with_an_older_schema_is_told_to_describe_again()
    {
        await using var world = new Harness();
        await world.Service.CreateCollection(Create("c"), world.Call());
        var described = await world.Service.DescribeCollection(new DescribeCollectionRequest { CollectionName = "c" }, world.Call());
        var request = Rows("c", 1, 1);
        request.SchemaTimestamp = described.UpdateTimestamp;
        Ok((await world.Service.Insert(request, world.Call())).Status);
        var alter = new AlterCollectionRequest { CollectionName = "c", Properties = { Pair("ttl", "1") } };
        await world.Service.AlterCollection(alter, world.Call());
        Refused((await world.Service.Insert(request, world.Call())).Status, 109, ErrorCode.SchemaMismatch);
        request.SchemaTimestamp = 0;
        Ok((await world.Service.Insert(request, world.Call())).Status);
    }

    [Fact]
    public async Task A_client_that_knows_the_schema_of_another_collection_is_told_to_describe_again()
    {
        await using var world = new Harness();
        await world.Service.CreateCollection(Create("old"), world.Call());
        await world.Service.CreateCollection(Create("new"), world.Call());
        Ok(await world.Service.CreateAlias(new CreateAliasRequest { CollectionName = "new", Alias = "live" }, world.Call()));
        var request = Rows("live", 1, 1);
        var named = new DescribeCollectionRequest { CollectionName = "live" };
        request.SchemaTimestamp = (await world.Service.DescribeCollection(named, world.Call())).UpdateTimestamp;
        Ok((await world.Service.Insert(request, world.Call())).Status);
        Ok(await world.Service.AlterAlias(new AlterAliasRequest { CollectionName = "old", Alias = "live" }, world.Call()));
        Refused((await world.Service.Insert(request, world.Call())).Status, 109, ErrorCode.SchemaMismatch);
    }

    [Fact]
    public async Task Insert_that_only_some_shards_applied_says_so()
    {
        await using var world = new Harness();
        await world.Service.CreateCollection(Create("c", shards: 2), world.Call());
        var failing = (await world.Coordinator.FindAsync("default", "c")).Channels[1];
        world.Log.Fate = channel => channel == failing ? MiniMilvusException.Unavailable("the disk is on fire") : null;
        var result = await world.Service.Insert(Rows("c", 0, 50), world.Call());
        Refused(
            result.Status, 10001, ErrorCode.UnexpectedError,
            "partly applied", failing.Name, "the disk is on fire", "only if the operation is idempotent");
        Assert.False(result.Status.Retriable); // sent again, it would write again what is written
        Assert.NotNull(result.IDs);
    }

    [Fact]
    public async Task Insert_emits_three_stations()
    {
        await using var world = new Harness();
        await world.Service.CreateCollection(Create("c"), world.Call());
        await world.Service.Insert(Rows("c", 0, 5), world.Call());
        Assert.Equal(
            [(Station.InsertHandler, 5L), (Station.RowValidator, 5L), (Station.RowRouter, 5L)],
            world.Stations.Events.Select(e => (e.Station, e.Count)));
    }

    [Fact]
    public async Task Upsert_deletes_before_it_inserts_in_one_append_per_shard()
    {
        await using var world = new Harness();
        await world.Service.CreateCollection(Create("c", shards: 2), world.Call());
        var upsert = UpsertOf("c", 3, Longs("id", 1, 2, 3), Vectors("vector", 2, 1, 2, 3, 4, 5, 6));
        var result = await world.Service.Upsert(upsert, world.Call());
        Ok(result.Status);
        Assert.Equal([1L, 2L, 3L], result.IDs.IntId.Data);
        Assert.Equal(3, result.UpsertCnt);
        foreach (var (_, messages, _) in world.Log.Appends)
        {
            var delete = Assert.IsType<DeleteBody>(messages[0]);
            var insert = Assert.IsType<InsertBody>(messages[1]);
            Assert.Equal(insert.Partition, delete.Partition);
            var inserted = (ScalarColumn<long>)insert.Rows.PrimaryKeyColumn;
            Assert.Equal(inserted.Values.ToArray(), ((ScalarColumn<long>)delete.Keys).Values.ToArray());
        }
    }

    [Fact]
    public async Task Upsert_with_auto_ids_generates_a_key_for_a_placeholder()
    {
        await using var world = new Harness();
        await world.Service.CreateCollection(Create("c", fields: [Int64Key(autoId: true), Vector()]), world.Call());
        var result = await world.Service.Upsert(UpsertOf("c", 1, Longs("id", 7), Vectors("vector", 2, 1, 2)), world.Call());
        Ok(result.Status);
        Assert.NotEqual(7, result.IDs.IntId.Data[0]);
        Assert.Equal(result.IDs.IntId.Data[0], world.Log.Bodies.OfType<InsertBody>().Single().Rows.KeyAt(0).Number);
        var keyless = await world.Service.Upsert(UpsertOf("c", 1, Vectors("vector", 2, 1, 2)), world.Call());
        Refused(keyless.Status, 1100, ErrorCode.IllegalArgument, "'id'");
    }

    /// <summary>Each attempt must send a row to the same shard, whichever key it generates.</summary>
    [Fact]
    public async Task Upsert_with_auto_ids_keeps_each_row_in_its_shard()
    {
        await using var world = new Harness();
        await world.Service.CreateCollection(Create("c", shards: 3, fields: [Int64Key(autoId: true), Vector()]), world.Call());
        var old = Enumerable.Range(1, 50).Select(i => (long)i).ToArray();
        var upsert = UpsertOf("c", 50, Longs("id", old), Vectors("vector", 2, [.. Enumerable.Range(0, 100).Select(i => (float)i)]));
        var result = await world.Service.Upsert(upsert, world.Call());
        Ok(result.Status);
        Assert.Equal(50, result.IDs.IntId.Data.Distinct().Count());
        Assert.Equal(3, world.Log.Appends.Count);
        Assert.Equal(old.Select(ShardOf), result.IDs.IntId.Data.Select(ShardOf));
        foreach (var rows in world.Log.Bodies.OfType<InsertBody>().Select(insert => insert.Rows))
        {
            var vectors = (FloatVectorColumn)rows.Columns.Single(c => c is FloatVectorColumn);
            var expected = Enumerable.Range(0, rows.Count).Select(row => result.IDs.IntId.Data[(int)vectors.Row(row)[0] / 2]);
            Assert.Equal(expected, ((ScalarColumn<long>)rows.PrimaryKeyColumn).Values.ToArray());
        }

        static int ShardOf(long key) => new PrimaryKey(key).ShardAmong(3);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)] // as the Node SDK sends it
    public async Task Upsert_without_keys_is_told_what_they_are_for(bool hasColumn)
    {
        await using var world = new Harness();
        await world.Service.CreateCollection(Create("c", fields: [Int64Key(autoId: true), Vector()]), world.Call());
        var request = UpsertOf("c", 1, Vectors("vector", 2, 1, 2));
        if (hasColumn)
        {
            request.FieldsData.Add(Longs("id"));
        }

        var result = await world.Service.Upsert(request, world.Call());
        Refused(result.Status, 1100, ErrorCode.IllegalArgument, "expected 1 keys, which name the rows to replace");
    }

    [Fact]
    public async Task Upsert_with_a_duplicate_key_is_refused()
    {
        await using var world = new Harness();
        await world.Service.CreateCollection(Create("c"), world.Call());
        var twice = UpsertOf("c", 2, Longs("id", 7, 7), Vectors("vector", 2, 1, 2, 3, 4));
        Refused((await world.Service.Upsert(twice, world.Call())).Status, 1100, ErrorCode.IllegalArgument, "7 twice");
        Assert.Empty(world.Log.Appends);
    }
}
