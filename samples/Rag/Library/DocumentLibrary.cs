using System.Collections.Immutable;
using System.Globalization;
using MiniMilvus.Client;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Embedding;
using MiniMilvus.Rag.Passages;
using MiniMilvus.Rag.Reading;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Library;

/// <param name="Alias">Name under which the passages are kept.</param>
/// <param name="DroppedFolder">Where copies of dropped files are kept.</param>
/// <param name="Refit">Embed everything again, although the model is the same.</param>
/// <param name="HasDocumentation">Whether the project's own documentation is one of the sources.</param>
/// <param name="DataFolder">The store's own folder, which is never indexed.</param>
internal sealed record LibraryOptions(
    string Alias, string DroppedFolder, bool Refit = false, bool HasDocumentation = true, string? DataFolder = null)
{
    /// <summary>Replaces the system's own notifications.</summary>
    public Func<string, FileSystemWatcher>? CreateWatcher { get; init; }

    /// <summary>While true, files are removed but not added.</summary>
    public Func<bool> IsDiskFull { get; init; } = () => false;
}

/// <summary>The library on a MiniMilvus server. Questions, refreshes and watched edits run concurrently.</summary>
internal sealed class DocumentLibrary : ILibrary, IDisposable
{
    private const int NotLoaded = 101;

    private readonly AsyncGate _changing = new();
    private readonly MilvusClient _client;
    private readonly PassageStore _store;
    private readonly PassageStore _byMeaning;
    private readonly MilvusCollection _collection;
    private readonly TypedSentences _notes;
    private readonly Answerer _answerer;
    private readonly SourceList _sources;
    private readonly Indexer _indexer;
    private readonly VectorFront _vectors;
    private readonly DroppedFolder _dropped;
    private readonly bool _hasDocumentation;
    private readonly LibraryOptions _options;
    private readonly SourceSync _sync;
    private volatile Conversation? _lastDrop;

    private DocumentLibrary(
        LibraryOptions options, MilvusClient client, MilvusClient outside, Embedder embedder, Answerer answerer, KeptVectors kept)
    {
        (_options, _client) = (options, client);
        _collection = client.GetCollection(options.Alias);
        _store = new PassageStore(_collection) { IsServed = IsServed };
        _byMeaning = new PassageStore(_collection) { IsVectorOnly = true };
        var passages = new PassageEmbedder(embedder, kept);
        _answerer = answerer;
        _sources = new SourceList(_store, embedder.Dimension);
        _notes = new TypedSentences(_collection, _store, new(outside.GetCollection(options.Alias)), passages, _sources.Changed);
        _indexer = new Indexer(_store, passages, _sources, Scan, options.IsDiskFull);
        _vectors = new VectorFront(_store, passages, _sources, options.IsDiskFull, _indexer.Updates.OnEmbedded);
        _sync = new SourceSync(_sources, _indexer, _collection, options);
        _dropped = new DroppedFolder(options.DroppedFolder, options.IsDiskFull);
        _hasDocumentation = options.HasDocumentation && Directory.Exists(ProjectDocumentation.Folder);
    }

    public ImmutableArray<Source> Sources => _sources.All;

    public IReadOnlyCollection<string> Notes => _notes.All;

    public Task Changed => _sources.Changed.Next;

    public IndexingStatus Status => ScopeOf([]).Status;

    public string? ModelCommand => _answerer.ModelCommand;

    public ImmutableArray<FileUpdate> Updates => _indexer.Updates.Latest();

    private bool HasOwnFiles => _sources.All.Any(s => s.Id != ProjectDocumentation.Id && s.Files.Length > 0);

