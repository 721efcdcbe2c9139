using System.Text.Json;
using Microsoft.AspNetCore.Http;

namespace MiniMilvus.Rag.Web;

/// <summary>What the page shows, as server-sent events: each part when it has changed, and all of it to whoever connects.</summary>
internal sealed class StateStream(PageParts parts, IndexingJobs jobs, CancellationToken stopping)
{
    /// <summary>Between two looks: progress need not come faster than an eye follows.</summary>
    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan SilenceMax = TimeSpan.FromSeconds(15);

    public async Task WriteAsync(HttpContext context)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, stopping);
        context.Response.ContentType = "text/event-stream";
        try
        {
            await WriteAsync(context.Response, end.Token);
        }
        catch (OperationCanceledException) when (end.IsCancellationRequested)
        {
            // The browser has gone, or the page ends.
        }
    }

    private async Task WriteAsync(HttpResponse response, CancellationToken ct)
    {
        var sent = new Dictionary<string, string>(StringComparer.Ordinal);
        while (true)
        {
            var changed = Task.WhenAny(parts.Library.Changed, parts.Server.Changed, jobs.Changed);
            foreach (var (name, value) in new (string, object)[]
            {
                ("limits", parts.Limits), ("server", parts.Server.State), ("library", PageLibrary.Of(parts.Library)),
                ("jobs", jobs.WithVectorFront(parts.Library)), ("updates", parts.Library.Updates),
                ("model", parts.Library.ModelCommand ?? ""),
            })
            {
                var json = JsonSerializer.Serialize(value, PageJson.Options);
                if (sent.GetValueOrDefault(name) != json)
                {
                    sent[name] = json;
                    await response.WriteAsync($"event: {name}\ndata: {json}\n\n", ct);
                }
            }
            // A comment now and then: only a write notices that the browser has gone.
            await response.WriteAsync(":\n\n", ct);
            await response.Body.FlushAsync(ct);
            await Task.WhenAny(changed, Task.Delay(SilenceMax, ct));
            await Task.Delay(Pace, ct);
        }
    }
}
