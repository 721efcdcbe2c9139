using MiniMilvus.Core.Concurrency;
using MiniMilvus.Proxy.Grpc;
using MiniMilvus.Proxy.Import;
using MiniMilvus.Proxy.Subscriptions;

namespace MiniMilvus.Proxy;

/// <summary>
/// The proxy: speaks Milvus's protocol, checks and routes rows, plans and reduces searches. It holds no state but its view of the
/// catalog, so any number of them may run. The host maps <see cref="Service"/> on its gRPC port.
/// </summary>
public sealed class ProxyRole : IDisposable
{
    private readonly ProxyMetrics _metrics = new();
    private readonly ProxyOptions _options;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly ImportRunner? _imports;

    public ProxyRole(ProxyDependencies dependencies)
    {
        _options = dependencies.Options;
        _time = dependencies.Time;
        _logger = dependencies.Loggers.CreateLogger<ProxyRole>();
        Handlers = ProxyServices.Compose(dependencies, _metrics);
        _imports = ProxyServices.Importing(dependencies, Handlers.ImportedRows);
        Service = new MilvusGrpcService(Handlers)
        {
            Subscriptions = dependencies.Subscriptions is { } sources ? new SubscriptionGrpcService(dependencies, sources, _metrics) : null,
        };
    }

    /// <summary>The Milvus API; one instance serves every call.</summary>
    public MilvusGrpcService Service { get; }

    internal ProxyHandlers Handlers { get; }

    /// <summary>The proxy works when it is called, and on imports; this ends when cancelled.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        Log.Started(_logger, _options.Version);
        try
        {
            await using var reporting = new BackgroundTask(token => Service.Subscriptions?.RunAsync(token) ?? Task.CompletedTask);
            reporting.Start();
            await (_imports?.RunAsync(ct) ?? Task.Delay(Timeout.InfiniteTimeSpan, _time, ct));
        }
        catch (OperationCanceledException) when (ct.IsCancellationRequested)
        {
            // As its owner wants.
        }

        Log.Stopped(_logger);
    }

    public void Dispose()
    {
        Service.Subscriptions?.Dispose();
        _metrics.Dispose();
    }
}
