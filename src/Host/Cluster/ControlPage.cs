using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Hosting;
using MiniMilvus.Core.Errors;
using MiniMilvus.Host.Http;
using MiniMilvus.Host.Security;
using MiniMilvus.LiveView;

namespace MiniMilvus.Host.Cluster;

/// <summary>
/// Serves the cluster page of <c>cluster up</c>, with controls that inject and repair faults. The supervisor serves it, on loopback
/// only, so it survives the loss of any node.
/// </summary>
internal sealed class ControlPage : IAsyncDisposable
{
    private readonly WebApplication _app;
    private readonly PageLogin? _login;

    private ControlPage(WebApplication app, PageLogin? login) => (_app, _login) = (app, login);

    public string Url => $"{_app.Urls.Single()}/webui/{WebUi.ClusterPage}";

    /// <summary>Errors: Conflict if the port is in use.</summary>
    public static async Task<ControlPage> StartAsync(
        HostOptions options, int port, Supervisor supervisor, SupervisorView view, TimeProvider time, CancellationToken ct)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, port));
        builder.Services.AddRoutingCore().AddSingleton<IHostLifetime>(new NoSignals());
        var page = new ControlPage(builder.Build(), options.Security.AuthorizationEnabled ? new PageLogin(supervisor, time) : null);
        if (options.Security.ServesOnlyOwner)
        {
            page._app.Use(new OwnerCheck().InvokeAsync);
        }

        if (page._login is { } login)
        {
            page._app.Use(login.InvokeAsync);
        }

        new WebUi(new OwnAddress(options).Refuse, showsNames: true).Map(page._app, hub: null, view.ReadAsync);

        // AllowedHosts is ignored here: a site that may read the page must not be able to kill a node.
        var controls = new WebUi(new OwnAddress(new HostOptions()).Refuse, showsNames: true);
        controls.MapControl(page._app, "kill", supervisor.KillAsync);
        controls.MapControl(page._app, "pause", Immediate(supervisor.Pause));
        controls.MapControl(page._app, "resume", Immediate(supervisor.Resume));
        controls.MapLinkControl(page._app, "cut", (node, peer) => supervisor.Cut(node, peer, isRefused: false));
        controls.MapLinkControl(page._app, "refuse", (node, peer) => supervisor.Cut(node, peer, isRefused: true));
        controls.MapLinkControl(page._app, "repair", supervisor.Repair);
        try
        {
            await page._app.StartAsync(ct);
            return page;
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            await page.DisposeAsync();
            throw MiniMilvusException.Conflict(ErrorReason.NotReady, $"the cluster page cannot listen on {ClusterLayout.AddressOf(port)}: "
                + $"{e.GetBaseException().Message} (--grpc-port moves the cluster's ports)");
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _app.StopAsync(new CancellationToken(canceled: true));
        await _app.DisposeAsync();
        _login?.Dispose();
    }

    private static Func<string, CancellationToken, Task> Immediate(Action<string> control) => (node, _) =>
    {
        control(node);
        return Task.CompletedTask;
    };

    /// <summary>The default lifetime would swallow the second Ctrl-C, which must end the supervisor at once.</summary>
    private sealed class NoSignals : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
