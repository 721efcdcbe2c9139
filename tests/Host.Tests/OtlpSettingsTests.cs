using MiniMilvus.Core.Errors;
using MiniMilvus.Host.Telemetry;
using OpenTelemetry.Exporter;

namespace MiniMilvus.Host.Tests;

/// <summary>The variables are written without their prefix, OTEL_EXPORTER_OTLP_.</summary>
public sealed class OtlpSettingsTests
{
    private const string Prefix = "OTEL_EXPORTER_OTLP_";

    [Theory]
    [InlineData("HEADERS", "key=general", "key=traces")]
    [InlineData("PROTOCOL", "grpc", "http/protobuf")]
    [InlineData("TIMEOUT", "1000", "2000")]
    public void Variable_of_a_signal_replaces_the_general_one_for_that_signal_only(string name, string general, string own)
    {
        string[] variables = ["ENDPOINT=http://127.0.0.1:1", $"{name}={general}", $"TRACES_{name}={own}", $"METRICS_{name}="];
        Assert.Equal(own, Read("TRACES", variables)!.Configuration[Prefix + name]);
        Assert.Equal(general, Read("METRICS", variables)!.Configuration[Prefix + name]);
    }

    [Fact]
    public void Empty_endpoint_exports_nothing()
    {
        Assert.Null(Read("TRACES", "ENDPOINT="));
        Assert.Null(Read("TRACES", "TRACES_ENDPOINT=", "METRICS_ENDPOINT=http://127.0.0.1:1"));
    }

    [Fact]
    public void Endpoint_of_a_signal_is_used_as_it_is()
    {
        var exporter = new OtlpExporterOptions();
        Read("TRACES", "ENDPOINT=", "TRACES_ENDPOINT=http://127.0.0.1:1/spans")!.ConfigureExporter(exporter);
        Assert.Equal(new Uri("http://127.0.0.1:1/spans"), exporter.Endpoint);
    }

    [Theory]
    [InlineData("ENDPOINT", "127.0.0.1:1"), InlineData("ENDPOINT", "localhost:1"), InlineData("TRACES_ENDPOINT", "/v1/traces")]
    public void Endpoint_that_is_not_an_http_url_is_rejected(string name, string address)
    {
        var error = Assert.Throws<MiniMilvusException>(() => Read("TRACES", $"{name}={address}"));
        Assert.StartsWith($"{Prefix}{name}: expected a URL", error.Message, StringComparison.Ordinal);
    }

    private static OtlpSettings? Read(string signal, params string[] variables) => OtlpSettings.Read(
        variables.Select(variable => variable.Split('=', 2)).ToDictionary(parts => Prefix + parts[0], string? (parts) => parts[1]), signal);
}
