using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Web;

namespace MiniMilvus.Rag.Server;

/// <param name="Folders">The caller's <see cref="Scope"/>.</param>
internal sealed record ScopedRequest<T>(IReadOnlyList<string> Folders, T Request);

internal sealed record Joined(int Process, Uri? Page, List<string> Lines, List<string> Errors);

/// <summary>The owner's side of <see cref="SharedStore"/>: JSON over loopback, below a secret path that is new for each owner.</summary>
internal sealed class OwnerApi(ServerConnection server, DocumentLibrary library, bool isOwnerOnly, CancellationToken stop)
    : IAsyncDisposable
{
    private readonly string _secret = Guid.NewGuid().ToString("N");
    private readonly WebApplication _app = PageServer.Build(port: 0, isOwnerOnly, services => services.ConfigureHttpJsonOptions(
        json => json.SerializerOptions.DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull));

    public void Map<T>(string operation, Func<Scope, T, Task<object>> handle) => MapPost<ScopedRequest<T>>(
        operation, (context, call) => ReplyAsync(context, () => handle(library.ScopeOf(call.Folders), call.Request)));

    public void MapChat() => MapPost<ScopedRequest<ChatRequest>>(SharedStore.ChatOperation, async (context, call) =>
    {
        using var connected = CancellationTokenSource.CreateLinkedTokenSource(stop, context.RequestAborted);
        var quoted = await new RestartRetry(server).RunAsync(
            ct => library.QuoteAsync(call.Request.Text, call.Request.Conversation, library.ScopeOf(call.Folders), ct), connected.Token);
        await AnswerStream.WriteAsync(context.Response, library, quoted, JsonSerializerOptions.Web, connected.Token);
    });

    /// <summary>The reply is one line, and then stays open: the handler's token is canceled when the caller exits or is killed.</summary>
    public void MapJoin(Func<RagOptions, CancellationToken, Task<Joined>> admit) =>
        MapPost<RagOptions>(SharedStore.JoinOperation, async (context, options) =>
        {
            using var connected = CancellationTokenSource.CreateLinkedTokenSource(stop, context.RequestAborted);
            try
            {
                await ReplyAsync(context, async () => await admit(options, connected.Token));
                await context.Response.WriteAsync("\n", connected.Token);
                await Task.Delay(Timeout.Infinite, connected.Token);
            }
            finally
            {
                await connected.CancelAsync();
            }
        });

    private async Task ReplyAsync(HttpContext context, Func<Task<object>> handle) =>
        await context.Response.WriteAsJsonAsync(await new RestartRetry(server).RunAsync(_ => handle(), stop), stop);

    private void MapPost<T>(string operation, Func<HttpContext, T, Task> handle) =>
        _app.MapPost($"/{_secret}/{operation}", context => HandleAsync(context, handle));

    private async Task HandleAsync<T>(HttpContext context, Func<HttpContext, T, Task> handle)
    {
        try
        {
            await handle(context, (await context.Request.ReadFromJsonAsync<T>(stop))!);
        }
        catch (Exception e) when (stop.IsCancellationRequested || server.IsLost(e))
        {
            context.Abort(); // Unlike an error, this makes the caller retry with the next owner.
        }
    }

    public async Task<string> StartAsync()
    {
        await _app.StartAsync(stop);
        return $"{_app.Urls.Single()}/{_secret}";
    }

    public async ValueTask DisposeAsync()
    {
        await _app.StopAsync(CancellationToken.None);
        await _app.DisposeAsync();
    }
}
