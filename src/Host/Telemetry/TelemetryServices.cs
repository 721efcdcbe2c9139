using System.Collections;
using System.Diagnostics.Metrics;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Telemetry;
using MiniMilvus.Host.Http;
using MiniMilvus.Host.Wiring;
using OpenTelemetry;
using OpenTelemetry.Exporter;
using OpenTelemetry.Metrics;
using OpenTelemetry.Trace;

namespace MiniMilvus.Host.Telemetry;

/// <summary>
/// Metrics and traces by OpenTelemetry: Prometheus text at <c>/metrics</c>, and both over OTLP where the usual environment variables name a
/// collector.
/// </summary>
internal sealed class TelemetryServices : IDisposable
{
    private const string Prefix = "OTEL_";
    private const string Endpoint = "OTEL_EXPORTER_OTLP_ENDPOINT";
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

    private readonly Dictionary<string, string?> _settings;
    private readonly Action<OtlpExporterOptions>? _metricsExporter;
    private readonly Action<OtlpExporterOptions>? _tracesExporter;
    private MeterProvider? _metrics;

    /// <summary>Only reads and checks the environment variables.</summary>
    public TelemetryServices(bool mayExport)
    {
        _settings = Environment.GetEnvironmentVariables().Cast<DictionaryEntry>()
            .Where(e => mayExport && ((string)e.Key).StartsWith(Prefix, StringComparison.Ordinal))
            .ToDictionary(e => (string)e.Key, e => e.Value as string);
        _metricsExporter = IsExported(_settings, "METRICS") ? UseOwnEndpoint(_settings, "METRICS") : null;
        _tracesExporter = IsExported(_settings, "TRACES") ? UseOwnEndpoint(_settings, "TRACES") : null;
        Traces = _tracesExporter is null ? null : new StationTraces(TimeProvider.System);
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
        if (_metricsExporter is not null)
        {
            metrics.AddOtlpExporter(_metricsExporter);
        }

        return _metrics = metrics.Build();
    }

    public void AddTracing(WebApplicationBuilder builder)
    {
        if (_tracesExporter is null)
        {
            return;
        }

        builder.Configuration.AddInMemoryCollection(_settings);
        builder.Services.AddOpenTelemetry().WithTracing(traces => traces.AddSource(StationTraces.Source)
            // Only API calls to this server. The servers of a rehearsal have no tracer.
            .AddAspNetCoreInstrumentation(o => o.Filter = request => request.RequestServices.GetService<TracerProvider>() is not null
                && (request.Request.Protocol == HttpProtocol.Http2 || RestEndpoint.Has(request.Request.Path)))
            .AddOtlpExporter(_tracesExporter));
    }

    public void Map(IEndpointRouteBuilder endpoints) =>
        endpoints.MapPrometheusScrapingEndpoint(MetricsPath, StartCounting(), configureBranchedPipeline: null, optionsName: null);

    public void Dispose()
    {
        _metrics?.Dispose();
        Traces?.Dispose();
    }

    private static bool IsExported(Dictionary<string, string?> settings, string signal) =>
        (settings.ContainsKey(Endpoint) || settings.ContainsKey(EndpointOf(signal)))
        && settings.GetValueOrDefault($"OTEL_{signal}_EXPORTER") != "none"
        && !string.Equals(settings.GetValueOrDefault("OTEL_SDK_DISABLED"), "true", StringComparison.OrdinalIgnoreCase);

    private static string EndpointOf(string signal) => $"OTEL_EXPORTER_OTLP_{signal}_ENDPOINT";

    /// <summary>An exporter for one signal reads only the general variable, and would send to its default address instead.</summary>
    private static Action<OtlpExporterOptions> UseOwnEndpoint(Dictionary<string, string?> settings, string signal)
    {
        if (settings.GetValueOrDefault(EndpointOf(signal)) is not { Length: > 0 } text)
        {
            return _ => { };
        }

        return Uri.TryCreate(text, UriKind.Absolute, out var endpoint)
            ? exporter => exporter.Endpoint = endpoint
            : throw MiniMilvusException.Invalid($"{EndpointOf(signal)}: expected an absolute URL");
    }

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
