using System.Collections.Frozen;
using System.Globalization;
using System.Reflection;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.LiveView;
using MiniMilvus.LiveView.Cluster;
using MiniMilvus.LiveView.Events;
using MiniMilvus.Proxy.Figures;

namespace MiniMilvus.Host.Http;

/// <summary>The pages at <c>/webui/</c>: their files, which are embedded in the assembly, and the routes that feed them.</summary>
/// <param name="reject">Returns why a request is rejected, or null.</param>
/// <param name="showsNames">Whether the cluster view includes the names of collections.</param>
internal sealed class WebUi(Func<HttpRequest, string?> reject, bool showsNames)
{
    public const string ClusterPage = "cluster.html";

    private const string Prefix = "webui/";

    /// <summary>Nothing is loaded from elsewhere, nothing inline runs, and no other site may frame it.</summary>
    private const string Policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
        + "base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

    private static readonly FrozenDictionary<string, byte[]> s_files = Read();

    /// <param name="hub">Null if this process runs no roles. It then has only the cluster page.</param>
    public void Map(IEndpointRouteBuilder endpoints, EventHub? hub, Func<CancellationToken, Task<ClusterSnapshot>> cluster)
    {
        var home = hub is null ? ClusterPage : "index.html";
        string[] reading = [HttpMethods.Get, HttpMethods.Head];
        endpoints.MapMethods("/webui/{file?}", reading, context => GuardAsync(context, c => SendFileAsync(c, home)));
        endpoints.MapGet("/", context => Results.Redirect(Prefix).ExecuteAsync(context));
        endpoints.MapGet("/webui/cluster.json", context => GuardAsync(context, c => SendClusterAsync(c, cluster)));
        if (hub is not null)
        {
            endpoints.MapGet("/webui/events", context => GuardAsync(context, c => SendEventsAsync(c, hub)));
        }
    }

    /// <param name="hasLogin">Whether only an administrator can open the page, who may list the names through the API too.</param>
    public void MapCollections(IEndpointRouteBuilder endpoints, Func<CancellationToken, Task<CollectionFigures[]>> read, bool hasLogin) =>
        endpoints.MapGet(
            "/webui/collections.json", context => GuardAsync(context, c => SendCollectionsAsync(c, read, showsNames || hasLogin)));

    /// <summary>Maps <c>POST /webui/nodes/NAME/VERB</c>. Browsers send an Origin header with every POST, but not with every GET.</summary>
    public void MapControl(IEndpointRouteBuilder endpoints, string verb, Func<string, CancellationToken, Task> control) =>
        endpoints.MapPost($"/webui/nodes/{{node}}/{verb}", context => GuardAsync(context, c => ControlAsync(c, control)));

    /// <summary>Maps <c>POST /webui/nodes/NAME/VERB/PEER</c>.</summary>
    public void MapLinkControl(IEndpointRouteBuilder endpoints, string verb, Action<string, string> control) =>
        endpoints.MapPost($"/webui/nodes/{{node}}/{verb}/{{peer}}", context => GuardAsync(context, c => ControlAsync(c, (node, _) =>
        {
            control(node, (string)c.Request.RouteValues["peer"]!);
            return Task.CompletedTask;
        })));

    private async Task GuardAsync(HttpContext context, Func<HttpContext, Task> send)
    {
        if (reject(context.Request) is { } reason)
        {
            await SayAsync(context, StatusCodes.Status403Forbidden, reason);
            return;
        }

        context.Response.Headers.XContentTypeOptions = "nosniff";
        context.Response.Headers.ContentSecurityPolicy = Policy;
        context.Response.Headers["Referrer-Policy"] = "no-referrer";
        context.Response.Headers["Cross-Origin-Resource-Policy"] = "same-origin";
        await send(context);
    }

    private static async Task ControlAsync(HttpContext context, Func<string, CancellationToken, Task> control)
    {
        try
        {
            await control((string)context.Request.RouteValues["node"]!, context.RequestAborted);
            context.Response.StatusCode = StatusCodes.Status204NoContent;
        }
        catch (MiniMilvusException e)
        {
            var status = e.Kind == ErrorKind.Invalid ? StatusCodes.Status400BadRequest : StatusCodes.Status409Conflict;
            await SayAsync(context, status, e.Message);
        }
    }

    private async Task SendClusterAsync(HttpContext context, Func<CancellationToken, Task<ClusterSnapshot>> cluster)
    {
        var snapshot = await cluster(context.RequestAborted);
        var json = (showsNames ? snapshot : snapshot.WithoutCollectionNames()).ToJson();
        context.Response.ContentType = "application/json";
        context.Response.Headers.CacheControl = "no-store";
        await context.Response.Body.WriteAsync(json, context.RequestAborted);
    }

