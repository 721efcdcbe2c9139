using System.Globalization;
using Grpc.Core;
using MiniMilvus.Client;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Embedding;
using MiniMilvus.Rag.Endpoints;
using MiniMilvus.Rag.Evaluation;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Mcp;
using MiniMilvus.Rag.Server;
using MiniMilvus.Rag.Store;
using MiniMilvus.Rag.Terminal;
using MiniMilvus.Rag.Web;

namespace MiniMilvus.Rag;

/// <summary>
/// The sample from start to end: own or join the <see cref="SharedStore"/>, and meanwhile answer, chat or serve MCP.
/// </summary>
internal sealed class RagApplication(RagOptions options, IScreen screen)
{
    private readonly TaskCompletionSource _indexed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Dictionary<int, PageServer> _pages = [];
    private readonly AsyncGate _openingPage = new();
    private int? _pagePort = options.Ask is null ? options.PagePort : null;
    private bool _hasJoined;
    private ServerConnection? _server;

    private sealed record Ask(string Question, string[] Folders);

    private sealed record Joined(int Process, Uri? Page, List<string> Lines, List<string> Errors);

    private bool IsEvaluation => options.Evaluate || options.Calibrate || options.EvaluationFolder is not null;

    /// <summary>The options for the next owner: a failover keeps the page's port, and does not repeat --remove or --refit.</summary>
    private RagOptions Wanted => (_hasJoined ? options with { Remove = [], Refit = false } : options) with { PagePort = _pagePort };

    /// <summary>Failures whose message is all that a user needs.</summary>
    public static bool IsToldInOneLine(Exception e) =>
        e is MilvusException or MiniMilvusException or RpcException or IOException or InvalidOperationException or HttpRequestException
            or TimeoutException or InvalidDataException or UnauthorizedAccessException;

    public static string MessageOf(Exception e) => e is RpcException { Status.Detail: { Length: > 0 } detail } ? detail : e.Message;

