using System.Collections.Concurrent;
using System.Collections.Immutable;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Library;

/// <summary>The sources with their files: kept in the database, shown from memory.</summary>
internal sealed class SourceList(PassageStore store, int dimension)
{
    private readonly ConcurrentDictionary<string, (SourceDescription Description, SourceFiles Files)> _sources = new();
    private readonly AsyncGate _turns = new();

    public AsyncSignal Changed { get; } = new();

    public ImmutableArray<Source> All => [.. _sources.Values
        .OrderBy(s => s.Description.Id == ProjectDocumentation.Id).ThenBy(s => s.Description.Added)
        .Select(s => new Source(s.Description.Id, s.Description.Name, s.Description.Folder, s.Description.IsTicked, s.Files.All()))];

    public IEnumerable<string> Ticked => _sources.Where(s => s.Value.Description.IsTicked).Select(s => s.Key);

    public SourceDescription? Find(string id) => _sources.GetValueOrDefault(id).Description;

    public SourceFiles? FilesOf(string id) => _sources.GetValueOrDefault(id).Files;

    public long NextNumber => _sources.Values.Select(s => s.Description.Added).DefaultIfEmpty().Max() + 1;

    public async Task LoadAsync(CancellationToken ct)
    {
        foreach (var description in (await store.SourcesAsync(ct)).Select(SourceDescription.Decode))
        {
            var files = new SourceFiles();
            foreach (var file in await store.FilesAsync(description.Id, ct))
            {
                files.Set(new IndexedFile(file.Path, file.Hash, file.Passages) { Modified = file.Modified });
            }
            foreach (var (path, passages) in await store.CountPendingAsync(description.Id, paths: null, ct))
            {
                files.Vectors.Set(path, passages, files[path].Modified);
            }
            foreach (var file in description.Skipped)
            {
                files.Set(files[file.Path] with { Problem = file.SkippedBecause });
            }
            _sources[description.Id] = (description, files);
        }
    }

    /// <summary>Adds the source unless it exists.</summary>
    public Task AddAsync(SourceDescription description, CancellationToken ct) =>
        ChangeAsync(description.Id, known => known ?? description, ct);

    public Task TickAsync(string id, bool isTicked, CancellationToken ct) =>
        ChangeAsync(id, known => known is null ? null : known with { IsTicked = isTicked }, ct);

    public Task SaveSkippedAsync(string id, CancellationToken ct) => ChangeAsync(id, known => known is null ? null : known with
    {
        Skipped = FilesOf(id)!.All().RemoveAll(f => f.SkippedBecause is null), Since = known.Since ?? DateTime.UtcNow,
    }, ct);

    public async Task RemoveAsync(string id, CancellationToken ct)
    {
        using var turn = await _turns.EnterAsync(ct);
        using var writing = await _sources[id].Files.Writing.EnterAsync(ct);
        await store.RemoveSourceAsync(id, ct);
        _sources.TryRemove(id, out _);
        Changed.Pulse();
    }

    /// <summary>One change after the other: a tick may come while files are read.</summary>
    private async Task ChangeAsync(string id, Func<SourceDescription?, SourceDescription?> change, CancellationToken ct)
    {
        using var turn = await _turns.EnterAsync(ct);
        if (change(Find(id)) is { } description && description.Encode() != Find(id)?.Encode())
        {
            await store.WriteSourceAsync(id, description.Encode(), dimension, ct);
            _sources[id] = (description, FilesOf(id) ?? new SourceFiles());
            Changed.Pulse();
        }
    }
}
