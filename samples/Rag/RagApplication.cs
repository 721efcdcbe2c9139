using MiniMilvus.Core.Errors;
using MiniMilvus.Host.Security;
using MiniMilvus.Rag.Evaluation;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Mcp;
using MiniMilvus.Rag.Server;
using MiniMilvus.Rag.Terminal;

namespace MiniMilvus.Rag;

/// <summary>
/// One process of the sample. It serves MCP or the terminal, and meanwhile joins each owner of the <see cref="SharedStore"/> until it
/// becomes the <see cref="StoreOwner"/> itself.
/// </summary>
internal sealed class RagApplication(RagOptions options, IScreen screen)
{
    private readonly TaskCompletionSource _indexed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private RagOptions _request = options.Ask is null ? options : options with { PagePort = null };

    public async Task<int> RunAsync(CancellationToken ct)
    {
        screen.Title("MiniMilvus RAG");
        if (options.Mcp && (options.IsEvaluation || options.Ask is not null))
        {
            throw MiniMilvusException.Invalid("--mcp cannot be combined with --ask or an evaluation.");
        }
        PrivateFolder.ProtectStore(options.DataFolder, warning => screen.Info($"Warning  {warning}"));
        if (!options.AllowOtherAccounts)
        {
            await PeerAccount.RequireSupportAsync("Pass --allow-other-accounts to run without this check.", ct);
        }
        if (options.IsEvaluation)
        {
            var (evaluation, code) = (new EvaluationCommand(options, screen), 0);
            await Backend.UseAsync(
                options, screen, async b => code = await evaluation.RunAsync(b.Server.Client, b.Outside, b.Embedder, b.Answerer, ct), ct);
            return code;
        }
        using var store = new SharedStore(options);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var serving = options.Mcp
            ? new McpTools(store, options.Folders, stop.Token).ServeStdioAsync()
            : new TerminalChat(options, screen, store).RunAsync(_indexed.Task, stop.Token);
        var sharing = ShareAsync(store, stop.Token);
        var first = await Task.WhenAny(serving, sharing);
        await stop.CancelAsync();
        await sharing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await first;
        return 0;
    }

    private async Task ShareAsync(SharedStore store, CancellationToken ct)
    {
        using var ownership = await store.FollowAsync(owner => JoinAsync(store, owner, ct), ct);
        while (true)
        {
            await Backend.UseAsync(
                options, screen, backend => new StoreOwner(_request, screen, store, backend).RunAsync(OnJoined, _indexed, ct), ct);
        }
    }

    private async Task JoinAsync(SharedStore store, string owner, CancellationToken ct)
    {
        if (await store.TryJoinAsync(owner, _request, ct) is not { } joined)
        {
            return;
        }
        screen.Info($"Store    shared with process {joined.Process}, which indexes the files");
        OnJoined(joined.Page);
        joined.Lines.ForEach(screen.Info);
        joined.Errors.ForEach(screen.Error);
        // Empty after an indexing error, which leaves the stored passages searchable; null if the owner has exited.
        List<Source>? sources = [];
        await UserErrors.TryAsync(
            screen.Error, async () => sources = await store.TryCallAsync<List<Source>>(owner, "refresh", options.Pinned, "", ct));
        if (sources is not null)
        {
            sources.ForEach(screen.Show);
            _indexed.TrySetResult();
        }
    }

    private void OnJoined(Uri? page)
    {
        if (page is not null && _request.PagePort is var port)
        {
            screen.Info($"Page     {page}{(port != 0 && page.Port != port ? $", because port {port} is in use" : "")}");
        }
        _request = _request.ForFailover() with { PagePort = page?.Port };
    }
}