    /// <summary>
    /// Opens the stored passages. They are first migrated to a new collection if the model has changed or the full-text fields are missing.
    /// <see cref="RefreshAsync"/> then reads the disk.
    /// </summary>
    /// <param name="outside">A second connection, to measure when other clients see a write.</param>
    public static async Task<DocumentLibrary> OpenAsync(
        LibraryOptions options, MilvusClient client, MilvusClient outside, Embedder embedder, Answerer answerer,
        IProgress<IndexingProgress>? progress, CancellationToken ct)
    {
        // The model occupies a pool thread per core. Without spare threads, edits and searches would wait for the pool to grow.
        ThreadPool.SetMinThreads(4 * Environment.ProcessorCount + 4, 1);
        var kept = new KeptVectors(client, options.Alias, embedder);
        await CarryOver.OpenAsync(new(client, options.Alias), kept, embedder, options.Refit, progress, ct);
        var library = new DocumentLibrary(options, client, outside, embedder, answerer, kept);
        await library._sources.LoadAsync(ct);
        await library._notes.LoadAsync(ct);
        library._dropped.EmptyTrash(); // left by a crash
        return library;
    }

    /// <summary>
    /// Synchronizes the selected sources with the disk. If the user has no files, the project's documentation is selected.
    /// </summary>
    public async Task RefreshAsync(IProgress<IndexingProgress>? progress, CancellationToken ct)
    {
        await ReadSelectedAsync(progress, ct);
        await EmbedSelectedAsync(progress, ct);
    }

    /// <summary>The second half of a refresh: returns when every passage has its vector.</summary>
    public Task EmbedSelectedAsync(IProgress<IndexingProgress>? progress, CancellationToken ct) =>
        _vectors.CompleteAsync(_sources.Ticked.ToHashSet().Contains, progress, ct);

    /// <summary>The first half of a refresh: returns when the files are searchable by keyword.</summary>
    public async Task ReadSelectedAsync(IProgress<IndexingProgress>? progress, CancellationToken ct)
    {
        using var _ = await _changing.EnterAsync(ct);
        if (_hasDocumentation && _sources.Find(ProjectDocumentation.Id) is null)
        {
            var isAlone = !_sources.All.Any(s => s.Files.Length > 0);
            var description = new SourceDescription(ProjectDocumentation.Id, ProjectDocumentation.Name, null, isAlone, 0, []);
            await _sources.AddAsync(description, ct);
        }
        // A source may be selected while others are being read.
        var read = new HashSet<string>();
        while (_sources.All.FirstOrDefault(s => s.IsTicked && read.Add(s.Id)) is { } source)
        {
            await RefreshAsync(source.Id, progress, ct);
        }
    }

    public Task RefreshAsync(string source, IProgress<IndexingProgress>? progress, CancellationToken ct) =>
        _sync.RefreshAsync(source, progress, ct);

    /// <inheritdoc cref="SourceSync.WatchAsync"/>
    public Task WatchAsync(Action<string> warn, CancellationToken ct, bool onlyPinned = false) =>
        Task.WhenAll(_sync.WatchAsync(warn, onlyPinned, ct), _vectors.FollowAsync(warn, onlyPinned, ct));

    /// <param name="folders">Absolute paths; empty for the saved selection.</param>
    public Scope ScopeOf(IReadOnlyList<string> folders) => new(folders, _sources, _sync, _indexer.Updates);

    /// <inheritdoc cref="SourceList.PinAsync"/>
    public Task PinAsync(IReadOnlyList<string> folders, CancellationToken connected) => _sources.PinAsync(folders, connected);

    public async Task<Source> AddFolderAsync(string path, IProgress<IndexingProgress>? progress, CancellationToken ct)
    {
        var source = await AddAsync(() => Task.FromResult(_sources.Describe(path)), progress, ct);
        await _vectors.CompleteAsync(id => id == source.Id, progress, ct);
        return source;
    }

    /// <summary>Adds and selects a file or folder for the next refresh, without waiting for indexing in progress.</summary>
    /// <returns>The id of the source.</returns>
    public async Task<string> ListFolderAsync(string path, CancellationToken ct)
    {
        var description = _sources.Describe(path);
        await ListAsync(description, ct);
        if (!HasOwnFiles)
        {
            await _sources.TickAsync(ProjectDocumentation.Id, false, ct);
        }
        return description.Id;
    }

