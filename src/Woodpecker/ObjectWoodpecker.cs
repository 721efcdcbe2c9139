using Microsoft.Extensions.Logging;
using MiniMilvus.Core.Events;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Woodpecker.Metadata;
using MiniMilvus.Woodpecker.Objects;

namespace MiniMilvus.Woodpecker;

/// <summary>
/// Stores logs in an object store, so no disk is needed. Blocks are uploaded concurrently and acknowledged in order. Old writers are fenced
/// by conditional puts, or by a lock in the metadata store if the object store answers such puts with 501 Not Implemented (see
/// <see cref="ObjectFences"/>). Two instances that share the same stores behave like separate processes. <c>writerId</c> must be unique to
/// this instance.
/// </summary>
public sealed class ObjectWoodpecker(
    IObjectStore objects, IMetaStore meta, WoodpeckerOptions options, TimeProvider time, IStationSink stations, string writerId,
    ObjectFence fence = ObjectFence.ConditionalPut,
    ILogger? logger = null)
    : WoodpeckerEngine(new LogMetadata(meta, options, time, writerId),
        metadata => new ObjectBackend(objects, metadata, options, time, fence), options, time, stations, logger);
