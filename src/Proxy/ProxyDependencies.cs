using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Proxy.Access;
using MiniMilvus.Proxy.Figures;
using MiniMilvus.Proxy.Import;
using MiniMilvus.Proxy.Reading;
using MiniMilvus.Proxy.Subscriptions;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Proxy;

/// <summary>What the proxy works with. The catalog view must be kept running by its owner.</summary>
public sealed record ProxyDependencies(
    ICoordinator Coordinator,
    CatalogView Catalog,
    AccessControl Access,
    IWriteClient Streaming,
    IQueryRouter QueryNodes,
    IObjectStore Files,
    TimeProvider Time,
    IStationSink Stations,
    ILoggerFactory Loggers,
    ProxyOptions Options)
{
    /// <summary>The largest entry that the log accepts.</summary>
    public int LogEntryBytesMax { get; init; } = Options.MessageBytesMax;

    /// <summary>Reads the deployment's random id, which keeps its generated keys apart from those of others.</summary>
    public required Func<CancellationToken, ValueTask<string?>> ReadDeploymentId { get; init; }

    /// <summary>For the unflushed keys of a collection that is not loaded. It must be able to start anywhere.</summary>
    public required ILogReader Log { get; init; }

    /// <summary>Where calls reserve what they hold.</summary>
    public MessageRoom Room { get; init; } = MessageRoom.Unbounded;

    /// <summary>Null = imports are refused.</summary>
    public ImportPlace? Imports { get; init; }

    /// <summary>Null = subscriptions are not served.</summary>
    public SubscriptionSources? Subscriptions { get; init; }

    /// <summary>Measures the hosting process. Null = GetMetrics reports no hardware.</summary>
    public Func<ProcessStatus>? MeasureProcess { get; init; }

    internal AskOpenShards AskOpenShards { get; init; } = (_, _) => throw MiniMilvusException.Unavailable("no query node is connected");

    /// <summary>Returns the broken link that affects this process, or null.</summary>
    internal Func<string?> FindProblem { get; init; } = () => null;
}
