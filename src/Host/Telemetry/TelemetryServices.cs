using System.Collections;
using System.Diagnostics.Metrics;
using MiniMilvus.Engine.Telemetry;
using MiniMilvus.Host.Http;
using MiniMilvus.Host.Wiring;
using OpenTelemetry;
using OpenTelemetry.Exporter;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;

namespace MiniMilvus.Host.Telemetry;

/// <summary>
/// Metrics and traces by OpenTelemetry: Prometheus text at <c>/metrics</c>, and both over OTLP where the usual environment variables name a
/// collector.
/// </summary>
internal sealed class TelemetryServices : IDisposable
{
    private const string MetricsPath = "/metrics";
    private const int FixedSeriesMax = 64;
    private static readonly string[] s_meters = ["MiniMilvus.*", "System.Runtime"];
    private static readonly double[] s_milliseconds = [0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10000];

    /// <summary>
    /// Parts of the names of metrics that have a series per RPC, channel, node or collection. The SDK preallocates 2,000 series for each
    /// metric, about 150 KB, so all others get <see cref="FixedSeriesMax"/>.
    /// </summary>
    private static readonly string[] s_manySeries =
        ["_proxy_req_", "_streamingnode_", "_cluster_", "_object_", "_checkpoint_lag", "_recall", ".exceptions"];

    private readonly OtlpSettings? _metricsExport;
    private readonly OtlpSettings? _tracesExport;
    private MeterProvider? _metrics;

    /// <summary>Only reads and checks the environment variables.</summary>
    public TelemetryServices(bool mayExport)
    {
        if (!mayExport)
        {
            return;
        }

        var environment = Environment.GetEnvironmentVariables().Cast<DictionaryEntry>()
            .ToDictionary(e => (string)e.Key, e => e.Value as string);
        _metricsExport = OtlpSettings.Read(environment, "METRICS");
        _tracesExport = OtlpSettings.Read(environment, "TRACES");
        Traces = _tracesExport is null ? null : new StationTraces(TimeProvider.System);
    }

    /// <summary>What the stations report to; null if traces are not collected.</summary>
    public StationTraces? Traces { get; }

    /// <summary>Counters miss everything that happens before the first call.</summary>
    public MeterProvider StartCounting()
    {
        if (_metrics is not null)
        {
            return _metrics;
        }

        var metrics = Sdk.CreateMeterProviderBuilder().AddMeter(s_meters).AddView(ViewOf).AddPrometheusExporter(o =>
        {
            // The names are those that dashboards know.
            o.TranslationStrategy = PrometheusAspNetCoreTranslationStrategy.UnderscoreEscapingWithoutSuffixes;
            (o.ScopeInfoEnabled, o.TargetInfoEnabled, o.ScrapeResponseCacheDurationMilliseconds) = (false, false, 0);
        });
        if (_metricsExport is not null)
        {
            metrics.ConfigureServices(services => services.AddSingleton(_metricsExport.Configuration))
                .ConfigureResource(NameProcess)
                .AddOtlpExporter(_metricsExport.ConfigureExporter);
        }

        return _metrics = metrics.Build();
    }

    public void AddTracing(WebApplicationBuilder builder)
    {
        if (_tracesExport is null)
        {
            return;
        }

        builder.Configuration.AddConfiguration(_tracesExport.Configuration);
        builder.Services.AddOpenTelemetry().ConfigureResource(NameProcess).WithTracing(traces => traces.AddSource(StationTraces.Source)
            // Only API calls to this server. The servers of a rehearsal have no tracer.
            .AddAspNetCoreInstrumentation(o => o.Filter = request => request.RequestServices.GetService<TracerProvider>() is not null
                && (request.Request.Protocol == HttpProtocol.Http2 || RestEndpoint.Has(request.Request.Path)))
            .AddOtlpExporter(_tracesExport.ConfigureExporter));
    }

    public void Map(IEndpointRouteBuilder endpoints) =>
        endpoints.MapPrometheusScrapingEndpoint(MetricsPath, StartCounting(), configureBranchedPipeline: null, optionsName: null);

    public void Dispose()
    {
        _metrics?.Dispose();
        Traces?.Dispose();
    }

    /// <summary>The library generates one instance id per process. The user's variables come last, so they override both.</summary>
    private static void NameProcess(ResourceBuilder resource) => resource.AddService("minimilvus").AddEnvironmentVariableDetector();

    private static MetricStreamConfiguration ViewOf(Instrument instrument)
    {
        var isOurs = instrument.Meter.Name.StartsWith("MiniMilvus.", StringComparison.Ordinal);
        var view = isOurs && instrument is Histogram<double> or Histogram<long>
            ? new ExplicitBucketHistogramConfiguration { Boundaries = s_milliseconds }
            : new MetricStreamConfiguration();
        view.CardinalityLimit = s_manySeries.Any(instrument.Name.Contains) ? null : FixedSeriesMax;
        return StandbyWarmUp.IsRehearsal ? MetricStreamConfiguration.Drop : view;
    }
}
