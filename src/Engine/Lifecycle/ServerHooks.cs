using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Host;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Imports;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Engine.Lifecycle;

/// <summary>What the program that starts a server, such as samples/Experiments, may observe or replace. No setting reaches it.</summary>
internal sealed record ServerHooks
{
    public static readonly ServerHooks None = new();

    /// <summary>Also receives the events of all stations.</summary>
    public IStationSink? Stations { get; init; }

    /// <summary>Replaces the S3 client.</summary>
    public IObjectStore? Bucket { get; init; }

    /// <summary>Replaces the etcd client.</summary>
    public IMetaStore? SharedMeta { get; init; }

    /// <summary>False ignores the environment variables that name a collector.</summary>
    public bool ExportsTelemetry { get; init; } = true;

    /// <summary>Wraps the object store, local or remote.</summary>
    public Func<IObjectStore, IObjectStore> Objects { get; init; } = store => store;

    /// <summary>Wraps the files that imports read.</summary>
    public Func<IImportFiles, IImportFiles> Imports { get; init; } = files => files;

    /// <summary>Wraps the query node's log reader.</summary>
    public Func<ILogReader, ILogReader> QueryLog { get; init; } = reader => reader;

    /// <summary>Wraps the data node's log reader.</summary>
    public Func<ILogReader, ILogReader> DataLog { get; init; } = reader => reader;

    /// <summary>Wraps the object store of the query node, below its cache, and that of the data node.</summary>
    public Func<Roles, IObjectStore, IObjectStore> SegmentFiles { get; init; } = (_, store) => store;

    /// <summary>Wraps the coordinator that the other roles of this process call.</summary>
    public Func<ICoordinator, CatalogView, ICoordinator> Coordinator { get; init; } = (coordinator, _) => coordinator;

    /// <summary>Wraps each streaming node that this process calls. Disposing the result closes the connection to a remote one.</summary>
    public Func<IStreamingHandler, IStreamingHandler> Owner { get; init; } = owner => owner;

    /// <summary>Wraps each query node that the proxy calls.</summary>
    public Func<IQueryNode, IQueryNode> Queries { get; init; } = node => node;

    /// <summary>The sizes of the metadata journal in a folder.</summary>
    public EmbeddedMetaStoreOptions Journal { get; init; } = new() { JournalReserveBytes = 4 << 20 };

    /// <summary>Replaces the rehearsal that runs while a node stands by.</summary>
    public Func<HostOptions, TimeProvider, ILogger, CancellationToken, Task>? WarmUpStandby { get; init; }

    /// <summary>Told how long the takeover of the metadata in the bucket lasted, if it had to wait for a lease.</summary>
    public Action<TimeSpan> WaitedForLease { get; init; } = _ => { };
}