    public async Task<Source> AddFilesAsync(IReadOnlyList<DroppedFile> files, IProgress<IndexingProgress>? progress, CancellationToken ct)
    {
        var rejected = new List<string>();
        var source = await AddAsync(CopyAsync, progress, ct);
        if (rejected.Count > 0)
        {
            throw MiniMilvusException.Invalid($"Not replaced, so the earlier version stays: {string.Join("; ", rejected)}");
        }
        await _vectors.CompleteAsync(id => id == source.Id, progress, ct);
        return source;

        async Task<SourceDescription> CopyAsync()
        {
            var paths = await _dropped.AddAsync(files, (path, reason) => rejected.Add($"{path} ({reason})"), ct);
            var added = paths.ConvertAll(path => new DocumentId(DroppedFolder.Id, path));
            var subject = added is [var only] ? FollowUp.NameOf(only) : "";
            _lastDrop = new(subject, [], []) { Documents = [.. added.Take(Conversation.DocumentsMax)], Drop = Guid.NewGuid() };
            return DescribeDropped();
        }
    }

    public Task RestoreAsync(IReadOnlyList<string> paths, IProgress<IndexingProgress>? progress, CancellationToken ct)
    {
        return AddAsync(MoveBackAsync, progress, ct);

        Task<SourceDescription> MoveBackAsync()
        {
            _dropped.Restore(paths);
            return Task.FromResult(DescribeDropped());
        }
    }

    public Task TickAsync(string source, bool isTicked, CancellationToken ct) =>
        isTicked ? _sources.TickAsync(Require(source).Id, true, ct) : _sources.ExcludeAsync(Require(source).Id, ct);

    /// <summary>Selects exactly these sources.</summary>
    public async Task TickOnlyAsync(IReadOnlyCollection<string> sources, CancellationToken ct)
    {
        foreach (var source in _sources.All)
        {
            await _sources.TickAsync(source.Id, sources.Contains(source.Id), ct);
        }
    }

    public Task RemoveAsync(string source, CancellationToken ct) => RemoveAsync(source, path: null, ct);

    public async Task RemoveAsync(string source, string? path, CancellationToken ct)
    {
        using var _ = await _changing.EnterAsync(ct);
        Require(source);
        if (path is not null)
        {
            if (source != DroppedFolder.Id || _sources.FilesOf(source)![path] is { Hash: null, Problem: null })
            {
                throw MiniMilvusException.Invalid($"There is no dropped file {path}.");
            }
            _dropped.Remove(path);
            await RefreshAsync(source, null, ct);
            if (_dropped.Files().Count > 0)
            {
                return;
            }
        }
        if (source == ProjectDocumentation.Id)
        {
            throw MiniMilvusException.Invalid("The project's documentation is built in and cannot be removed: untick it instead.");
        }
        await _sources.RemoveAsync(source, ct);
        if (source == DroppedFolder.Id)
        {
            _dropped.Remove(path: null);
        }
        if (_sources.Find(ProjectDocumentation.Id) is { IsTicked: false } documentation && _sources.All.Length == 1)
        {
            await _sources.TickAsync(documentation.Id, true, ct);
            await RefreshAsync(documentation.Id, null, ct);
        }
    }

    public async Task<Answer> AskAsync(string question, CancellationToken ct) =>
        await WriteAsync(await FindQuotesAsync(question, earlier: null, ScopeOf([]), ct), onText: null, ct);

    public Task<Answer> WriteAsync(Answer quoted, Func<string, Task>? onText, CancellationToken ct) =>
        _answerer.WriteAsync(quoted, onText, ct);

    public Task<Answer> QuoteAsync(string question, Conversation? earlier, CancellationToken ct) =>
        QuoteAsync(question, earlier, ScopeOf([]), ct);

    public async Task<Answer> QuoteAsync(string question, Conversation? earlier, Scope scope, CancellationToken ct)
    {
        var drop = scope.Ids.Contains(DroppedFolder.Id) ? _lastDrop : null;
        earlier = earlier?.Checked() is { Drop: { } seen } && drop is not null && drop.Drop != seen
            ? earlier with { Subject = drop.Subject, Documents = drop.Documents }
            : earlier ?? new("", [], []) { Documents = drop?.Documents ?? [] };
        earlier = earlier with { Documents = scope.OrNewest(earlier.Documents), Drop = null };
        var answer = await FindQuotesAsync(question, earlier, scope, ct);
        var next = answer.Context!.Conversation with { Drop = drop?.Drop ?? Guid.Empty };
        return answer with { Context = answer.Context with { Conversation = next } };
    }

