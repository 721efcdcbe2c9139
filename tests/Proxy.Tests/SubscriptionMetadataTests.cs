using MiniMilvus.Conformance.Support;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Proxy.Subscriptions;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Proxy.Tests;

public sealed class SubscriptionMetadataTests : IDisposable
{
    private readonly MemoryMetaStore _meta = new(TimeProvider.System);

    public void Dispose() => _meta.Dispose();

    [Fact]
    public async Task Limit_on_names_holds_when_another_proxy_takes_the_last_one_after_the_check()
    {
        var view = new CatalogView(_meta, TimeProvider.System);
        await using var watching = new BackgroundTask(ct => Assert.ThrowsAnyAsync<OperationCanceledException>(() => view.RunAsync(ct)));
        watching.Start();
        var collection = new CollectionRecord
        {
            Id = new(7), Database = "default", Name = "c", State = DdlState.Created, Channels = [], Partitions = [],
            Schema = new() { Name = "c", Fields = [] }, CreatedAt = default, UpdatedAt = default,
        };
        var overtaken = new LateMetaStore(_meta) { BeforeTransaction = () => CreateAsync(_meta, "first") };

        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => CreateAsync(overtaken, "second"));
        Assert.Equal(ErrorReason.CapacityExceeded, error.Reason);
        Assert.Equal("first", Assert.Single(view.Current.SubscriptionsOf(collection.Id)).Name);

        async Task CreateAsync(IMetaStore meta, string name) => await new NamedSubscriptions(meta, view, new() { SubscriptionsMax = 1 })
            .CreateAsync(collection, name, "", isAdministrator: true, new ResumeToken(collection.Id, default, default, []), default);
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
