using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.FileProviders;
using Microsoft.Extensions.Logging;
using MiniMilvus.Host.Security;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Server;

namespace MiniMilvus.Rag.Web;

/// <summary>The components behind the page.</summary>
/// <param name="CountPassagesAsync">Counts the passages in the database, including every acknowledged write.</param>
/// <param name="DataFolder">Uploads are stored in a subfolder until they are indexed.</param>
internal sealed record PageParts(
    ILibrary Library, IDatabaseServer Server, Func<CancellationToken, Task<long>> CountPassagesAsync, string DataFolder)
{
    public PageLimits Limits { get; init; } = new();
    public bool IsOwnerOnly { get; init; } = true;
    public HttpAssistants? Assistants { get; init; }
}

/// <summary>The page: a small web server on the loopback address.</summary>
internal sealed class PageServer : IAsyncDisposable
{
    public const int DefaultPort = 19531;

    private readonly WebApplication _app;
    private readonly IndexingJobs _jobs;
    private readonly RestartRetry _restarts;
    private readonly IDisposable[] _owned;

    private PageServer(WebApplication app, IndexingJobs jobs, RestartRetry restarts, params IDisposable[] owned)
    {
        (_app, _jobs, _restarts, _owned) = (app, jobs, restarts, owned);
        Address = new Uri(app.Urls.Single());
    }

    public Uri Address { get; }

    /// <summary>Starts the server on the given port, or on a free one if that is in use; see <see cref="Address"/>.</summary>
    public static async Task<PageServer> StartAsync(PageParts parts, int port, CancellationToken ct)
    {
        try
        {
            return await ListenAsync(parts, port, ct);
        }
        catch (IOException) when (port != 0)
        {
            return await ListenAsync(parts, port: 0, ct);
        }
    }

    /// <summary>
    /// Runs background indexing and shows its progress. A job that the user starts interrupts it; <paramref name="work"/> then restarts.
    /// </summary>
    /// <param name="progress">Also receives the progress.</param>
    public Task ReadAsync(
        string name,
        IProgress<IndexingProgress> progress,
        Func<IProgress<IndexingProgress>, CancellationToken, Task> work,
        CancellationToken ct) =>
        _jobs.RunBehindAsync(
            name, progress,
            (onPage, turn) => _restarts.RunAsync(again => work(onPage, again), turn),
            ct);

    public async ValueTask DisposeAsync()
    {
        await _jobs.DisposeAsync();
        await _app.StopAsync();
        foreach (var owned in _owned)
        {
            owned.Dispose();
        }
        await _app.DisposeAsync();
    }

    /// <summary>A web application on loopback that rejects requests from other origins.</summary>
    public static WebApplication Build(int port, bool isOwnerOnly, Action<IServiceCollection> configure)
    {
        // The other builders read settings files and environment variables that are not meant for this page.
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions { ContentRootPath = AppContext.BaseDirectory });
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            kestrel.Limits.MaxRequestBodySize = PageLimits.BodyBytesMax;
            kestrel.Listen(IPAddress.Loopback, port);
        });
        configure(builder.Services.AddRoutingCore());
        builder.Logging.ClearProviders();
        var app = builder.Build();
        if (isOwnerOnly)
        {
            app.Use(new OwnerCheck("To serve others, start it with --allow-other-accounts.").InvokeAsync);
        }

        app.Use(ErrorReplies.HandleAsync);
        app.Use(OwnOrigin.RequireAsync);
        return app;
    }

    private static async Task<PageServer> ListenAsync(PageParts parts, int port, CancellationToken ct)
    {
        // Without MCP sessions, clients can continue with the store's next owner.
        var app = Build(port, parts.IsOwnerOnly, services => services
            .ConfigureHttpJsonOptions(json => PageJson.Configure(json.SerializerOptions))
            .AddMcpServer().WithHttpTransport(http =>
            {
                http.Stateless = true;
                http.ConfigureSessionOptions = parts.Assistants is { } assistants ? assistants.ConfigureAsync : null;
            }));
        var jobs = new IndexingJobs();
        var log = new LogForwarder(parts.Server, app.Lifetime.ApplicationStopping);
        var incoming = new IncomingFiles(Path.Combine(parts.DataFolder, "incoming"), parts.Limits);
        try
        {
            app.Use(PageHeaders.AddAsync);
            var assets = new PhysicalFileProvider(Path.Combine(AppContext.BaseDirectory, "Web", "Assets"));
            app.UseDefaultFiles(new DefaultFilesOptions { FileProvider = assets });
            app.UseStaticFiles(new StaticFileOptions { FileProvider = assets });
            var restarts = new RestartRetry(parts.Server);
            LibraryEndpoints.Map(app, parts.Library, restarts, jobs);
            DropEndpoints.Map(app, parts, restarts, jobs, incoming);
            ServerEndpoints.Map(app, parts, restarts);
            log.Map(app);
            app.MapMcp("/mcp");
            app.MapGet("/api/events", new StateStream(parts, jobs, app.Lifetime.ApplicationStopping).WriteAsync);
            await app.StartAsync(ct);
            return new PageServer(app, jobs, restarts, incoming, log);
        }
        catch
        {
            await jobs.DisposeAsync();
            incoming.Dispose();
            log.Dispose();
            await app.DisposeAsync();
            throw;
        }
    }
}
