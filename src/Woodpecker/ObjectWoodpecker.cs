using Microsoft.Extensions.Logging;
using MiniMilvus.Core.Events;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Woodpecker.Metadata;
using MiniMilvus.Woodpecker.Objects;

namespace MiniMilvus.Woodpecker;

/// <summary>
/// Stores logs in an object store, which may be in memory; no disk is needed. Blocks are uploaded concurrently and acked in order. Fencing
/// uses conditional puts, which the store must honor (<c>ConditionalPutProbe</c>), or a metadata lock if it answers them with 501 (see
/// <see cref="ObjectFences"/>). Instances that share stores behave like separate processes. <c>writerId</c> must be unique to this
/// instance.
/// </summary>
public sealed class ObjectWoodpecker(
    IObjectStore objects, IMetaStore meta, WoodpeckerOptions options, TimeProvider time, IStationSink stations, string writerId,
    ObjectFence fence = ObjectFence.ConditionalPut,
    ILogger? logger = null)
    : WoodpeckerEngine(new LogMetadata(meta, options, time, writerId),
        metadata => new ObjectBackend(objects, metadata, options, time, fence), options, time, stations, logger);
