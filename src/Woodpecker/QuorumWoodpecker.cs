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
/// The replicated log: the active segment is on log stores, and finished segments move to the object store.
/// <c>WoodpeckerOptions.Storage</c> applies to new segments; old ones are read in place. <c>writerId</c> must be unique to this instance.
/// </summary>
/// <param name="stores">The log stores.</param>
/// <param name="objects">Where finished segments go.</param>
/// <param name="disk">Holds unreplicated segments; null if they are in the object store.</param>
/// <param name="fence">The fencing method for segments written directly to the object store.</param>
public sealed class QuorumWoodpecker(
    ILogStores stores, IObjectStore objects, IDisk? disk, IMetaStore meta, WoodpeckerOptions options, TimeProvider time,
    IStationSink stations, string writerId,
    ObjectFence fence = ObjectFence.ConditionalPut, ILogger? logger = null)
    : WoodpeckerEngine(new LogMetadata(meta, options, time, writerId),
        metadata => Open(stores, objects, disk, metadata, options, time, fence), options, time, stations, logger)
{
    private static QuorumBackend Open(ILogStores stores, IObjectStore objects, IDisk? disk, LogMetadata metadata, WoodpeckerOptions options,
        TimeProvider time, ObjectFence fence)
    {
        var sealedForms = new ObjectBackend(objects, metadata, options, time, fence);
        ILogBackend others = disk is null ? sealedForms : new LocalBackend(disk, metadata, options, time);
        return new QuorumBackend(stores, objects, others, sealedForms, metadata, options, time);
    }
}
