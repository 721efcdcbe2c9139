using Microsoft.AspNetCore.Http;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Mcp;
using MiniMilvus.Rag.Server;
using ModelContextProtocol.Server;

namespace MiniMilvus.Rag.Web;

/// <summary>
/// The scope of MCP over HTTP. Processes share a port, so the URL names the folders: <c>/mcp?documents=~/work</c>. Stateless clients
/// never disconnect, so their folders stay pinned until the store's owner exits.
/// </summary>
internal sealed class HttpAssistants(DocumentLibrary library, SharedStore store, Action<string> error, CancellationToken stop)
    : IAsyncDisposable
{
    private const string Parameter = "documents";

    private readonly Dictionary<string, Task> _loads = [];
    private readonly AsyncGate _pinning = new();

    public async Task ConfigureAsync(HttpContext context, McpServerOptions options, CancellationToken ct)
    {
        var paths = context.Request.Query[Parameter].Select(path => UserPath.ExpandHome(path ?? "")).ToList();
        // A misspelled parameter must not fall back to the whole selection.
        if (paths.Count == 0 ? context.Request.Query.Count > 0 : !paths.TrueForAll(Path.IsPathFullyQualified))
        {
            throw new BadHttpRequestException($"Expected /mcp or /mcp?{Parameter}=PATH, with a path that is absolute or starts with ~.");
        }
        var folders = paths.ConvertAll(path => UserPath.Resolve(path));
        using var _ = await _pinning.EnterAsync(ct);
        foreach (var folder in folders.Where(folder => !_loads.ContainsKey(folder)))
        {
            await library.PinAsync([folder], stop);
            _loads[folder] = Task.Run(
                () => UserErrors.TryAsync(error, () => library.RefreshAsync(SourceList.IdOf(folder), null, stop)), stop);
        }
        new McpTools(store, folders, stop).Configure(options);
    }

    public async ValueTask DisposeAsync() => await Task.WhenAll(_loads.Values).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
}