    private static async Task SendCollectionsAsync(
        HttpContext context, Func<CancellationToken, Task<CollectionFigures[]>> read, bool withNames)
    {
        try
        {
            var table = await read(context.RequestAborted);
            context.Response.Headers.CacheControl = "no-store";
            await context.Response.WriteAsJsonAsync(
                withNames ? table : Array.ConvertAll(table, row => row.WithoutNames()), FiguresJson.Default.CollectionFiguresArray,
                cancellationToken: context.RequestAborted);
        }
        catch (MiniMilvusException e) when (e.IsRetriable)
        {
            await SayAsync(context, StatusCodes.Status503ServiceUnavailable, e.Message);
        }
    }

    private static async Task SendFileAsync(HttpContext context, string home)
    {
        var name = context.Request.RouteValues["file"] as string;
        if (name is null && !context.Request.Path.Value!.EndsWith('/'))
        {
            context.Response.Redirect(Prefix); // Relative, so that it keeps the path prefix of a reverse proxy.
            return;
        }

        name ??= home;
        if (!s_files.TryGetValue(name, out var bytes))
        {
            await SayAsync(context, StatusCodes.Status404NotFound, "no such file; the page is at /webui/");
            return;
        }

        context.Response.ContentType = TypeOf(name);
        context.Response.ContentLength = bytes.Length;
        context.Response.Headers.CacheControl = "no-cache"; // A new version of the server brings new files under the same names.
        if (!HttpMethods.IsHead(context.Request.Method))
        {
            await context.Response.Body.WriteAsync(bytes, context.RequestAborted);
        }
    }

    private static async Task SendEventsAsync(HttpContext context, EventHub hub)
    {
        CollectionId? selected = null;
        if (context.Request.Query.TryGetValue("collection", out var text))
        {
            if (!long.TryParse(text.ToString(), NumberStyles.None, CultureInfo.InvariantCulture, out var id))
            {
                await SayAsync(context, StatusCodes.Status400BadRequest, "collection: expected an id from collections.json");
                return;
            }

            selected = new CollectionId(id);
        }

        using var viewer = hub.Join(selected);
        if (viewer is null)
        {
            context.Response.Headers.RetryAfter = "2";
            await SayAsync(
                context, StatusCodes.Status503ServiceUnavailable, $"the server is starting or stopping, or has {Bounds.Viewers} viewers");
            return;
        }

        // Else the connection of a viewer that pauses would be cut: it may be slow, and only loses events.
        if (context.Features.Get<IHttpMinResponseDataRateFeature>() is { } rate)
        {
            rate.MinDataRate = null;
        }

        var (response, gone) = (context.Response, context.RequestAborted);
        response.ContentType = "text/event-stream; charset=utf-8";
        response.Headers["X-Accel-Buffering"] = "no"; // Otherwise nginx delays the events.
        response.Headers.CacheControl = "no-store";
        try
        {
            await response.Body.WriteAsync("retry: 1000\n\n"u8.ToArray(), gone);
            await foreach (var frame in viewer.ReadAsync(gone))
            {
                await response.Body.WriteAsync(frame.Bytes, gone);
                await response.Body.FlushAsync(gone);
            }
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            context.Abort(); // The viewer has gone.
        }
    }

    private static Task SayAsync(HttpContext context, int status, string text)
    {
        context.Response.StatusCode = status;
        context.Response.ContentType = "text/plain; charset=utf-8";
        return context.Response.WriteAsync(text + "\n", context.RequestAborted);
    }

    private static string TypeOf(string name) => Path.GetExtension(name) switch
    {
        ".html" => "text/html; charset=utf-8",
        ".css" => "text/css; charset=utf-8",
        ".js" => "text/javascript; charset=utf-8",
        ".svg" => "image/svg+xml",
        var other => throw new InvalidOperationException($"{name}: no content type for {other}"),
    };

    private static FrozenDictionary<string, byte[]> Read()
    {
        var assembly = typeof(EventHub).Assembly;
        return assembly.GetManifestResourceNames().Where(n => n.StartsWith(Prefix, StringComparison.Ordinal))
            .ToFrozenDictionary(n => n[Prefix.Length..], n => Content(assembly, n), StringComparer.Ordinal);
    }

    private static byte[] Content(Assembly assembly, string name)
    {
        using var stream = assembly.GetManifestResourceStream(name)!;
        using var content = new MemoryStream();
        stream.CopyTo(content);
        return content.ToArray();
    }
}
