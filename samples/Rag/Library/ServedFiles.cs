using System.Collections.Concurrent;

namespace MiniMilvus.Rag.Library;

/// <summary>
/// Decides whether the stored passages of a file may be returned. The store lags behind the disk after a start, behind a bulk load and
/// while writes fail, and a withdrawal must not wait for it. A file that the indexer has not confirmed is checked on its first hit.
/// </summary>
internal sealed class ServedFiles
{
    private const long Never = long.MinValue, Always = long.MaxValue;

    private readonly ConcurrentDictionary<string, long> _until = new();

    public void Confirm(string path) => _until[path] = Always;

    public void Withdraw(string path) => _until[path] = Never;

    /// <summary>Has a confirmed file checked again on its next hit.</summary>
    public void Invalidate(string path) => _until.TryRemove(new(path, Always));

    public void Expire(string path, TimeSpan after) =>
        _until.AddOrUpdate(path, Never, (_, until) => Math.Min(until, Environment.TickCount64 + (long)after.TotalMilliseconds));

    public void Forget(string path) => _until.TryRemove(path, out _);

    /// <summary>Confirms a file that a scan found unchanged, unless it was withdrawn or is expiring.</summary>
    public bool TryConfirm(string path) => _until.GetOrAdd(path, Always) == Always;

    public bool IsWithdrawn(string path) => _until.GetValueOrDefault(path, Always) <= Environment.TickCount64;

    /// <param name="scan">Scans the file's path.</param>
    public bool Allows(IndexedFile file, Func<IReadOnlyList<FoundFile>> scan) =>
        _until.GetOrAdd(file.Path, _ => IsIndexable(file, scan()) ? Always : Never) > Environment.TickCount64;

    private static bool IsIndexable(IndexedFile file, IReadOnlyList<FoundFile> scanned)
    {
        if (scanned.FirstOrDefault(f => f.Path == file.Path) is not { SkippedBecause: null } found)
        {
            return scanned is [{ SkippedBecause: SkippedFiles.Unreachable }];
        }
        try
        {
            return found.Stamp == file.Stamp || (FileContent.Read(found) is { Exclusion: null } content
                && (content.IsStoredAs(file.Hash) || !FileContent.IsRejected(file.Path, content.Bytes)));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false; // The indexer reports the reason when it reaches the file.
        }
    }
}
