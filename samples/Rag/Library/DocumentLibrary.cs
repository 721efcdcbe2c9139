using System.Collections.Immutable;
using System.Diagnostics;
using System.Globalization;
using MiniMilvus.Client;
using MiniMilvus.Core.Errors;
using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Embedding;
using MiniMilvus.Rag.Passages;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Library;

/// <param name="Alias">Name under which the passages are kept.</param>
/// <param name="DroppedFolder">Where copies of dropped files are kept.</param>
/// <param name="EmbedAnew">Embed everything again, although the model is the same.</param>
/// <param name="HasDocumentation">Whether the project's own documentation is one of the sources.</param>
/// <param name="DataFolder">The store's own folder, which is never indexed.</param>
internal sealed record LibraryOptions(
    string Alias, string DroppedFolder, bool EmbedAnew = false, bool HasDocumentation = true, string? DataFolder = null);

/// <summary>The library on a MiniMilvus server. Changes are serialized; questions are answered concurrently.</summary>
internal sealed class DocumentLibrary : ILibrary, IDisposable
{
    public const int SentenceCharsMax = 4_000;
    private const int NotLoaded = 101;
    private static readonly TimeSpan VisibleTimeMax = TimeSpan.FromSeconds(30);

    private readonly SemaphoreSlim _changing = new(1, 1);
    private readonly MilvusClient _client;
    private readonly PassageStore _store;
    private readonly PassageStore _byMeaning;
    private readonly MilvusCollection _collection;
    private readonly PassageStore _outside;
    private readonly PassageEmbedder _embedder;
    private readonly Answerer _answerer;
    private readonly SourceList _sources;
    private readonly Indexer _indexer;
    private readonly DroppedFolder _dropped;
    private readonly bool _hasDocumentation;

    private DocumentLibrary(
        LibraryOptions options, MilvusClient client, MilvusClient outside, Embedder embedder, Answerer answerer, bool hasWords)
    {
        _client = client;
        _collection = client.GetCollection(options.Alias);
        _store = new PassageStore(_collection, hasWords);
        _byMeaning = new PassageStore(_collection);
        _outside = new PassageStore(outside.GetCollection(options.Alias));
        _embedder = new PassageEmbedder(embedder);
        _answerer = answerer;
        _sources = new SourceList(_store, embedder.Dimension);
        _indexer = new Indexer(_store, _embedder);
        _dropped = new DroppedFolder(options.DroppedFolder);
        _hasDocumentation = options.HasDocumentation && Directory.Exists(ProjectDocumentation.Folder);
    }

    public ImmutableArray<Source> Sources => _sources.All;

    public Task Changed => _sources.Changed;

    public IndexingStatus Status => new(_indexer.Pending is null, _indexer.Pending?.Count ?? 0);

    public ImmutableArray<FileUpdate> Updates => [];

    public Task WatchAsync(Action<string> warn, CancellationToken ct) => Task.WhenAny(Changed.WaitAsync(ct));