    private async Task<Answer> FindQuotesAsync(string question, Conversation? earlier, Scope scope, CancellationToken ct)
    {
        // Read before the search: a file that is finished in the meantime may have been missed.
        var (pending, vectors) = (scope.Ids.Sum(id => _sources.FilesOf(id)?.Pending ?? 0), scope.Status.PendingVectors);
        var store = StoreOf(scope);
        var (answer, _) = await WhenLoadedAsync(() => _answerer.QuoteAsync(question, earlier, store, scope.Ids, ct, scope.Files), ct);
        var notice = pending switch
        {
            0 when vectors > 0 => "Files are still being indexed: some passages are found only by keyword.",
            0 => null,
            1 => "1 file is still being indexed.",
            _ => string.Create(CultureInfo.InvariantCulture, $"{pending:N0} files are still being indexed."),
        };
        return answer.WithNotice(notice) with { IndexingNotice = notice };
    }

    private PassageStore StoreOf(Scope scope) => new(_collection)
    {
        Restriction = scope.Restriction,
        IsServed = (source, path) => scope.Includes(source, path) && IsServed(source, path),
    };

    /// <summary>As <see cref="ILibrary.AskAsync"/>, with all sentences that were considered, best first.</summary>
    /// <param name="byMeaning">Use vector search only.</param>
    public async Task<(Answer Answer, IReadOnlyList<Candidate> Ranking)> AskWithRankingAsync(
        string question, CancellationToken ct, bool byMeaning = false)
    {
        var (quoted, ranking) = await WhenLoadedAsync(
            () => _answerer.QuoteAsync(question, earlier: null, byMeaning ? _byMeaning : _store, _sources.Ticked, ct), ct);
        return (await WriteAsync(quoted, onText: null, ct), ranking);
    }

    /// <summary>The best passages in a scope, best first.</summary>
    public Task<IReadOnlyList<StoredPassage>> SearchAsync(
        Scope scope, string query, int limit, CancellationToken ct, string? condition = null, Action<string>? onKeywordsOnly = null) =>
        WhenLoadedAsync(() => _answerer.SearchAsync(query, StoreOf(scope), scope.SearchedIds, limit, ct, condition, onKeywordsOnly), ct);

    public Task<T> QueryFilesAsync<T>(Func<FileQueries, Task<T>> query, CancellationToken ct) =>
        WhenLoadedAsync(() => query(new FileQueries(_store)), ct);

    private async Task<T> WhenLoadedAsync<T>(Func<Task<T>> read, CancellationToken ct)
    {
        try
        {
            return await read();
        }
        catch (MilvusException e) when (e.ErrorCode == NotLoaded)
        {
            // The server has restarted.
            await CollectionVersions.LoadAsync(_collection, ct);
            return await read();
        }
    }

    public Task<NoteReceipt> AddNoteAsync(string sentence, CancellationToken ct) => _notes.AddAsync(sentence, ct);

    public Task RemoveNoteAsync(string sentence, CancellationToken ct) => _notes.RemoveAsync(sentence, ct);

    public async Task<DocumentView?> OpenAsync(string source, string path, CancellationToken ct)
    {
        var passages = (await _store.PassagesAsync(source, path, ct)).Select(p => p.Passage).ToList();
        return passages.Count == 0 || !IsServed(source, path) ? null : new DocumentView(
            Path.GetFileName(path), string.Concat(passages.Select(p => p.Text)), [.. passages.SelectMany(p => p.Blocks)])
        {
            CleanText = string.Concat(passages.Select(p => p.CleanText)), IsVerbatim = passages[0].Line is not null,
            Warning = passages[0].Warning, DetectedEncoding = passages[0].DetectedEncoding, Passages = passages,
        };
    }

