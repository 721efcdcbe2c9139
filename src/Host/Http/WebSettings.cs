using System.Net;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Host.Security;
using MiniMilvus.Host.Telemetry;

namespace MiniMilvus.Host.Http;

/// <summary>The checked settings of the ports. Reading them is quick, and rejects invalid ones before any store opens.</summary>
/// <param name="RoleTls">Null if calls between roles are not encrypted.</param>
internal sealed record WebSettings(
    IPAddress Address, OwnAddress Own, ApiPort Api, PortPolicy Policy, RoleTls? RoleTls, TelemetryServices Telemetry) : IDisposable
{
    public static WebSettings Read(ServerSetup setup)
    {
        var (options, time) = (setup.Options, setup.Platform.Time);
        var address = ListenAddress.Of(options);
        var logger = setup.Logs.CreateLogger<MiniMilvusServer>();
        var roleTls = RoleTls.Load(options, time);
        roleTls?.Logger = logger;
        var policy = new PortPolicy(options, roleTls);
        var tls = options.Security.TlsMode == 0
            ? null
            : new TlsPort(new ServerCertificate(options.Tls, options.Security.TlsMode == 2, time), time);
        tls?.LogTo(logger);
        var own = new OwnAddress(options);
        var api = new ApiPort(tls, new RestOrigins(options.RestOrigins, own), time);
        return new(address, own, api, policy, roleTls, new TelemetryServices(setup.Hooks.ExportsTelemetry));
    }

    public void Dispose() => Telemetry.Dispose();
}
