using MiniMilvus.Core.Errors;
using OpenTelemetry.Exporter;

namespace MiniMilvus.Host.Telemetry;

/// <summary>
/// The OpenTelemetry variables for one signal. The library's exporter for one signal reads only the general variables, such as
/// OTEL_EXPORTER_OTLP_HEADERS, so the signal's own, such as OTEL_EXPORTER_OTLP_TRACES_HEADERS, replace them here.
/// </summary>
internal sealed class OtlpSettings
{
    private const string General = "OTEL_EXPORTER_OTLP_";

    private readonly Uri? _ownEndpoint;

    private OtlpSettings(IConfiguration configuration, Uri? ownEndpoint)
    {
        Configuration = configuration;
        _ownEndpoint = ownEndpoint;
    }

    public IConfiguration Configuration { get; }

    /// <summary>Null if the signal is not exported. An empty variable counts as unset, as the specification requires.</summary>
    /// <param name="signal">METRICS or TRACES.</param>
    public static OtlpSettings? Read(IReadOnlyDictionary<string, string?> environment, string signal)
    {
        var variables = environment
            .Where(variable => variable.Key.StartsWith("OTEL_", StringComparison.Ordinal) && !string.IsNullOrWhiteSpace(variable.Value))
            .ToDictionary();
        var own = $"{General}{signal}_";
        var hasOwnEndpoint = variables.ContainsKey($"{own}ENDPOINT");
        var endpointName = hasOwnEndpoint ? $"{own}ENDPOINT" : $"{General}ENDPOINT";
        if (!variables.TryGetValue(endpointName, out var address)
            || variables.GetValueOrDefault($"OTEL_{signal}_EXPORTER") == "none"
            || string.Equals(variables.GetValueOrDefault("OTEL_SDK_DISABLED"), "true", StringComparison.OrdinalIgnoreCase))
        {
            return null;
        }

        // The library would ignore an invalid address, and export to its default.
        if (!Uri.TryCreate(address, UriKind.Absolute, out var endpoint) || endpoint.Scheme is not ("http" or "https"))
        {
            throw MiniMilvusException.Invalid($"{endpointName}: expected a URL that begins with http:// or https://");
        }

        var overrides = variables
            .Where(variable => variable.Key.StartsWith(own, StringComparison.Ordinal))
            .ToDictionary(variable => General + variable.Key[own.Length..], variable => variable.Value);
        var configuration = new ConfigurationBuilder().AddInMemoryCollection(variables).AddInMemoryCollection(overrides).Build();
        return new OtlpSettings(configuration, hasOwnEndpoint ? endpoint : null);
    }

    /// <summary>The library appends the signal's path to a configured endpoint, but not to one that is set in code.</summary>
    public void ConfigureExporter(OtlpExporterOptions exporter)
    {
        if (_ownEndpoint is not null)
        {
            exporter.Endpoint = _ownEndpoint;
        }
    }
}
