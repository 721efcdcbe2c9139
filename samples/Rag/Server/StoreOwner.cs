using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Mcp;
using MiniMilvus.Rag.Terminal;
using MiniMilvus.Rag.Web;

namespace MiniMilvus.Rag.Server;

/// <summary>The process that holds the store's lock. It indexes and watches, and serves the requests and pages of all processes.</summary>
internal sealed class StoreOwner(RagOptions options, IScreen screen, SharedStore store, Backend backend)
{
    private readonly ServerConnection _server = backend.Server;
    private readonly Dictionary<int, PageServer> _pages = [];
    private readonly AsyncGate _openingPage = new();

    /// <summary>Returns only if a borrowed server exits.</summary>
    /// <param name="onSelected">Receives the page's address once this process's options have been applied.</param>
    public async Task RunAsync(Action<Uri?> onSelected, TaskCompletionSource indexed, CancellationToken ct)
    {
        // Opening the library mostly waits for the server, which leaves a core for the warm-up.
        var warming = options.Ask is null ? Task.CompletedTask : Task.Run(backend.Answerer.WarmUp, ct);
        try
        {
            using var library = await screen.ProgressAsync(progress => new RestartRetry(_server).RunAsync(
                again => DocumentLibrary.OpenAsync(
                    new(options.Collection, Path.Combine(options.DataFolder, "dropped"), options.Refit, DataFolder: options.DataFolder)
                    {
                        IsDiskFull = () => options.Address is null && DiskLimits.IsNearlyFull(options.DataFolder),
                    },
                    _server.Client, backend.Outside, backend.Embedder, backend.Answerer, progress, again),
                ct));
            WarnOfStandaloneServer(screen.Info);
            await ServeAsync(library, onSelected, indexed, ct);
        }
        finally
        {
            await warming;
        }
    }

    private async Task ServeAsync(DocumentLibrary library, Action<Uri?> onSelected, TaskCompletionSource indexed, CancellationToken ct)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        await using var assistants = new HttpAssistants(library, store, screen.Error, stop.Token);
        var parts = new PageParts(library, _server, library.CountPassagesAsync, options.DataFolder)
        {
            Assistants = assistants, IsOwnerOnly = !options.AllowOtherAccounts,
        };
        var api = CreateApi(library, parts, stop.Token);
        var serverLost = _server.IsBorrowed ? _server.Changed : Task.Delay(Timeout.Infinite, ct);
        var watching = library.WatchAsync(line => screen.Info($"Warning  {line}"), stop.Token, onlyPinned: options.Ask is not null);
        try
        {
            var address = await api.StartAsync();
            var page = await OpenPageAsync(parts, options.PagePort, ct);
            var request = options;
            await new RestartRetry(_server).RunAsync(
                async again =>
                {
                    await new SourceSetup(library, request).PrepareAsync(screen, page, again, () =>
                    {
                        request = request.ForFailover();
                        store.Publish(address);
                        onSelected(page?.Address);
                    });
                    return indexed.TrySetResult();
                },
                stop.Token);
            await serverLost.WaitAsync(ct);
        }
        finally
        {
            await stop.CancelAsync();
            await api.DisposeAsync();
            await Task.WhenAll(_pages.Values.Select(page => page.DisposeAsync().AsTask()).Append(watching));
        }
    }

    private OwnerApi CreateApi(DocumentLibrary library, PageParts parts, CancellationToken ct)
    {
        var api = new OwnerApi(_server, library, parts.IsOwnerOnly, ct);
        api.MapChat();
        api.Map<string>("note", async (_, sentence) => await library.AddNoteAsync(sentence, ct));
        api.Map<string>("remove-note", async (_, sentence) =>
        {
            await library.RemoveNoteAsync(sentence, ct);
            return sentence;
        });
        api.Map<SearchTool>("search", (scope, search) => search.RunAsync(library, scope, ct));
        api.Map<ReadTool>("read", (scope, read) => read.RunAsync(library, scope, ct));
        api.Map<ListTool>("list", (scope, list) => list.RunAsync(library, scope, ct));
        api.Map<string>("status", (scope, _) => Task.FromResult(StatusTool.Run(scope, _server.State.ProcessId)));
        api.Map<string>("refresh", async (scope, _) =>
        {
            if (scope.IsSelection)
            {
                await library.RefreshAsync(progress: null, ct);
                return library.Sources;
            }
            await Task.WhenAll(scope.Ids.Select(id => library.RefreshAsync(id, progress: null, ct)));
            return scope.Sources;
        });
        api.MapJoin((other, connected) => AdmitAsync(library, parts, other, connected));
        return api;
    }

    private async Task<Joined> AdmitAsync(DocumentLibrary library, PageParts parts, RagOptions other, CancellationToken connected)
    {
        if (other.Refit || other.Embedding != options.Embedding)
        {
            throw MiniMilvusException.Invalid(
                $"Process {Environment.ProcessId} is using this store. Stop it before using --refit or another embedding model.");
        }
        if (other.AllowOtherAccounts != options.AllowOtherAccounts)
        {
            throw MiniMilvusException.Invalid($"Process {Environment.ProcessId} is using this store "
                + $"{(options.AllowOtherAccounts ? "with" : "without")} --allow-other-accounts. Do the same, or use another --data.");
        }
        // A joining process adds its folders to the selection, and its questions are answered here. An assistant asks none.
        if (!other.Mcp && options.ChatUrl is not null && (other.ChatUrl, other.ChatModel) != (options.ChatUrl, options.ChatModel))
        {
            throw MiniMilvusException.Invalid($"Process {Environment.ProcessId} is using this store, and would send your passages to "
                + $"{options.ChatModel} at {options.ChatUrl.Authority}. Pass the same --chat-url and --chat-model, or use another --data.");
        }
        var joined = new Joined(Environment.ProcessId, (await OpenPageAsync(parts, other.PagePort, connected))?.Address, [], []);
        if (!other.Mcp && other.Answering != options.Answering)
        {
            joined.Lines.Add("Warning  Answers use that process's --threshold, --passages and --chat options, which differ from yours.");
        }
        WarnOfStandaloneServer(joined.Lines.Add);
        await new SourceSetup(library, other).SelectAsync(joined.Lines.Add, joined.Errors.Add, connected);
        return joined;
    }

    private void WarnOfStandaloneServer(Action<string> print)
    {
        if (options is { Address: null, AllowOtherAccounts: false } && _server is { IsBorrowed: false, State.ProcessId: null })
        {
            print($"Warning  Any client of the server at {_server.Address} can read the passages. --server-port 0 starts a private one.");
        }
    }

    private async Task<PageServer?> OpenPageAsync(PageParts parts, int? wanted, CancellationToken ct)
    {
        using var turn = await _openingPage.EnterAsync(ct);
        var open = _pages.FirstOrDefault(p => wanted == p.Key || wanted == p.Value.Address.Port).Value;
        return open is null && wanted is { } port ? _pages[port] = await PageServer.StartAsync(parts, port, ct) : open;
    }
}
