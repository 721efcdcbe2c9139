using Microsoft.Extensions.Logging;
using MiniMilvus.Core.Events;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Woodpecker.Local;
using MiniMilvus.Woodpecker.Metadata;
using MiniMilvus.Woodpecker.Objects;
using MiniMilvus.Woodpecker.Quorum;

namespace MiniMilvus.Woodpecker;

/// <summary>
/// The replicated log: the active segment is replicated to several log stores, and finished segments move to the object store.
/// <c>WoodpeckerOptions.Storage</c> applies only to new segments; existing ones are read from where they are stored. <c>writerId</c> must
/// be unique to this instance.
/// </summary>
/// <param name="stores">The servers that hold the replicas.</param>
/// <param name="objects">The object store for finished segments.</param>
/// <param name="disk">Holds unreplicated segments; null if they are in the object store.</param>
/// <param name="fence">The fencing method for segments written directly to the object store.</param>
public sealed class QuorumWoodpecker(
    ILogStores stores, IObjectStore objects, IDisk? disk, IMetaStore meta, WoodpeckerOptions options, TimeProvider time,
    IStationSink stations, string writerId,
    ObjectFence fence = ObjectFence.ConditionalPut, ILogger? logger = null)
    : WoodpeckerEngine(new LogMetadata(meta, options, time, writerId),
        metadata => CreateBackend(stores, objects, disk, metadata, options, time, fence), options, time, stations, logger)
{
    private static QuorumBackend CreateBackend(
        ILogStores stores, IObjectStore objects, IDisk? disk, LogMetadata metadata, WoodpeckerOptions options, TimeProvider time,
        ObjectFence fence)
    {
        var objectBackend = new ObjectBackend(objects, metadata, options, time, fence);
        ILogBackend unreplicated = disk is null ? objectBackend : new LocalBackend(disk, metadata, options, time);
        return new QuorumBackend(stores, objects, unreplicated, objectBackend, metadata, options, time);
    }
}
