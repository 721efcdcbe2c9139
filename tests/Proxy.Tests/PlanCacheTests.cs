using System.Runtime.CompilerServices;
using Google.Protobuf;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Storage.Catalog;
using static MiniMilvus.Proxy.Tests.Wire;
using MetricType = MiniMilvus.Core.Schema.MetricType;

namespace MiniMilvus.Proxy.Tests;

public sealed class PlanCacheTests
{
    private readonly PlanCache<object> _cache = new();
    private readonly object _record = new();

    [Fact]
    public void Keys_and_records_that_share_a_slot_get_their_own_values()
    {
        var values = new HashSet<object>();
        Assert.All(Enumerable.Range(0, PlanCache<object>.Slots + 1), i => Assert.True(values.Add(Cached(_record, $"{i}"))));
        Assert.All(Enumerable.Range(0, PlanCache<object>.Slots + 1), _ => Assert.True(values.Add(Cached(new object(), "key"))));
    }

    [Fact]
    public void Keys_that_never_repeat_evict_nothing()
    {
        var value = Cached(_record, "repeated");
        for (var i = 0; i < 20 * PlanCache<object>.Slots; i++)
        {
            Get(_record, $"{i}");
        }

        Assert.Same(value, Get(_record, "repeated"));
    }

    [Fact]
    public void Long_keys_are_not_cached()
    {
        var key = new string('x', PlanCache<object>.KeyLengthMax);
        Assert.NotSame(Cached(_record, key), Get(_record, key));
    }

    [Fact]
    public void Replaced_record_is_not_kept_alive()
    {
        var record = CacheForNewRecord();
        GC.Collect();
        Assert.False(record.IsAlive);
        GC.KeepAlive(_cache);
    }

    [Fact]
    public async Task Repeated_search_reuses_its_filter_and_output_fields()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c"));
        var request = Search("c", "id > 3");
        request.OutputFields.Add("id");
        var (first, second) = (await RepeatAsync(world, request), await RepeatAsync(world, request));
        Assert.NotNull(first.Where.Expression); // A node in the same process need not parse it again.
        Assert.Same(first.Where, second.Where);
        Assert.True(first.OutputFields == second.OutputFields); // Compares the arrays by reference.
    }

    [Fact]
    public async Task Repeated_search_follows_its_parameters_templates_and_time_zone()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c", fields: [Int64Key(), Vector(), Scalar("at", DataType.Timestamptz)]));
        var request = Search("c", "at > ISO '2025-01-01T00:00:00'");
        var inUtc = await RepeatAsync(world, request);
        request.SearchParams[0].Value = "7";
        Assert.Equal(7, (await RepeatAsync(world, request)).TopK);
        request.SearchParams.Add(Pair("timezone", "Asia/Tokyo"));
        Assert.NotEqual(inUtc.Where, (await RepeatAsync(world, request)).Where);

        request.Dsl = "id == {id}";
        foreach (var id in new[] { 41, 42 })
        {
            request.ExprTemplateValues["id"] = new TemplateValue { Int64Val = id };
            Assert.Contains($"{id}", (await RepeatAsync(world, request)).Where.Expression!.ToText(), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Part_of_a_hybrid_search_does_not_share_the_plan_of_a_search()
    {
        await using var world = new Harness();
        await world.LoadedAsync(Create("c"));
        var request = SearchOf("c", [0, 0], 5, ("offset", "2"));
        await world.Service.Insert(Rows("c", 0, 10), world.Call());
        Assert.Equal(20, (await RepeatAsync(world, request)).TopK);
        var hybrid = new HybridSearchRequest { CollectionName = "c", Requests = { request } };
        hybrid.RankParams.Add([Pair("strategy", "rrf"), Pair("limit", "5")]);
        Ok((await world.Service.HybridSearch(hybrid, world.Call())).Status);
        Assert.Equal(5, world.Node.Searches[^1].TopK);
    }

    [Fact]
    public async Task Repeated_search_follows_the_schema_and_properties()
    {
        await using var world = new Harness();
        var tenant = VarChar("tenant");
        tenant.IsPartitionKey = true;
        await world.LoadedAsync(Create("c", dynamic: true, fields: [Int64Key(), Vector(), tenant]));
        var request = Search("c", "note == 'x'");
        request.OutputFields.Add("note");
        var asDynamicKey = await RepeatAsync(world, request);

        var note = VarChar("note", nullable: true).ToByteString();
        Ok(await world.Service.AddCollectionField(new() { CollectionName = "c", Schema = note }, world.Call()));
        var asField = await RepeatAsync(world, request);
        Assert.NotEqual(asDynamicKey.Where, asField.Where);
        Assert.NotEqual(asDynamicKey.OutputFields[0], asField.OutputFields[0]);

        var isolation = Pair("partitionkey.isolation", "true");
        Ok(await world.Service.AlterCollection(new() { CollectionName = "c", Properties = { isolation } }, world.Call()));
        Refused((await world.Service.Search(request, world.Call())).Status, 1100, ErrorCode.IllegalArgument, "partition key");
    }

    [Fact]
    public async Task Repeated_search_follows_aliases_indexes_and_recreated_collections()
    {
        await using var world = new Harness();
        var service = world.Service;
        await world.LoadedAsync(Create("c"));
        await world.LoadedAsync(Create("other"), "IP");
        Ok(await service.CreateAlias(new() { CollectionName = "c", Alias = "alias" }, world.Call()));
        Assert.Equal(MetricType.L2, await MetricAsync("alias"));
        Ok(await service.AlterAlias(new() { CollectionName = "other", Alias = "alias" }, world.Call()));
        Assert.Equal((MetricType.IP, MetricType.L2), (await MetricAsync("alias"), await MetricAsync("c")));

        Ok(await service.ReleaseCollection(new() { CollectionName = "c" }, world.Call()));
        Ok(await service.DropIndex(new() { CollectionName = "c", FieldName = "vector" }, world.Call()));
        var cosine = Pair("metric_type", "COSINE");
        Ok(await service.CreateIndex(new() { CollectionName = "c", FieldName = "vector", ExtraParams = { cosine } }, world.Call()));
        Ok(await service.LoadCollection(new() { CollectionName = "c" }, world.Call()));
        Assert.Equal(MetricType.Cosine, await MetricAsync("c"));

        Ok(await service.DropCollection(new() { CollectionName = "c" }, world.Call()));
        await world.LoadedAsync(Create("c"));
        Assert.Equal(MetricType.L2, await MetricAsync("c"));

        async Task<MetricType> MetricAsync(string name) => (await RepeatAsync(world, Search(name, ""))).Metric;
    }

    private static SearchRequest Search(string collection, string filter) => new(SearchOf(collection, [1, 1], 5)) { Dsl = filter };

    /// <summary>Searches until the request is cached, and returns what the query node last received.</summary>
    private static async Task<Core.Query.SearchRequest> RepeatAsync(Harness world, SearchRequest request)
    {
        for (var i = 0; i < 3; i++)
        {
            Ok((await world.Service.Search(request, world.Call())).Status);
        }

        return world.Node.Searches[^1];
    }

    private object Get(object record, string key) => _cache.GetOrParse(record, [key], () => new object());

    private object Cached(object record, string key)
    {
        Get(record, key);
        return Get(record, key);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private WeakReference CacheForNewRecord()
    {
        var record = new object();
        Cached(record, "key");
        return new WeakReference(record);
    }
}
