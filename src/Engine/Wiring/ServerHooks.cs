using MiniMilvus.Core.Events;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Host;
using MiniMilvus.Storage.Imports;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Engine.Wiring;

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

    /// <summary>Acquires the coordinator's lease in a process that restarts its roles after an outage.</summary>
    public Candidate? Candidate { get; init; }

    /// <summary>Runs while a node stands by. The server sets it, because the warm-up needs ports.</summary>
    public Func<HostOptions, TimeProvider, ILogger, CancellationToken, Task>? WarmUpStandby { get; init; }

    /// <summary>Whether the start waits, instead of failing, while another server owns the metadata in the bucket.</summary>
    public bool WaitsForBucket { get; init; }

    /// <summary>Told how long the takeover of the metadata in the bucket lasted, if it had to wait for a lease.</summary>
    public Action<TimeSpan> WaitedForLease { get; init; } = _ => { };

    /// <summary>Called when a coordinator begins to wait as a standby.</summary>
    public Action StandingBy { get; init; } = () => { };

    /// <summary>Called when the stores are open, just before the ports are.</summary>
    public Func<ValueTask> BeforeListening { get; init; } = () => default;
}
