using System.Globalization;
using MiniMilvus.Contracts;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Proxy.Writes;
using static MiniMilvus.Proxy.Tests.Wire;

namespace MiniMilvus.Proxy.Tests;

/// <summary>S20. A maximum length of 0 stands for an Int64 key.</summary>
public sealed class GeneratedKeyTests
{
    [Theory, InlineData(0), InlineData(16)]
    public async Task Keys_lie_above_Unix_times_in_microseconds_and_are_exact_in_JavaScript(int maxLength)
    {
        var year2100 = new DateTimeOffset(2100, 1, 1, 0, 0, 0, TimeSpan.Zero).ToUnixTimeMilliseconds() * 1000;
        var firstKeys = new List<long>();
        for (var deployment = 0; deployment < 20; deployment++)
        {
            await using var world = await StartAsync(maxLength, $"deployment {deployment}");
            firstKeys.Add(long.Parse((await InsertAsync(world, 1))[0], CultureInfo.InvariantCulture));
        }

        firstKeys.Sort();
        Assert.All(firstKeys, key => Assert.InRange(key, year2100, (1L << 53) - 1_000_000_000_000_000));
        Assert.All(firstKeys.Zip(firstKeys.Skip(1)), pair => Assert.True(pair.Second - pair.First > 1_000_000_000));
    }

    /// <summary>If a release changed it, an existing deployment could generate its keys again.</summary>
    [Fact]
    public async Task Origin_of_a_deployment_is_fixed()
    {
        await using var world = await StartAsync(maxLength: 0);
        var id = await world.Coordinator.AllocateIdsAsync(1, default);

        Assert.Equal(5_995_123_688_113_823 + id + 1, long.Parse((await InsertAsync(world, 1))[0], CultureInfo.InvariantCulture));
    }

    [Fact]
    public async Task Keys_ascend_while_the_clock_steps_back_and_stay_exact_after_a_restore_of_larger_ones()
    {
        await using var world = await StartAsync(maxLength: 0);
        var before = await InsertAsync(world, 3);
        world.Time.WallStep = TimeSpan.FromDays(-1);
        var bound = Pair("minimilvus.auto_id.above", "460000000000000000");
        Ok(await world.Service.AlterCollection(new() { CollectionName = "c", Properties = { bound } }, world.Call()));

        var keys = before.Concat(await InsertAsync(world, 3)).Select(long.Parse).ToList();

        Assert.Equal(keys.Distinct().Order(), keys);
        Assert.True(keys[^1] < 1L << 53);
    }

    [Fact]
    public async Task Upserts_of_row_numbers_delete_no_generated_key()
    {
        await using var world = await StartAsync(maxLength: 0);
        for (var first = 1; first <= 5000; first += 500)
        {
            var rows = Rows("c", first, 500);
            Ok((await world.Service.Upsert(UpsertOf("c", 500, [.. rows.FieldsData]), world.Call())).Status);
        }

        var count = await world.Service.Query(QueryOf("c", "", "count(*)"), world.Call());
        Assert.Equal([5000], count.FieldsData[0].Scalars.LongData.Data);
    }

    [Theory, InlineData(6), InlineData(8), InlineData(15)]
    public async Task Short_keys_fit_their_field_and_a_repeat_returns_the_same(int maxLength)
    {
        await using var world = await StartAsync(maxLength, shards: 3);
        var call = world.Call();
        call.RequestHeaders.Add(IdempotencyHeaders.Key, "k");
        var plain = await InsertAsync(world, 500);
        var keyed = await world.Service.Insert(WithoutKeys(500), call);

        Assert.Equal(keyed, await world.Service.Insert(WithoutKeys(500), call));
        var stored = world.Log.Bodies.OfType<InsertBody>()
            .SelectMany(body => Enumerable.Range(0, body.Rows.Count).Select(row => body.Rows.KeyAt(row).ToString())).ToHashSet();
        Assert.Equal(1000, stored.Count);
        Assert.True(stored.SetEquals(plain.Concat(keyed.IDs.StrId.Data)));
        Assert.All(stored, key => Assert.Matches($"^~[0-9A-Za-z]{{1,{maxLength - 1}}}$", key));
    }

