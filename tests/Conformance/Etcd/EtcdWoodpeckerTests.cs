using MiniMilvus.Conformance.Selection;
using MiniMilvus.Conformance.Woodpecker;
using MiniMilvus.Core.Events;
using MiniMilvus.Storage.Etcd;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Woodpecker;

namespace MiniMilvus.Conformance.Etcd;

/// <summary>The log with objects in memory and its metadata in a real etcd.</summary>
[DiffersByStore]
public sealed class EtcdWoodpeckerTests(EtcdFixture etcd) : WoodpeckerConformance, IClassFixture<EtcdFixture>
{
    private readonly MemoryObjectStore _objects = new();
    private EtcdMetaStore? _meta;

    protected override IMetaStore Meta => _meta!;

    protected override IWoodpecker Create(WoodpeckerOptions options, IStationSink stations, string writerId) =>
        new ObjectWoodpecker(_objects, LogMeta, options, Time, stations, writerId);

    public override async ValueTask InitializeAsync() =>
        _meta = await EtcdMetaStore.OpenAsync((await etcd.ServerAsync()).Options, TimeProvider.System, CancellationToken.None);

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        _meta!.Dispose();
    }
}