    /// <summary>Whether the server supports full-text search.</summary>
    public bool HasFullText => _store.HasWords;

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
        var versions = new CollectionVersions(client, options.Alias);
        var current = await versions.CurrentAsync(ct);
        var target = await versions.OpenAsync(embedder, options.EmbedAnew, ct);
        if (current is not null && current != target.Name)
        {
            var old = client.GetCollection(current);
            await CollectionVersions.LoadAsync(old, ct);
            var copy = new CarryOver(new PassageStore(old), target, new PassageEmbedder(embedder));
            var description = (await versions.SchemaAsync(current, ct)).Description;
            if (PassageSchema.IsFor(description, embedder.ModelHash) && !options.EmbedAnew)
            {
                await copy.CopyAsStoredAsync(embedder.Dimension, progress, ct);
            }
            else
            {
                await copy.CopyNotesAsync(ct);
                if (PassageSchema.HasLayout(description))
                {
                    await copy.CopySourcesAsync(embedder.Dimension, progress, ct);
                }
            }
        }
        await versions.SwitchToAsync(target.Name, ct);
        var library = new DocumentLibrary(options, client, outside, embedder, answerer, target.HasWords);
        await library._sources.LoadAsync(ct);
        return library;
    }

    /// <summary>
    /// Synchronizes the selected sources with the disk. If the user has no files, the project's documentation is selected.
    /// </summary>
    public async Task RefreshAsync(IProgress<IndexingProgress>? progress, CancellationToken ct)
    {
        using var _ = await ChangeAsync(ct);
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
            await ReadAsync(Require(source.Id), progress, ct);
        }
    }

    public async Task RefreshAsync(string source, IProgress<IndexingProgress>? progress, CancellationToken ct)
    {
        using var _ = await ChangeAsync(ct);
        if (_sources.Find(source) is { } description) // else it was removed meanwhile
        {
            await ReadAsync(description, progress, ct);
        }
    }

    public async Task<Source> AddFolderAsync(string path, IProgress<IndexingProgress>? progress, CancellationToken ct)
    {
        var full = Existing(path);
        using var _ = await ChangeAsync(ct);
        return await AddAsync(Describe(full), progress, ct);
    }

    /// <summary>Adds and selects a file or folder for the next refresh, without waiting for indexing in progress.</summary>
    /// <returns>The id of the source.</returns>
    public async Task<string> ListFolderAsync(string path, CancellationToken ct)
    {
        var description = Describe(Existing(path));
        await ListAsync(description, ct);
        if (!HasOwnFiles)
        {
            await _sources.TickAsync(ProjectDocumentation.Id, false, ct);
        }
        return description.Id;
    }

    public async Task<Source> AddFilesAsync(IReadOnlyList<DroppedFile> files, IProgress<IndexingProgress>? progress, CancellationToken ct)
    {
        using var _ = await ChangeAsync(ct);
        foreach (var file in files)
        {
            await _dropped.AddAsync(file, ct);
        }
        var description = _sources.Find(DroppedFolder.Id)
            ?? new SourceDescription(DroppedFolder.Id, DroppedFolder.Name, null, true, _sources.NextNumber, []);
        return await AddAsync(description, progress, ct);
    }

    public Task TickAsync(string source, bool isTicked, CancellationToken ct) => _sources.TickAsync(Require(source).Id, isTicked, ct);

    /// <summary>Selects exactly these sources.</summary>
    public async Task TickOnlyAsync(IReadOnlyCollection<string> sources, CancellationToken ct)
    {
        foreach (var source in _sources.All)
        {
            await _sources.TickAsync(source.Id, sources.Contains(source.Id), ct);
        }
    }

    public async Task RemoveAsync(string source, CancellationToken ct)
    {
        using var _ = await ChangeAsync(ct);
        Require(source);
        if (source == ProjectDocumentation.Id)
        {
            throw MiniMilvusException.Invalid("The project's documentation is built in and cannot be removed: untick it instead.");
        }
        await _sources.RemoveAsync(source, ct);
        if (source == DroppedFolder.Id)
        {
            _dropped.Clear();
        }
        if (_sources.Find(ProjectDocumentation.Id) is { IsTicked: false } documentation && _sources.All.Length == 1)
        {
            await _sources.TickAsync(documentation.Id, true, ct);
            await ReadAsync(documentation, null, ct);
        }
    }

    public async Task<Answer> AskAsync(string question, CancellationToken ct)
    {
        // Read before the search: a file that is finished in the meantime may have been missed.
        var pending = _indexer.Pending is { } files && _sources.Ticked.Contains(files.Source) ? files.Count : 0;
        return (await AskWithRankingAsync(question, ct)).Answer.WithNotice(pending switch
        {
            0 => null,
            1 => "1 file is still being indexed.",
            _ => string.Create(CultureInfo.InvariantCulture, $"{pending:N0} files are still being indexed."),
        });
    }

    /// <summary>As <see cref="AskAsync"/>, with all sentences that were considered, best first.</summary>
    /// <param name="byMeaning">Use vector search only.</param>
    public Task<(Answer Answer, IReadOnlyList<Candidate> Ranking)> AskWithRankingAsync(
        string question, CancellationToken ct, bool byMeaning = false) =>
        WhenLoadedAsync(() => _answerer.AnswerAsync(question, byMeaning ? _byMeaning : _store, _sources.Ticked, ct), ct);

    /// <summary>The best passages of the selected sources and the typed sentences, best first.</summary>
    public Task<IReadOnlyList<StoredPassage>> SearchAsync(string query, int limit, CancellationToken ct) =>
        WhenLoadedAsync(() => _answerer.SearchAsync(query, _store, _sources.Ticked, limit, ct), ct);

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

    public async Task<NoteReceipt> AddNoteAsync(string sentence, CancellationToken ct)
    {
        sentence = sentence.Trim();
        if (sentence.Length is 0 or > SentenceCharsMax)
        {
            throw MiniMilvusException.Invalid($"A sentence needs 1 to {SentenceCharsMax:N0} characters; found {sentence.Length:N0}.");
        }
        var note = (await _embedder.EmbedAsync([CarryOver.Note(sentence)], ct))[0];
        // Open the second connection now, so that the time to the first hit excludes connecting.
        await _outside.SearchAsync(note.Vector, [], 1, ct, ConsistencyLevel.Eventually);
        var start = Stopwatch.GetTimestamp();
        var id = await _store.WriteNoteAsync(note, ct);
        var acknowledged = Stopwatch.GetTimestamp();
        while (!(await _outside.SearchAsync(note.Vector, [], 3, ct, ConsistencyLevel.Eventually)).Any(p => p.Id == id))
        {
            if (Stopwatch.GetElapsedTime(acknowledged) > VisibleTimeMax)
            {
                throw new TimeoutException($"The sentence was acknowledged, but not found within {VisibleTimeMax.TotalSeconds:F0} s.");
            }
        }
        return new NoteReceipt(sentence, Stopwatch.GetElapsedTime(start, acknowledged), Stopwatch.GetElapsedTime(acknowledged));
    }

    public async Task<DocumentView?> OpenAsync(string source, string path, CancellationToken ct)
    {
        var passages = (await _store.PassagesAsync(source, path, ct)).Select(p => p.Passage).ToList();
        return passages.Count == 0 ? null : new DocumentView(
            Path.GetFileName(path), string.Concat(passages.Select(p => p.Text)), [.. passages.SelectMany(p => p.Blocks)]);
    }

    /// <summary>All sentences and table rows of a source.</summary>
    public async Task<IReadOnlyList<(string Path, string Text)>> SentencesAsync(Source source, CancellationToken ct)
    {
        var sentences = new List<(string, string)>();
        foreach (var file in source.Files.Where(f => f.SkippedBecause is null))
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
    public async Task DropAsync(CancellationToken ct)
    {
        var versions = new CollectionVersions(_client, _collection.Name);
        await versions.DropAllAsync(ct);
    }

    public void Dispose() => _changing.Dispose();

    private async Task<Source> AddAsync(SourceDescription description, IProgress<IndexingProgress>? progress, CancellationToken ct)
    {
        var isFirst = !HasOwnFiles;
        // Listed first, so that an interrupted source is searchable and is resumed at the next start.
        await ListAsync(description, ct);
        await ReadAsync(description, progress, ct);
        if (isFirst)
        {
            await _sources.TickAsync(ProjectDocumentation.Id, false, ct);
        }
        return _sources.All.First(s => s.Id == description.Id);
    }

    private async Task ListAsync(SourceDescription description, CancellationToken ct)
    {
        await _sources.AddAsync(description, ct);
        await _sources.TickAsync(description.Id, true, ct);
    }

    private async Task ReadAsync(SourceDescription source, IProgress<IndexingProgress>? progress, CancellationToken ct)
    {
        var files = source.Id switch
        {
            ProjectDocumentation.Id => ProjectDocumentation.Files(),
            DroppedFolder.Id => _dropped.Files(),
            _ when Directory.Exists(source.Folder) || File.Exists(source.Folder) => FolderScan.Find(source.Folder!),
            // The folder is unavailable; its stored passages remain searchable.
            _ => null,
        };
        if (files is null)
        {
            return;
        }
        try
        {
            await _sources.SetFilesAsync(source.Id, await _indexer.UpdateAsync(source.Id, files, progress, ct), ct);
        }
        catch (Exception) when (ct.IsCancellationRequested)
        {
            // Canceled: list the files that are already searchable.
            await _sources.ReloadAsync(source.Id, CancellationToken.None);
            throw;
        }
    }

    private SourceDescription Require(string id) =>
        _sources.Find(id) ?? throw MiniMilvusException.Invalid($"There is no source {id}.");

    private static string Existing(string path)
    {
        var full = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        return Directory.Exists(full) || File.Exists(full)
            ? full
            : throw MiniMilvusException.Invalid($"There is no file or folder {full}.");
    }

    private SourceDescription Describe(string folder)
    {
        var id = $"folder-{PassageStore.HashOf(folder)[..12]}";
        return _sources.Find(id) ?? new SourceDescription(id, NameFor(folder), folder, true, _sources.NextNumber, []);
    }

    /// <summary>The folder's name, prefixed with its parent's if another source has the same name.</summary>
    private string NameFor(string folder)
    {
        var name = Path.GetFileName(folder) is { Length: > 0 } own ? own : folder;
        return _sources.All.Any(s => s.Name == name) ? $"{Path.GetFileName(Path.GetDirectoryName(folder))}/{name}" : name;
    }

    private async Task<IDisposable> ChangeAsync(CancellationToken ct)
    {
        await _changing.WaitAsync(ct);
        return new Changing(_changing);
    }

    private sealed class Changing(SemaphoreSlim semaphore) : IDisposable
    {
        public void Dispose() => semaphore.Release();
    }
}
