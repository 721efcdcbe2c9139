using System.Text.Json;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Host.Tests.Subscriptions;
using MiniMilvus.Storage.Catalog;
using static MiniMilvus.Host.Tests.Keys.KeyedCollection;

namespace MiniMilvus.Host.Tests.Keys;

/// <summary>S21: no write takes a row from another tenant or partition.</summary>
[Trait("Speed", "Slow")]
public sealed class RowOwnerTests(SubscriptionServer server) : IClassFixture<SubscriptionServer>
{
    private const string Taken = "key 1 belongs to a row whose 'owner' is not 'globex'";

    [Fact]
    public async Task No_kind_of_upsert_takes_the_row_of_another_tenant_unless_the_partition_key_is_mutable()
    {
        var rows = await new KeyedCollection(server, "upserts") { HasTenants = true }.CreateAsync();
        AssertOk(await rows.InsertAsync("1:acme:1"));
        const string Foreign = "1:globex:2 3:globex:2 4:globex:2";
        foreach (var rejection in new[]
            { await rows.UpsertAsync(Foreign), await rows.UpdateAsync(Foreign), await rows.ReplaceAsync("globex", Foreign) })
        {
            AssertRejected(Taken, rejection);
            Assert.DoesNotContain("acme", rejection.GetRawText(), StringComparison.Ordinal);
        }

        Assert.Contains("an import job replaces no rows", await rows.ImportAsync("", Foreign), StringComparison.Ordinal);
        Assert.Equal("1:acme:1", await rows.RowsAsync());
        await rows.SetAsync("minimilvus.partitionkey.mutable", "true");
        AssertRejected(Taken, await rows.InsertAsync(Foreign));
        AssertOk(await rows.UpsertAsync(Foreign));
        AssertOk(await rows.UpdateAsync("3:initech:3"));
        Assert.Equal("1:globex:2 3:initech:3 4:globex:2", await rows.RowsAsync());
    }

    [Fact]
    public async Task Replacement_removes_only_the_rows_of_the_tenants_that_it_names()
    {
        var rows = await new KeyedCollection(server, "filters") { HasTenants = true }.CreateAsync();
        AssertOk(await rows.InsertAsync("1:acme:1 2:globex:1 3:initech:1 4:acme:7"));
        var rejection = await ReplaceAsync("v == 1 and owner != 'initech'", "5:acme:2");
        AssertRejected("add `owner == VALUE` to the filter", rejection);
        Assert.DoesNotContain("globex", rejection.GetRawText(), StringComparison.Ordinal);
        AssertRejected("add `owner == VALUE`", await ReplaceAsync("v == 7", ""));
        AssertOk(await ReplaceAsync("v == 7", "6:acme:8"));
        AssertOk(await ReplaceAsync("v == 1 and owner in ['acme', 'globex']", "5:acme:2"));
        Assert.Equal("3:initech:1 5:acme:2 6:acme:8", await rows.RowsAsync());

        await rows.SetAsync("partitionkey.isolation", "true");
        AssertRejected("partition key not found in expr", await ReplaceAsync("v == 8", "6:acme:9"));

        Task<JsonElement> ReplaceAsync(string replaceFilter, string version) =>
            rows.AskAsync("entities/upsert", new { data = rows.Parse(version), replaceFilter });
    }

