using System.Text.Json.Serialization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using MiniMilvus.Rag.Web;

namespace MiniMilvus.Rag.Server;

/// <summary>The owner's side of <see cref="SharedStore"/>: JSON over loopback, below a secret path that is new for each owner.</summary>
internal sealed class OwnerApi(ServerConnection server, CancellationToken stop) : IAsyncDisposable
{
    private readonly string _secret = Guid.NewGuid().ToString("N");
    private readonly WebApplication _app = PageServer.Build(port: 0, services => services.ConfigureHttpJsonOptions(
        json => json.SerializerOptions.DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull));

    public void Map<T>(string operation, Func<T, Task<object>> handle) =>
        _app.MapPost($"/{_secret}/{operation}", context => ReplyAsync(context, handle));

    private async Task ReplyAsync<T>(HttpContext context, Func<T, Task<object>> handle)
    {
        try
        {
            var request = await context.Request.ReadFromJsonAsync<T>(stop);
            await context.Response.WriteAsJsonAsync(await new RestartRetry(server).RunAsync(_ => handle(request!), stop), stop);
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
