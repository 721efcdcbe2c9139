using MiniMilvus.Host.Security;

namespace MiniMilvus.Host.Tests;

/// <summary>An in-process coordinator that requires mutual TLS and accepts the secrets "current" and "alternate".</summary>
public sealed class SecuredCoordinator : IAsyncLifetime
{
    private readonly TemporaryFolder _folder = new();
    private MiniMilvusServer _server = null!;

    public string Address => _server.RoleAddress;

    /// <summary>The settings of a query node that may join.</summary>
    public HostOptions Node => With(Certificates) with
    {
        Roles = Roles.QueryNode, CoordinatorAddress = Address, DataFolder = _folder.Path, RoleSecret = "current",
    };

    internal CertificateFolder Certificates { get; } = new();

    public async ValueTask InitializeAsync() => _server = await MiniMilvusServer.StartAsync(
        With(Certificates) with
        {
            Roles = Roles.Coordinator, DataFolder = _folder.Path, RoleSecret = "current", AlternateRoleSecret = "alternate",
        },
        default);

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        Certificates.Dispose();
        _folder.Delete();
    }

    internal static HostOptions With(CertificateFolder files) => new()
    {
        GrpcPort = 0,
        HttpPort = 0,
        LogToConsole = false,
        Security = new SecurityOptions { InternalTlsEnabled = true },
        InternalTls = new() { ServerPemPath = files.Server, ServerKeyPath = files.ServerKey, CaPemPath = files.Authority },
    };
}
