using System.Net.Sockets;

namespace MiniMilvus.Host.Http;

/// <summary>
/// Answers health checks while a process stands by or waits for another service. The server cannot do this, because it opens all its ports
/// at once, and other roles recognize a standby by its closed port.
/// </summary>
internal sealed class WaitingPort(HostOptions options) : IAsyncDisposable
{
    private WebApplication? _app;

    /// <summary>The body of the reply to <c>/healthz</c>.</summary>
    public string State { get; set; } = "waiting";

    /// <summary>Does nothing if the port is taken: a standby may have the same ports as the active coordinator.</summary>
    public async Task OpenAsync(CancellationToken ct)
    {
        if (_app is not null || options.HttpPort == 0)
        {
            return;
        }

        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(ListenAddress.Of(options), options.HttpPort));
        _app = builder.Build();
        _app.Run(context =>
        {
            var isLivenessCheck = context.Request.Path == "/livez";
            context.Response.StatusCode = isLivenessCheck ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable;
            return context.Response.WriteAsync(isLivenessCheck ? "OK" : State);
        });
        try
        {
            await _app.StartAsync(ct);
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            await DisposeAsync(); // The server reports the conflict if it persists.
        }
    }

    /// <summary>Releases the port. It can be opened again.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_app is { } app)
        {
            _app = null;
            await app.StopAsync(new CancellationToken(canceled: true));
            await app.DisposeAsync();
        }
    }
}
