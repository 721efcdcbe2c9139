using Microsoft.Extensions.Logging;
using MiniMilvus.Core.Events;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Woodpecker.Local;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker;

/// <summary>
/// Stores logs in a folder on a local disk, or on a network file system that honors flushes. Several processes may share the folder and the
/// metadata: one writes a log and the others read it. <c>writerId</c> must be unique to this instance.
/// </summary>
public sealed class LocalWoodpecker(IDisk disk, IMetaStore meta, WoodpeckerOptions options, TimeProvider time, IStationSink stations,
    string writerId, ILogger? logger = null)
    : WoodpeckerEngine(new LogMetadata(meta, options, time, writerId), metadata => new LocalBackend(disk, metadata, options, time), options,
        time, stations, logger);
