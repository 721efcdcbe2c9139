using System.Collections.Immutable;
using MiniMilvus.Core.Concurrency;

namespace MiniMilvus.Rag.Library;

/// <param name="Hash">The stored version: null if there is none, and empty while the outcome of a write is unknown.</param>
/// <param name="Stamp">A scan skips the file as long as it has this stamp.</param>
internal sealed record IndexedFile(
    string Path, string? Hash = null, int Passages = 0, string? Problem = null, FileStamp? Stamp = null, long? BusySince = null,
    long? FailedAt = null)
{
    /// <summary>The stored modification time, in Unix seconds.</summary>
    public long Modified { get; init; }

    /// <summary>The reader's warning about the stored version.</summary>
    public string? Warning { get; init; }

    /// <inheritdoc cref="Reading.DocumentView.DetectedEncoding"/>
    public string? DetectedEncoding { get; init; }
}

/// <summary>The indexing state of one source. Looking up or changing a file takes logarithmic time.</summary>
internal sealed class SourceFiles
{
    private readonly Lock _lock = new();
    private ImmutableSortedSet<IndexedFile> _byPath = SortedBy(f => f.Path);
    private ImmutableSortedSet<IndexedFile> _byHash = SortedBy(f => f.Hash + f.Path);
    private ImmutableArray<SourceFile>? _all;
    private int _pending, _failures;

    /// <summary>Held from reading a file until it is written, so that an older version never overwrites a newer one.</summary>
    public KeyedGate Paths { get; } = new();

    /// <summary>Serializes the writes of both fronts and the removal of the source.</summary>
    public AsyncGate Writing { get; } = new();

    public VectorBacklog Vectors { get; } = new();

    /// <summary>False before and during a refresh, and after a canceled one, which a rescan must not resume.</summary>
    public bool IsRefreshed { get; set; }

    public ServedFiles Served { get; } = new();

    /// <summary>A refresh has ended since the start, whatever its outcome.</summary>
    public bool HasBeenRead { get; set; }

    public ref int Failures => ref _failures;

    public int Pending => _pending;

    /// <summary>A file enters the vector backlog before it stops being pending, so they are read in this order.</summary>
    public IndexingStatus Status => new IndexingStatus(IsRefreshed && Pending == 0 && Failures == 0, Pending).Plus(Vectors.Status);

    public int Stored => _byHash.Count;

    public IndexedFile this[string path] => _byPath.TryGetValue(new(path), out var file) ? file : new(path);

    public void AddPending(int files) => Interlocked.Add(ref _pending, files);

    public ImmutableArray<SourceFile> All()
    {
        using var scope = _lock.EnterScope();
        return _all ??= [.. _byPath.Select(Describe).Where(f => f.Passages > 0 || f.SkippedBecause is not null)];

        SourceFile Describe(IndexedFile f) => new(f.Path, Served.IsWithdrawn(f.Path) ? 0 : f.Passages, f.Problem, f.Warning)
        {
            Version = f.Hash?[..Math.Min(f.Hash.Length, SourceFile.VersionLength)], DetectedEncoding = f.DetectedEncoding,
        };
    }

    /// <summary>Notes that this file or folder may have changed, and that the indexer will not read it at once.</summary>
    public void Invalidate(string path)
    {
        foreach (var file in Within(path))
        {
            Served.Invalidate(file.Path);
        }
    }

    /// <summary>The file with this path, or the files in this folder.</summary>
    public IEnumerable<IndexedFile> Within(string path) => path is "" or "."
        ? _byPath
        : From(_byPath, new(path)).TakeWhile(f => f.Path == path)
            .Concat(From(_byPath, new(path + '/')).TakeWhile(f => f.Path.StartsWith(path + '/', StringComparison.Ordinal)));

    public IndexedFile? WithHash(string hash) => From(_byHash, new("", hash)).Take(1).FirstOrDefault(f => f.Hash == hash);

    /// <summary>Replaces a file's entry, or removes it if there is nothing to remember.</summary>
    public void Set(IndexedFile file)
    {
        using var scope = _lock.EnterScope();
        var (byPath, byHash) = (_byPath.Remove(file), _byHash.Remove(this[file.Path]));
        _byPath = file is { Hash: null, Problem: null, BusySince: null, FailedAt: null } ? byPath : byPath.Add(file);
        _byHash = file.Hash is null ? byHash : byHash.Add(file);
        _all = null;
    }

    private static IEnumerable<IndexedFile> From(ImmutableSortedSet<IndexedFile> files, IndexedFile first)
    {
        var start = files.IndexOf(first) is var index && index < 0 ? ~index : index;
        return Enumerable.Range(start, files.Count - start).Select(i => files[i]);
    }

    private static ImmutableSortedSet<IndexedFile> SortedBy(Func<IndexedFile, string> key) =>
        ImmutableSortedSet.Create<IndexedFile>(Comparer<IndexedFile>.Create((a, b) => string.CompareOrdinal(key(a), key(b))));
}
