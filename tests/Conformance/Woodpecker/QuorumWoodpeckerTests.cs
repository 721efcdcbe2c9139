using MiniMilvus.Conformance.Support;
using MiniMilvus.Core.Events;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Woodpecker;

namespace MiniMilvus.Conformance.Woodpecker;

/// <summary>The log at three log stores, with its finished segments in the object store.</summary>
public abstract class QuorumConformance : WoodpeckerConformance
{
    private readonly MemoryObjectStore _objects = new();

    private protected TestStores Stores { get; } = new(3, Options, TimeProvider.System);

    protected override IWoodpecker Create(WoodpeckerOptions options, IStationSink stations, string writerId) => new QuorumWoodpecker(
        Stores, _objects, null, LogMeta, options with
        {
            Storage = WoodpeckerStorage.Quorum, StoreRetryDelay = TimeSpan.FromMilliseconds(1),
            StoreLookInterval = TimeSpan.FromMilliseconds(5)
        },
        Time, stations, writerId);

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        await Stores.DisposeAsync();
    }
}

public sealed class QuorumWoodpeckerTests : QuorumConformance;

public sealed class QuorumWoodpeckerWithoutOneStoreTests : QuorumConformance
{
    public override async ValueTask InitializeAsync()
    {
        Stores.Kill(1);
        await base.InitializeAsync();
    }
}

/// <summary>Log stores are known, and the log goes on in a folder: what a deployment has when it has moved back.</summary>
public sealed class FolderBesideLogStoresTests : WoodpeckerConformance
{
    private readonly SimulatedDisk _disk = new(TimeProvider.System, 1);
    private readonly MemoryObjectStore _objects = new();
    private TestStores Stores { get; } = new(3, Options, TimeProvider.System);

    protected override IWoodpecker Create(WoodpeckerOptions options, IStationSink stations, string writerId) =>
        new QuorumWoodpecker(Stores, _objects, _disk.Mount(), LogMeta, options, Time, stations, writerId);

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        await Stores.DisposeAsync();
    }
}