    [Fact]
    public async Task Replacement_without_a_partition_is_rejected_if_its_filter_matches_in_another()
    {
        var rows = await new KeyedCollection(server, "unnamed").CreateAsync(loads: true, "p");
        AssertOk(await rows.InsertAsync("1:faq:1", "p"));
        AssertRejected("matches rows in another partition", await rows.ReplaceAsync("faq", "2:faq:2"));
        AssertRejected("matches rows in another partition", await rows.ReplaceAsync("faq", ""));
        AssertOk(await rows.ReplaceAsync("faq", "2:faq:2", "_default"));
        Assert.Equal("1:faq:1 2:faq:2", await rows.RowsAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Check_of_an_unloaded_collection_or_fork_flushes_nothing_after_a_restart(bool isFork)
    {
        var rows = await new KeyedCollection(server, $"unloaded_{isFork}") { KeyType = "VarChar", HasTenants = true, Shards = 1 }
            .CreateAsync(loads: false);
        AssertOk(await rows.InsertAsync("1:acme:1 2:acme:1"));
        await server.CompactAsync(rows.Name);
        if (isFork)
        {
            await server.ForkAsync(rows.Name, "fork");
            rows = new KeyedCollection(server, "fork") { KeyType = "VarChar" };
            AssertOk(await rows.AskAsync("collections/release", new { }));
        }

        AssertOk(await rows.InsertAsync("3:acme:1 4:acme:1"));
        AssertOk(await rows.DeleteAsync("id in ['2', '4']"));
        await server.RestartAsync();
        var segments = await FlushedSegmentsAsync(rows.Name);

        AssertRejected(Taken, await rows.UpsertAsync("1:globex:2"));
        AssertRejected("key 3 belongs", await rows.InsertAsync("3:globex:2"));
        AssertOk(await rows.InsertAsync("1:acme:2 3:acme:2 5:globex:2"));
        AssertOk(await rows.UpsertAsync("2:globex:2 4:globex:2"));

        Assert.Equal(segments, await FlushedSegmentsAsync(rows.Name));
        await rows.LoadAsync();
        Assert.Equal("1:acme:2 2:globex:2 3:acme:2 4:globex:2 5:globex:2", await rows.RowsAsync());
    }

    [Fact]
    public async Task New_keys_and_own_keys_need_no_query_node_after_a_restart()
    {
        var reads = new CountedReads();
        await using var counted = new SubscriptionServer { Hooks = new() { Queries = reads.Wrap } };
        await counted.InitializeAsync();
        var rows = await new KeyedCollection(counted, "counted") { KeyType = "VarChar", HasTenants = true }.CreateAsync();
        AssertOk(await rows.InsertAsync("1:acme:1 2:globex:1"));
        await counted.CompactAsync(rows.Name);
        AssertOk(await rows.InsertAsync("3:acme:1"));
        await counted.RestartAsync();
        var before = reads.Count;

        AssertOk(await rows.InsertAsync("1:acme:2 4:acme:2"));
        AssertOk(await rows.UpsertAsync("2:globex:2 3:acme:2 5:globex:2"));
        Assert.Equal(before, reads.Count);
        AssertRejected(Taken, await rows.UpsertAsync("1:globex:3"));
        Assert.NotEqual(before, reads.Count);
    }

    [Fact]
    public async Task Repeat_of_a_failed_import_reads_no_rows()
    {
        var reads = new CountedReads();
        CatalogView catalog = null!;
        await using var counted = new SubscriptionServer { Hooks = new() { Queries = reads.Wrap, Coordinator = Watch } };
        await counted.InitializeAsync();
        var rows = await new KeyedCollection(counted, "repeated") { Shards = 1 }.CreateAsync();
        Assert.Contains("twice", await rows.ImportAsync("", "1:a:1 2:a:1", "3:a:1 3:a:1"), StringComparison.Ordinal);
        await SubscriptionServer.UntilAsync(() => Task.FromResult(catalog.Current.Collections.Values.Single().Partitions.Length == 1));
        var before = reads.Count;

        Assert.Null(await rows.ImportAsync("", "1:a:1 2:a:1", "3:a:1"));
        Assert.Equal(before, reads.Count);
        Assert.Equal("1:a:1 2:a:1 3:a:1", await rows.RowsAsync());

        ICoordinator Watch(ICoordinator coordinator, CatalogView view)
        {
            catalog = view;
            return coordinator;
        }
    }

    [Fact]
    public async Task Keys_that_do_not_fit_in_memory_keep_their_owners_and_need_no_query_node()
    {
        var reads = new CountedReads();
        await using var small = new SubscriptionServer { Hooks = new() { Queries = reads.Wrap } };
        await small.InitializeAsync();
        var rows = await new KeyedCollection(small, "large") { HasTenants = true, Shards = 1 }.CreateAsync();
        for (var first = 0; first < 15_000; first += 5000)
        {
            AssertOk(await rows.InsertAsync(string.Join(' ', Enumerable.Range(first, 5000).Select(key => $"{key}:acme:1"))));
            await small.PostAsync("collections/flush", new { collectionName = rows.Name });
        }

        await small.RestartAsync();
        var (quota, before) = (small.Server.Memory.KeyOwners, reads.Count);
        quota.SetLimit(20_000);

        AssertOk(await rows.UpsertAsync("1:acme:2 14999:acme:2 15000:globex:2"));
        Assert.Equal(before, reads.Count);
        Assert.InRange(quota.Used, 0, 20_000);
        AssertRejected(Taken, await rows.UpsertAsync("1:globex:2"));
        AssertRejected("key 7000 belongs", await rows.InsertAsync("7000:globex:2"));
        Assert.Equal(15_001, await rows.CountAsync());
    }

    private async Task<int> FlushedSegmentsAsync(string name) =>
        (await server.Milvus.GetPersistentSegmentInfoAsync(new GetPersistentSegmentInfoRequest { CollectionName = name })).Infos
            .Count(segment => segment.State == Contracts.Wire.Common.SegmentState.Flushed);
}
