using System.Collections.Concurrent;

namespace MiniMilvus.Rag.Library;

/// <summary>
/// Decides whether the stored passages of a file may be returned. The store lags behind the disk after a start, behind a bulk load and
/// while writes fail, and a withdrawal must not wait for it. A file that the indexer has not confirmed is checked on its first hit.
/// Any change may be an encryption that is not recognized, so an outdated version is served only for a grace period.
/// </summary>
internal sealed class ServedFiles
{
    private const long Never = long.MinValue, Always = long.MaxValue;
    private const long GraceMs = 10_000;

    private readonly ConcurrentDictionary<string, long> _until = new();

    public void Confirm(string path) => _until[path] = Always;

    public void Withdraw(string path) => _until[path] = Never;

    /// <summary>Has a confirmed file checked again on its next hit.</summary>
    public void Invalidate(string path) => _until.TryRemove(new(path, Always));

    /// <summary>Starts the grace period of a confirmed file whose content has changed.</summary>
    public void Expire(string path) => _until.TryUpdate(path, Environment.TickCount64 + GraceMs, Always);

    public void Forget(string path) => _until.TryRemove(path, out _);

    /// <summary>Confirms a file that a scan found unchanged, unless it was withdrawn or is expiring.</summary>
    public bool TryConfirm(string path) => _until.GetOrAdd(path, Always) == Always;

    public bool IsWithdrawn(string path) => _until.GetValueOrDefault(path, Always) <= Environment.TickCount64;

    /// <param name="scan">Scans the file's path.</param>
    public bool Allows(IndexedFile file, Func<IReadOnlyList<FoundFile>> scan) =>
        _until.GetOrAdd(file.Path, _ => DeadlineOf(file, scan())) > Environment.TickCount64;

    private static long DeadlineOf(IndexedFile file, IReadOnlyList<FoundFile> scanned)
    {
        if (scanned.FirstOrDefault(f => f.Path == file.Path) is not { SkippedBecause: null } found)
        {
            return scanned is [{ SkippedBecause: SkippedFiles.Unreachable }] ? Always : Never;
        }
        try
        {
            var ageMs = (long)(DateTime.UtcNow - found.Stamp.Modified).Duration().TotalMilliseconds;
            return found.Stamp == file.Stamp ? Always
                : FileContent.Read(found) is not { Exclusion: null } content ? Never
                : content.IsStoredAs(file.Hash) ? Always
                : ageMs >= GraceMs || FileContent.IsRejected(file.Path, content.Bytes) ? Never
                : Environment.TickCount64 + GraceMs - ageMs;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return Never; // The indexer reports the reason when it reaches the file.
        }
    }
}
