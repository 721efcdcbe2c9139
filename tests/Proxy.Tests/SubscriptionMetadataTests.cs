using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Proxy.Subscriptions;
using MiniMilvus.Proxy.Subscriptions.Events;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Proxy.Tests;

public sealed class SubscriptionMetadataTests : IDisposable
{
    private static readonly CollectionRecord s_collection = new()
    {
        Id = new(7), Database = "default", Name = "c", State = DdlState.Created, Channels = [], Partitions = [],
        Schema = new() { Name = "c", Fields = [] }, CreatedAt = default, UpdatedAt = default,
    };

    private readonly MemoryMetaStore _meta = new(TimeProvider.System);

    public void Dispose() => _meta.Dispose();

    [Fact]
    public async Task Limit_on_names_holds_when_another_proxy_takes_the_last_one_after_the_check()
    {
        var view = new CatalogView(_meta, TimeProvider.System);
        await using var watching = new BackgroundTask(ct => Assert.ThrowsAnyAsync<OperationCanceledException>(() => view.RunAsync(ct)));
        watching.Start();
        var overtaken = new LateMetaStore(_meta) { BeforeTransaction = () => CreateAsync(_meta, "first") };

        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => CreateAsync(overtaken, "second"));
        Assert.Equal(ErrorReason.CapacityExceeded, error.Reason);
        Assert.Equal("first", Assert.Single(view.Current.SubscriptionsOf(s_collection.Id)).Name);

        async Task CreateAsync(IMetaStore meta, string name) => await new NamedSubscriptions(meta, view, new() { SubscriptionsMax = 1 })
            .CreateAsync(s_collection, name, "", isAdministrator: true, new ResumeToken(s_collection.Id, default, default, []), default);
    }

    [Theory]
    [InlineData(100, 10, 0, true)]
    [InlineData(100, 60, 25, true)]
    [InlineData(100, 60, 23, false)]
    [InlineData(100, 100, 25, false)]
    [InlineData(99, 10, 25, false)]
    public async Task Import_may_be_forgotten_only_if_both_its_record_and_its_parts_may_be_gone(
        int imports, ulong start, int hours, bool expected)
    {
        foreach (var id in Enumerable.Range(1, imports))
        {
            var record = CatalogCodec.Encode(new ImportRecord(id, s_collection.Id, "_default", [], RequestedAt: new((ulong)id)));
            await _meta.TransactAsync([], [new MetaOperation.Put(CatalogKeys.Import(s_collection.Id, id), record)], default);
        }

        var truncated = s_collection with { DroppedPartitions = [new(new(1), "_default", default, DroppedAt: new(50), IsTruncated: true)] };
        var known = new KnownImports(CatalogSnapshot.Of(await _meta.RangeAsync("", default)), truncated);
        Assert.Equal(expected, known.MayLackOneAfter(new(start), TimeSpan.FromHours(hours)));
    }

    [Fact]
    public async Task Timeline_ends_at_the_revision_before_its_successor()
    {
        await Timelines.BeginAsync(_meta, 9, default);
        var last = (await _meta.RangeAsync("", default)).Revision;
        await Timelines.BeginAsync(_meta, 3, default);

        Assert.Equal(3, CatalogSnapshot.Of(await _meta.RangeAsync("", default)).Timeline);
        Assert.True(await Timelines.ContainsAsync(_meta, 9, last, default));
        Assert.False(await Timelines.ContainsAsync(_meta, 9, last + 1, default));
        Assert.True(await Timelines.ContainsAsync(_meta, 3, last + 1, default));
        Assert.False(await Timelines.ContainsAsync(_meta, 5, last, default));
    }
}
