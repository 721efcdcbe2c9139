using System.Diagnostics;

namespace MiniMilvus.Rag.Library;

/// <param name="Passages">The number of its rows without a vector.</param>
/// <param name="Since">The <see cref="Stopwatch"/> timestamp at which those rows were searchable by keyword.</param>
/// <param name="FailedAt">The timestamp of the last failed attempt, or 0.</param>
internal sealed record PendingFile(string Path, int Passages, long Modified, long Since, long FailedAt = 0, string? Problem = null)
{
    /// <summary>Lowest first: recently changed files lead, and failed ones take turns at the end.</summary>
    public (long, long) Priority => (FailedAt, -Modified);
}

/// <summary>The files of one source that have rows without a vector. It caches what the database knows, in order of priority.</summary>
internal sealed class VectorBacklog
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, PendingFile> _byPath = [];
    private readonly SortedSet<PendingFile> _queue = new(Comparer<PendingFile>.Create(
        (a, b) => a.Priority == b.Priority ? string.CompareOrdinal(a.Path, b.Path) : a.Priority.CompareTo(b.Priority)));

    private int _passages;

    public IndexingStatus Status
    {
        get
        {
            using var scope = _lock.EnterScope();
            return new(_passages == 0, 0, _passages, _queue.Max?.Problem);
        }
    }

    /// <summary>The next files that fit into a batch. A failed file goes alone, so that a rejected text blocks no other file.</summary>
    public List<PendingFile> Next(int passagesMax)
    {
        using var scope = _lock.EnterScope();
        var passages = 0;
        return [.. _queue.TakeWhile((file, i) => ((passages += file.Passages) <= passagesMax && file.FailedAt == 0) || i == 0)];
    }

    public void Set(string path, int passages, long modified) => Change(path, _ => new(path, passages, modified, Stopwatch.GetTimestamp()));

    /// <summary>A file that is left without passages is removed.</summary>
    public void Change(string path, Func<PendingFile, PendingFile> change)
    {
        using var scope = _lock.EnterScope();
        if (_byPath.Remove(path, out var old))
        {
            _queue.Remove(old);
            _passages -= old.Passages;
        }
        var file = change(old ?? new(path, 0, 0, Stopwatch.GetTimestamp()));
        if (file.Passages > 0)
        {
            _queue.Add(_byPath[path] = file);
            _passages += file.Passages;
        }
    }
}
