using System.Collections;
using System.Diagnostics.Metrics;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Telemetry;
using MiniMilvus.Host.Http;
using MiniMilvus.Host.Wiring;
using OpenTelemetry.Exporter;
using OpenTelemetry.Metrics;
using OpenTelemetry.Trace;

namespace MiniMilvus.Host.Telemetry;

/// <summary>
/// Metrics and traces by OpenTelemetry: Prometheus text at <c>/metrics</c>, and both over OTLP where the usual environment variables name a
/// collector.
/// </summary>
internal static class TelemetryServices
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

    /// <returns>What the stations report to; null when nobody collects traces.</returns>
    public static StationTraces? AddTelemetry(this WebApplicationBuilder builder, bool mayExport)
    {
        var settings = Environment.GetEnvironmentVariables().Cast<DictionaryEntry>()
            .Select(e => new KeyValuePair<string, string?>((string)e.Key, e.Value as string))
            .Where(e => mayExport && e.Key.StartsWith(Prefix, StringComparison.Ordinal)).ToDictionary();
        builder.Configuration.AddInMemoryCollection(settings);
        var telemetry = builder.Services.AddOpenTelemetry().WithMetrics(metrics =>
        {
            metrics.AddMeter(s_meters).AddView(ViewOf).AddPrometheusExporter(o =>
            {
                // The names are those that dashboards know.
                o.TranslationStrategy = PrometheusAspNetCoreTranslationStrategy.UnderscoreEscapingWithoutSuffixes;
                (o.ScopeInfoEnabled, o.TargetInfoEnabled, o.ScrapeResponseCacheDurationMilliseconds) = (false, false, 0);
            });
            if (IsExported(settings, "METRICS"))
            {
                metrics.AddOtlpExporter(UseOwnEndpoint(settings, "METRICS"));
            }
        });
        if (!IsExported(settings, "TRACES"))
        {
            return null;
        }

        telemetry.WithTracing(traces => traces.AddSource(StationTraces.Source)
            // Only API calls to this server. The servers of a rehearsal have no tracer.
            .AddAspNetCoreInstrumentation(o => o.Filter = request => request.RequestServices.GetService<TracerProvider>() is not null
                && (request.Request.Protocol == HttpProtocol.Http2 || RestEndpoint.Has(request.Request.Path)))
            .AddOtlpExporter(UseOwnEndpoint(settings, "TRACES")));
        return new StationTraces(TimeProvider.System);
    }

    /// <summary>Starts to count, before the roles do.</summary>
    public static void MapTelemetry(this WebApplication app)
    {
        app.Services.GetRequiredService<MeterProvider>();
        app.MapPrometheusScrapingEndpoint(MetricsPath);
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