    [Fact]
    public async Task Insert_is_rejected_before_short_keys_repeat_and_succeeds_in_a_longer_field()
    {
        await using var world = await StartAsync(maxLength: 4);
        await InsertAsync(world, 1);
        await world.Coordinator.AllocateIdsAsync((62 * 62 * 62) - 1, default);

        Refused((await world.Service.Insert(WithoutKeys(1), world.Call())).Status, 1100, ErrorCode.IllegalArgument, "raise it to 16");
        var longer = new AlterCollectionFieldRequest { CollectionName = "c", FieldName = "id", Properties = { Pair("max_length", "16") } };
        Ok(await world.Service.AlterCollectionField(longer, world.Call()));
        Assert.Equal(16, (await InsertAsync(world, 1))[0].Length);
    }

    [Theory, InlineData(0), InlineData(8), InlineData(12), InlineData(16)]
    public async Task Reserved_keys_are_not_generated_and_neither_are_those_that_follow_them(int maxLength)
    {
        await using var world = await StartAsync(maxLength);
        var (collection, generator) = (await world.Coordinator.FindAsync("default", "c"), GeneratorOf(world));
        var highest = await generator.AllocateAsync(collection, 1, default);

        await generator.ReserveAsync(collection, KeysOf(collection, highest + 500_000_000, highest + 1), default);

        Assert.InRange(await GeneratorOf(world).AllocateAsync(collection, 1, default) - highest, 510_000_000, 520_000_000);
    }

    [Theory, InlineData(0), InlineData(16)]
    public async Task Distant_and_used_keys_consume_no_range_of_ids(int maxLength)
    {
        await using var world = await StartAsync(maxLength);
        var (collection, generator) = (await world.Coordinator.FindAsync("default", "c"), GeneratorOf(world));
        var highest = await generator.AllocateAsync(collection, 1, default);

        await generator.ReserveAsync(collection, KeysOf(collection, long.MinValue, 7, highest, (1L << 53) - 1, long.MaxValue), default);

        Assert.InRange(await generator.AllocateAsync(collection, 1, default) - highest, 1, 2);
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Client_that_counts_up_from_the_highest_key_meets_no_generated_one(bool upserts)
    {
        await using var world = await StartAsync(maxLength: 0);
        var highest = long.Parse((await InsertAsync(world, 1))[0], CultureInfo.InvariantCulture);
        for (var batch = 0; batch < 3; batch++)
        {
            var rows = Rows("c", highest + 1 + (100 * batch), 100);
            var result = upserts
                ? await world.Service.Upsert(UpsertOf("c", 100, [.. rows.FieldsData]), world.Call())
                : await world.Service.Insert(rows, world.Call());
            Ok(result.Status);
            await InsertAsync(world, 100);
        }

        var stored = await world.Service.Query(QueryOf("c", "id > 0", "id"), world.Call());
        Assert.Equal(601, stored.FieldsData[0].Scalars.LongData.Data.Distinct().Count());
    }

    private static KeyGenerator GeneratorOf(Harness world) => new(world.Coordinator, _ => new(world.DeploymentId));

    private static Column KeysOf(CollectionRecord collection, params long[] numbers) =>
        GeneratedKeys.ToColumn(collection.Schema.PrimaryKey, numbers);

    private static async Task<Harness> StartAsync(int maxLength, string deployment = "test", int shards = 1)
    {
        var world = new Harness { DeploymentId = deployment };
        var key = maxLength == 0 ? Int64Key(autoId: true) : VarCharKey(maxLength: maxLength, autoId: true);
        var create = Create("c", shards, fields: [key, Vector()]);
        create.Properties.Add(Pair(AutoIdProperties.AllowInsert, "true"));
        await world.LoadedAsync(create);
        return world;
    }

    private static InsertRequest WithoutKeys(int rows) => InsertOf("c", rows, Vectors("vector", 2, new float[2 * rows]));

    private static async Task<List<string>> InsertAsync(Harness world, int rows)
    {
        var result = await world.Service.Insert(WithoutKeys(rows), world.Call());
        Ok(result.Status);
        return [.. result.IDs.StrId?.Data ?? result.IDs.IntId.Data.Select(key => key.ToString(CultureInfo.InvariantCulture))];
    }
}