    public async Task<int> RunAsync(CancellationToken ct)
    {
        screen.Title("MiniMilvus RAG");
        if (options.Mcp && (IsEvaluation || options.Ask is not null))
        {
            throw MiniMilvusException.Invalid("--mcp cannot be combined with --ask or an evaluation.");
        }
        using var store = new SharedStore(options);
        if (IsEvaluation)
        {
            return await OpenAsync(store, ct);
        }
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var serving = options.Mcp ? new McpTools(store, stop.Token).ServeStdioAsync() : TalkAsync(store, stop.Token);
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
            try
            {
                await OpenAsync(store, ct);
            }
            catch (Exception e) when (_server?.IsLost(e) == true)
            {
                screen.Info($"Warning  {MessageOf(e)}; retrying.");
                await Task.Delay(TimeSpan.FromSeconds(1), ct);
            }
        }
    }

    private async Task JoinAsync(SharedStore store, string owner, CancellationToken ct)
    {
        if (await store.TryCallAsync<Joined>(owner, "join", Wanted, ct) is not { } joined)
        {
            return;
        }
        (store.Owner, _hasJoined) = (owner, true);
        screen.Info($"Store    shared with process {joined.Process}, which indexes the files");
        ShowPage(joined.Page);
        joined.Lines.ForEach(screen.Info);
        joined.Errors.ForEach(screen.Error);
        // Empty after an indexing error, which leaves the stored passages searchable; null if the owner has exited.
        List<Source>? sources = [];
        await TryAsync(screen.Error, async () => sources = await store.TryCallAsync<List<Source>>(owner, "refresh", "", ct));
        if (sources is not null)
        {
            sources.ForEach(screen.Show);
            _indexed.TrySetResult();
        }
    }

    private async Task<int> OpenAsync(SharedStore store, CancellationToken ct)
    {
        using var endpoints = new ModelEndpoints(
            Environment.GetEnvironmentVariable, warning => screen.Info($"Warning  {warning}"), TimeProvider.System);
        // The model takes its time to load; the server starts meanwhile.
        var opening = OpenEmbedderAsync(endpoints, ct);
        await using var server = _server = await ServerConnection.OpenAsync(
            options.Address, options.DataFolder, new ServerPorts(options.ServerPort), ct);
        using var embedder = await opening;
        screen.Info($"Server   {server.Address}, {server.Description}, version {await server.Client.GetVersionAsync(ct)}");
        screen.Info($"Model    {embedder.Description}");
        using var outside = server.Connect();
        using var writer = options.ChatUrl is { } url ? AnswerWriter.Connect(endpoints, url, options.ChatModel) : null;
        using var crossEncoder = CrossEncoder.Load(Environment.ProcessorCount);
        var answerer = new Answerer(embedder, crossEncoder, options.Passages, options.Calibrate ? 0 : options.Threshold, writer);
        if (IsEvaluation)
        {
            return await EvaluateAsync(server.Client, outside, embedder, answerer, ct);
        }
        // Not sooner: until here both cores are busy, and from here on one mostly waits for the server.
        var warming = options.Ask is null ? Task.CompletedTask : Task.Run(answerer.WarmUp, ct);
        try
        {
            await OwnAsync(store, server, outside, embedder, answerer, ct);
            return 0;
        }
        finally
        {
            await warming;
        }
    }

    /// <summary>Indexes, watches and serves all processes. Returns only if a borrowed server exits.</summary>
    private async Task OwnAsync(
        SharedStore store, ServerConnection server, MilvusClient outside, Embedder embedder, Answerer answerer, CancellationToken ct)
    {
        using var library = await screen.ProgressAsync(progress => new RestartRetry(server).RunAsync(again => DocumentLibrary.OpenAsync(
            new(options.Collection, Path.Combine(options.DataFolder, "dropped"), Wanted.Refit, DataFolder: options.DataFolder),
            server.Client, outside, embedder, answerer, progress, again), ct));
        if (!library.HasFullText)
        {
            screen.Info(Wording.NoFullText);
        }
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var parts = new PageParts(library, server, library.CountPassagesAsync, options.DataFolder) { Tools = new(store, stop.Token) };
        var api = CreateApi(library, parts, server, stop.Token);
        var serverLost = server.IsBorrowed ? server.Changed : Task.Delay(Timeout.Infinite, ct);
        var watching = options.Ask is null ? library.WatchAsync(line => screen.Info($"Warning  {line}"), stop.Token) : Task.CompletedTask;
        try
        {
            var address = await api.StartAsync();
            var page = await OpenPageAsync(parts, _pagePort, ct);
            ShowPage(page?.Address);
            await new RestartRetry(server).RunAsync(
                async again =>
                {
                    await PrepareAsync(library, page, again, onSelected: () => store.Publish(address));
                    return _indexed.TrySetResult();
                },
                ct);
            await serverLost.WaitAsync(ct);
        }
        finally
        {
            await stop.CancelAsync();
            await api.DisposeAsync();
            await Task.WhenAll(_pages.Values.Select(page => page.DisposeAsync().AsTask()).Append(watching));
            _pages.Clear();
        }
    }

    private OwnerApi CreateApi(DocumentLibrary library, PageParts parts, ServerConnection server, CancellationToken ct)
    {
        var api = new OwnerApi(server, ct);
        api.Map<Ask>("ask", async ask => await library.AskAsync(ask.Question, ask.Folders, ct));
        api.Map<string>("note", async sentence => await library.AddNoteAsync(sentence, ct));
        api.Map<ToolResults.Search>("search", search => ToolResults.SearchAsync(library, search, ct));
        api.Map<ToolResults.Read>("read", read => ToolResults.ReadAsync(library, read, ct));
        api.Map<string>("status", _ => Task.FromResult(ToolResults.Status(library, server.State.ProcessId)));
        api.Map<string>("refresh", async _ =>
        {
            await library.RefreshAsync(progress: null, ct);
            return library.Sources;
        });
        api.Map<RagOptions>("join", async other =>
        {
            if (other.Refit || (other.EmbeddingsUrl, other.EmbeddingsModel) != (options.EmbeddingsUrl, options.EmbeddingsModel))
            {
                throw MiniMilvusException.Invalid(
                    $"Process {Environment.ProcessId} is using this store. Stop it before using --refit or another embedding model.");
            }
            var joined = new Joined(Environment.ProcessId, (await OpenPageAsync(parts, other.PagePort, ct))?.Address, [], []);
            if (!other.Mcp && other.Answering != options.Answering)
            {
                joined.Lines.Add("Warning  Answers use that process's --threshold, --passages and --chat-url, which differ from yours.");
            }
            await SelectAsync(library, other, joined.Lines.Add, joined.Errors.Add, ct);
            return joined;
        });
        return api;
    }

    private async Task<Embedder> OpenEmbedderAsync(ModelEndpoints endpoints, CancellationToken ct)
    {
        if (options.EmbeddingsUrl is { } url)
        {
            return await Embedder.RemoteAsync(endpoints, url, options.EmbeddingsModel, options.EmbeddingsBatch, ct);
        }
        return await Task.Run(() => Embedder.BuiltIn(Environment.ProcessorCount), ct);
    }

    private async Task<PageServer?> OpenPageAsync(PageParts parts, int? wanted, CancellationToken ct)
    {
        using var turn = await _openingPage.EnterAsync(ct);
        var open = _pages.FirstOrDefault(p => wanted == p.Key || wanted == p.Value.Address.Port).Value;
        return open is null && wanted is { } port ? _pages[port] = await PageServer.StartAsync(parts, port, ct) : open;
    }

    private void ShowPage(Uri? page)
    {
        if (page is not null)
        {
            screen.Info($"Page     {page}{(_pagePort != 0 && page.Port != _pagePort ? $", because port {_pagePort} is in use" : "")}");
            _pagePort = page.Port;
        }
    }

    /// <summary>Does what the options say of sources, then brings those that are asked in step with the disk.</summary>
    internal async Task PrepareAsync(DocumentLibrary library, PageServer? page, CancellationToken ct, Action? onSelected = null)
    {
        var named = options.Documents.Select(options.PathOf).Where(p => Directory.Exists(p) || File.Exists(p)).ToList();
        if (named.Count > 0 && !_hasJoined)
        {
            // Before they are read, each of which ticks it: what is dropped on the page meanwhile stays ticked.
            var known = library.Sources.Where(s => s.Folder is { } folder && named.Contains(folder)).Select(s => s.Id);
            await library.TickOnlyAsync([.. known], ct);
        }
        var listed = await SelectAsync(library, Wanted, screen.Info, screen.Error, ct);
        _hasJoined = true;
        onSelected?.Invoke();
        foreach (var (folder, source) in listed)
        {
            await TryAsync(
                screen.Error, () => ReadAsync(page, folder, (progress, turn) => library.RefreshAsync(source, progress, turn), ct));
        }
        await ReadAsync(page, library.Sources.IsEmpty ? ProjectDocumentation.Name : "changed files", library.RefreshAsync, ct);
        foreach (var source in library.Sources)
        {
            screen.Show(source);
        }
    }

    private static async Task<List<(string Folder, string Source)>> SelectAsync(
        DocumentLibrary library, RagOptions wanted, Action<string> info, Action<string> error, CancellationToken ct)
    {
        // An agent does not see warnings, and would search the previous selection.
        var missing = wanted.Documents.Select(wanted.PathOf).Where(p => !Path.Exists(p)).Except(library.Sources.Select(s => s.Folder));
        if (wanted.Mcp && missing.FirstOrDefault() is { } path)
        {
            throw MiniMilvusException.Invalid($"There is no file or folder {path}.");
        }
        foreach (var folder in wanted.Remove)
        {
            await TryAsync(error, async () =>
            {
                var source = library.Sources.FirstOrDefault(s => s.Folder == wanted.PathOf(folder) || s.Name == folder)
                    ?? throw MiniMilvusException.Invalid(
                        $"{folder} is not a stored source. Stored sources: {string.Join(", ", library.Sources.Select(s => s.Name))}.");
                await library.RemoveAsync(source.Id, ct);
                info($"Removed  {source.Name}");
            });
        }
        // Listed once, for reading begins again after an interruption: what is removed or unticked on the page meanwhile stays so.
        var listed = new List<(string Folder, string Source)>();
        foreach (var folder in wanted.Documents)
        {
            await TryAsync(error, async () => listed.Add((folder, await library.ListFolderAsync(wanted.PathOf(folder), ct))));
        }
        return listed;
    }

    /// <summary>Reads, and shows how far it is here and on the page, where files that are dropped meanwhile go first.</summary>
    private Task ReadAsync(
        PageServer? page, string what, Func<IProgress<IndexingProgress>, CancellationToken, Task> read, CancellationToken ct) =>
        screen.ProgressAsync(async progress =>
        {
            await (page?.ReadAsync(what, progress, read, ct) ?? read(progress, ct));
            return true;
        });

    private async Task<int> EvaluateAsync(
        MilvusClient client, MilvusClient outside, Embedder embedder, Answerer answerer, CancellationToken ct)
    {
        if (!options.Calibrate && options.EvaluationFolder is { } set && BeirSet.IsIn(set))
        {
            var beir = new BeirEvaluator(client, embedder, answerer, $"{options.Collection}_eval_beir");
            screen.Info(await screen.ProgressAsync(progress => beir.RunAsync(new BeirSet(set), progress, ct)));
            return 0;
        }
        var included = EvaluationCollection.LoadAll(EvaluationCollection.DefaultRoot);
        var given = options.EvaluationFolder is { } folder ? QuestionFolder.LoadAll(folder) : null;
        var collections = options.Calibrate
            ? [.. included.Concat(given ?? []).Where(c => c.Use == EvaluationCollection.Calibration)]
            : given ?? [.. included.Where(c => c.Use != EvaluationCollection.Calibration)];
        var comparesVectors = given is null && !options.Calibrate;
        var evaluator = new Evaluator(
            client, outside, embedder, answerer, $"{options.Collection}_eval", comparesVectors ? options.Passages : null);
        var report = await screen.ProgressAsync(progress => evaluator.RunAsync(collections, progress, ct));
        if (options.Calibrate)
        {
            ShowWeights(report);
            return 0;
        }
        if (!report.HasFullText)
        {
            screen.Info(Wording.NoFullText);
        }
        if (comparesVectors)
        {
            var large = new LargeStore(client, embedder, $"{options.Collection}_eval_large", options.Passages);
            report = report with { LargeStore = await screen.ProgressAsync(progress => large.RunAsync(included, progress, ct)) };
        }
        screen.Show(report);
        return given is not null || report.Result.Ranks.AmongFive >= Evaluator.AimedAt ? 0 : 1;
    }

    private void ShowWeights(EvaluationReport report)
    {
        const string tooFew = "too few questions";
        foreach (var results in report.Collections.SelectMany(c => c.Results).GroupBy(r => r.IsReranked))
        {
            var confidence = Calibration.FitConfidence(results);
            var name = results.Key ? nameof(Scoring.Models) : nameof(Scoring.Words);
            screen.Info($"Weights for Scoring.{name}, {results.Count()} questions");
            screen.Info($"  Ranking: {Calibration.FitRanking(results)?.ToString() ?? tooFew}");
            screen.Info($"  Confidence: {confidence?.Weights.ToString() ?? tooFew}");
            screen.Info($"  Bias: {confidence?.Bias.ToString("F2", CultureInfo.InvariantCulture) ?? tooFew}");
        }
    }

    private async Task TalkAsync(SharedStore store, CancellationToken ct)
    {
        await _indexed.Task.WaitAsync(ct);
        if (options.Ask is { } question)
        {
            var ask = new Ask(question, [.. options.Documents.Select(options.PathOf)]);
            screen.Show(question, await store.CallAsync<Answer>("ask", ask, ct));
            return;
        }
        screen.Info("Ask a question. '+ some sentence' adds a sentence, an empty line exits.");
        var line = screen.Prompt();
        if (line is null && _pagePort is not null)
        {
            screen.Info("No interactive input: the page is served until this program is stopped.");
            await Task.Delay(Timeout.Infinite, ct);
        }
        for (; line?.Trim() is { Length: > 0 } asked; line = screen.Prompt())
        {
            await TryAsync(screen.Error, async () =>
            {
                if (!asked.StartsWith('+'))
                {
                    screen.Show(asked, await store.CallAsync<Answer>("ask", new Ask(asked, []), ct));
                }
                else if (asked[1..].Trim() is { Length: > 0 } sentence)
                {
                    screen.Show(await store.CallAsync<NoteReceipt>("note", sentence, ct));
                }
            });
        }
    }

    /// <summary>What fails is told, and the rest goes on.</summary>
    private static async Task TryAsync(Action<string> error, Func<Task> action)
    {
        try
        {
            await action();
        }
        catch (Exception e) when (IsToldInOneLine(e))
        {
            error(MessageOf(e));
        }
    }
}
