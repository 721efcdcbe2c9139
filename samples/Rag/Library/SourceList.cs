using System.Collections.Concurrent;
using System.Collections.Immutable;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Library;

/// <summary>
/// The sources with their files, stored in the database and cached in memory. The ticked ones are the saved selection, and the pinned
/// ones are in use by connected assistants.
/// </summary>
internal sealed class SourceList(PassageStore store, int dimension)
{
    private readonly ConcurrentDictionary<string, (SourceDescription Description, SourceFiles Files)> _sources = new();
    private readonly AsyncGate _turns = new();
    private ImmutableList<string> _pins = [];

    public AsyncSignal Changed { get; } = new();

    public ImmutableArray<Source> All => [.. _sources.Values
        .OrderBy(s => s.Description.Id == ProjectDocumentation.Id).ThenBy(s => s.Description.Added)
        .Select(s => new Source(s.Description.Id, s.Description.Name, s.Description.Folder, s.Description.IsTicked, s.Files.All())
        {
            Excluded = ExcludedFrom(s.Description.Id),
        })];

    public IEnumerable<string> Ticked => _sources.Where(s => s.Value.Description.IsTicked).Select(s => s.Key);

    public IEnumerable<string> Pinned => _pins;

    public static string IdOf(string folder) => $"folder-{PassageStore.HashOf(folder)[..12]}";

    public SourceDescription? Find(string id) => _sources.GetValueOrDefault(id).Description;

    public SourceFiles? FilesOf(string id) => _sources.GetValueOrDefault(id).Files;

    /// <inheritdoc cref="Source.Excluded"/>
    public ImmutableArray<string> ExcludedFrom(string id) => Find(id)?.Folder is not { } outer ? [] :
    [
        .. from source in _sources.Values
           where source.Description is { IsExcluded: true, Folder: not null }
           let path = FolderScan.Relative(outer, source.Description.Folder!)
           where path.Split('/')[0] is not ("." or "..") && !Path.IsPathRooted(path)
           select path,
    ];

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
        await foreach (var head in new FileQueries(store).WithRemarkAsync(ct))
        {
            var files = FilesOf(head.Source);
            files?.Set(files[head.Path] with { Warning = head.Passage.Warning, DetectedEncoding = head.Passage.DetectedEncoding });
        }
    }

    /// <summary>The stored or a new description of an existing file or folder.</summary>
    public SourceDescription Describe(string path)
    {
        var folder = UserPath.Resolve(path);
        return Directory.Exists(folder) || File.Exists(folder)
            ? Find(IdOf(folder)) ?? new SourceDescription(IdOf(folder), NameFor(folder), folder, true, NextNumber, [])
            : throw MiniMilvusException.Invalid($"There is no file or folder {folder}.");
    }

    /// <summary>Keeps folders stored and watched until the token is canceled. The selection does not change.</summary>
    public async Task PinAsync(IReadOnlyList<string> folders, CancellationToken connected)
    {
        foreach (var source in folders.Select(folder => Find(IdOf(folder)) ?? Describe(folder)).ToList())
        {
            ChangePins(pins => pins.Add(source.Id));
            connected.Register(() => ChangePins(pins => pins.Remove(source.Id)));
            await ChangeAsync(source.Id, known => known ?? Describe(source.Folder!) with { IsTicked = false }, connected);
        }
    }

    /// <summary>Adds the source unless it exists.</summary>
    public Task AddAsync(SourceDescription description, CancellationToken ct) =>
        ChangeAsync(description.Id, known => known ?? description, ct);

    public Task TickAsync(string id, bool isTicked, CancellationToken ct) =>
        ChangeAsync(id, known => known is null ? null : known with { IsTicked = isTicked, IsExcluded = known.IsExcluded && !isTicked }, ct);

    /// <inheritdoc cref="SourceDescription.IsExcluded"/>
    public Task ExcludeAsync(string id, CancellationToken ct) =>
        ChangeAsync(id, known => known is null ? null : known with { IsTicked = false, IsExcluded = true }, ct);

    public Task SaveSkippedAsync(string id, CancellationToken ct) => ChangeAsync(id, known => known is null ? null : known with
    {
        Skipped = FilesOf(id)!.All().RemoveAll(f => f.SkippedBecause is null), Since = known.Since ?? DateTime.UtcNow,
    }, ct);

    public async Task RemoveAsync(string id, CancellationToken ct)
    {
        using var turn = await _turns.EnterAsync(ct);
        if (_pins.Contains(id))
        {
            throw MiniMilvusException.Invalid($"{Find(id)?.Name} is in use by an assistant. Close the assistant, then remove the folder.");
        }
        using var writing = await _sources[id].Files.Writing.EnterAsync(ct);
        await store.RemoveSourceAsync(id, ct);
        _sources.TryRemove(id, out _);
        Changed.Pulse();
    }

    /// <summary>The folder's name, prefixed with its parent's if another source has the same name.</summary>
    private string NameFor(string folder)
    {
        var name = Path.GetFileName(folder) is { Length: > 0 } own ? own : folder;
        return All.Any(s => s.Name == name) ? $"{Path.GetFileName(Path.GetDirectoryName(folder))}/{name}" : name;
    }

    private void ChangePins(Func<ImmutableList<string>, ImmutableList<string>> change)
    {
        ImmutableInterlocked.Update(ref _pins, change);
        Changed.Pulse();
    }

    /// <summary>Changes are serialized, because a source may be ticked while its files are being read.</summary>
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