    /// <summary>All sentences and table rows of a source.</summary>
    public async Task<IReadOnlyList<(string Path, string Text)>> SentencesAsync(Source source, CancellationToken ct)
    {
        var sentences = new List<(string, string)>();
        foreach (var file in source.Files.Where(f => f.Passages > 0))
        {
            var passages = await _store.PassagesAsync(source.Id, file.Path, ct);
            sentences.AddRange(passages.SelectMany(p => p.Passage.Units.Select(u => (file.Path, p.Passage.TextOf(u)))));
        }
        return sentences;
    }

    /// <summary>The number of stored passages, including every acknowledged write.</summary>
    public Task<long> CountAsync(CancellationToken ct) => _store.CountAsync(ct);

    public Task<long> CountPassagesAsync(CancellationToken ct) => _store.CountPassagesAsync(ct);

    /// <summary>Drops the library's collections and its alias.</summary>
    public Task DropAsync(CancellationToken ct) => new CollectionVersions(_client, _collection.Name).DropAllAsync(ct);

    public void Dispose()
    {
        _sync.Dispose();
        _dropped.EmptyTrash();
    }

    /// <summary>Returns when the source is searchable by keyword.</summary>
    private async Task<Source> AddAsync(Func<Task<SourceDescription>> describe, IProgress<IndexingProgress>? progress, CancellationToken ct)
    {
        using var _ = await _changing.EnterAsync(ct);
        var (description, isFirst) = (await describe(), !HasOwnFiles);
        // Listed first, so that an interrupted source is searchable and is resumed at the next start.
        await ListAsync(description, ct);
        await RefreshAsync(description.Id, progress, ct);
        if (isFirst)
        {
            await _sources.TickAsync(ProjectDocumentation.Id, false, ct);
        }
        return _sources.All.First(s => s.Id == description.Id);
    }

    private SourceDescription DescribeDropped() =>
        _sources.Find(DroppedFolder.Id) ?? new(DroppedFolder.Id, DroppedFolder.Name, null, true, _sources.NextNumber, []);

    private async Task ListAsync(SourceDescription description, CancellationToken ct)
    {
        await _sources.AddAsync(description, ct);
        await _sources.TickAsync(description.Id, true, ct);
    }

    /// <summary>Only the user's folders change without the library's knowledge.</summary>
    private bool IsServed(string source, string path) => _sources.Find(source)?.Folder is null || _indexer.IsServed(source, path);

    private IReadOnlyList<FoundFile> Scan(IndexRun run)
    {
        if (_sources.Find(run.Source) is not { Folder: { } place } source)
        {
            return run.Source == ProjectDocumentation.Id ? FolderScan.Find(ProjectDocumentation.Folder) : _dropped.Files();
        }
        var found = FolderScan.Find(place, run.Scopes, new() { DataFolder = _options.DataFolder, IsUnmounted = IsUnmounted });
        if (found is [{ SkippedBecause: SkippedFiles.Denied }])
        {
            return found;
        }
        var isFile = run.Files.Within("").Where(f => f.Path != ".").Take(2).Select(f => f.Path).SequenceEqual([Path.GetFileName(place)]);
        var folder = FolderScan.RealPath(isFile ? Path.GetDirectoryName(place)! : place);
        return !Path.Exists(folder) || (isFile && !Path.Exists(place) && IsUnmounted(".", folder))
            ? [new FoundFile(".", place, SkippedFiles.Unreachable)]
            : isFile && !Path.Exists(place) ? []
            : found;

        // Deleting files updates a folder's timestamp, so an empty folder that predates the source is a bare mount point.
        bool IsUnmounted(string relative, string full) => Directory.Exists(full)
            && Directory.GetLastWriteTimeUtc(full) < source.Since?.AddSeconds(-2) && !Directory.EnumerateFileSystemEntries(full).Any()
            && run.Files.Within(relative).Any(f => f.Hash is not null);
    }

    private SourceDescription Require(string id) =>
        _sources.Find(id) ?? throw MiniMilvusException.Invalid($"There is no source {id}.");
}
