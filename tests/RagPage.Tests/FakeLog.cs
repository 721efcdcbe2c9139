using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace MiniMilvus.RagPage.Tests;

/// <summary>A minimal /webui/: a drawing module and an event stream.</summary>
internal sealed class FakeLog : IAsyncDisposable
{
    private const string Module = """
        export class Pace {}
        export const paceControls = () => document.createElement('div');
        export const waitedBriefly = () => '';
        export function mountLegend() {}
        export function connect() {
          const events = new EventSource('/webui/events');
          return { events, searches: [], onChange: () => () => {}, close() { events.close(); } };
        }
        export function mountTape(host, { pipeline }) {
          pipeline.events.onmessage = event => { host.textContent = event.data; };
          return { choose() {}, close() {} };
        }
        """;

    private readonly WebApplication _app;

    private FakeLog(WebApplication app)
    {
        _app = app;
        app.MapGet("/webui/tape.js", () => IsThere ? Results.Text(Module, "text/javascript") : Results.NotFound());
        app.MapGet("/webui/events", async context =>
        {
            context.Response.ContentType = "text/event-stream";
            await context.Response.WriteAsync($"data: written to {context.Request.Host}\n\n");
            await context.Response.Body.FlushAsync();
            await Task.Delay(Timeout.Infinite, context.RequestAborted).ContinueWith(_ => { }, TaskScheduler.Default);
        });
    }

    public string Address => new Uri(_app.Urls.Single()).Authority;

    public bool IsThere { get; set; } = true;

    public static async Task<FakeLog> StartAsync()
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        builder.Services.AddRoutingCore();
        var app = builder.Build();
        var log = new FakeLog(app);
        await app.StartAsync();
        return log;
    }

    public async ValueTask DisposeAsync()
    {
        using var now = new CancellationTokenSource(TimeSpan.FromMilliseconds(100));
        await _app.StopAsync(now.Token);
        await _app.DisposeAsync();
    }
}
