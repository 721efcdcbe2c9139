using System.Collections.Immutable;
using System.Diagnostics;
using MiniMilvus.Rag.Passages;
using MiniMilvus.Rag.Reading;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Library;

/// <summary>One pass over a source, or over some of its paths.</summary>
/// <param name="Scopes">Relative paths of files or folders; the empty path is the whole source.</param>
/// <param name="Retry">For a watched source: receives the files that are locked or still being written.</param>
/// <param name="IsEdit">A few saved files, which are committed together.</param>
internal sealed record IndexRun(
    string Source, SourceFiles Files, HashSet<string> Scopes, IProgress<IndexingProgress>? Progress = null,
    Action<string>? Retry = null, Action<string>? Warn = null, bool IsEdit = false)
{
    public TimeSpan ScanTime { get; set; }

    public bool HasWritten { get; set; }
}

/// <summary>
/// The keyword front: synchronizes rows with files, and leaves new text to <see cref="VectorFront"/>. While one batch is analyzed, the
/// previous one is written and the next one is read. Runs may overlap.
/// </summary>
internal sealed class Indexer(
    PassageStore store, PassageEmbedder embedder, SourceList sources, Func<IndexRun, IReadOnlyList<FoundFile>> scan)
{
    // Usually one upsert, and small enough for an edit to wait behind.
    private const int PassagesAtOnce = 192;
    private const int BatchesInFlight = 3;
    private const int FilesMax = 15_000; // One query lists a source's files.
    private const string Locked = "cannot be opened";
    private static readonly TimeSpan WriterTimeout = TimeSpan.FromSeconds(10);

    /// <summary>A file's next state. Without passages, its stored version is removed, or only gets a new date.</summary>
    private sealed record Change(
        IndexedFile File, ImmutableArray<Passage> Passages, IReadOnlyList<StoredPassage> Previous,
        string Properties = PassageRow.NoProperties);

    private sealed record LockedChange(Change Change, IDisposable Lock, TimeSpan Read);

    public UpdateLog Updates { get; } = new();

    public async Task UpdateAsync(IndexRun run, CancellationToken ct)
    {
        var start = Stopwatch.GetTimestamp();
        // Files of a failed batch go last and one by one, so that a file that is always rejected does not block others.
        var work = Plan(run).OrderBy(w => w.Known.FailedAt).ToList();
        run.ScanTime = Stopwatch.GetElapsedTime(start);
        var (batch, batches) = (new List<LockedChange>(), new List<Task>());
        var (unread, changed, read, written) = (work.Count, 0, 0, 0);
        run.Files.AddPending(unread);
        try
        {
            foreach (var (known, found) in work.TakeWhile(_ => sources.FilesOf(run.Source) == run.Files))
            {
                while (batches.Count >= BatchesInFlight)
                {
                    await batches[0];
                    batches.RemoveAt(0);
                }
                // Waiting for a file while holding others could deadlock with another run.
                var entering = run.Files.Paths.EnterAsync(known.Path, ct).AsTask();
                SubmitIf(!entering.IsCompleted || known.FailedAt is not null);
                if (await PrepareAsync(run, known, found, await entering, ct) is { } next)
                {
                    batch.Add(next);
                    (changed, read) = (changed + 1, read + next.Change.Passages.Length);
                }
                unread--;
                SubmitIf(!run.IsEdit && batch.Sum(b => Math.Max(1, b.Change.Passages.Length)) >= PassagesAtOnce);
            }
        }
        finally
        {
            SubmitIf(true);
            run.Files.AddPending(-unread);
            if (unread > 0)
            {
                sources.Changed.Pulse();
            }
            await Task.WhenAll(batches);
        }

        void SubmitIf(bool condition)
        {
            if (condition && batch.Count > 0)
            {
                batches.Add(WriteAsync(run, batch, Report, ct));
                batch = [];
            }
        }

        void Report(string path, int passages)
        {
            written += passages;
            var total = read + (int)((long)read * unread / Math.Max(changed, work.Count - unread)); // extrapolated to the unread files
            run.Progress?.Report(IndexingProgress.Since(start, IndexingFront.Keywords, path, written, total));
        }
    }

    /// <summary>The files that may have changed, and those that are gone.</summary>
    private List<(IndexedFile Known, FoundFile? Found)> Plan(IndexRun run)
    {
        var known = run.Scopes.SelectMany(run.Files.Within).ToList();
        var found = scan(run);
        var unreachable = found.Where(f => f.SkippedBecause is FolderScan.Unreachable or FolderScan.TooMany)
            .SelectMany(f => run.Files.Within(f.Path));
        var gone = known.ExceptBy(found.Select(f => f.Path).Concat(unreachable.Select(f => f.Path)), f => f.Path);
        var changed = found.Where(f => run.Files[f.Path].Stamp != f.Stamp || run.Scopes.Contains(f.Path))
            .OrderByDescending(f => f.Stamp.Modified).ToList();
        // A file that may have been renamed is removed last, so that its vectors can be reused.
        var lengths = changed.Select(f => f.Stamp.Length).ToHashSet();
        var isLast = gone.ToLookup(f => f.Stamp is not { } stamp || lengths.Contains(stamp.Length), f => (f, (FoundFile?)null));
        return [.. isLast[false], .. changed.Select(f => (run.Files[f.Path], (FoundFile?)f)), .. isLast[true]];
    }

    /// <summary>Releases the file and returns null if there is nothing to write.</summary>
    private async Task<LockedChange?> PrepareAsync(
        IndexRun run, IndexedFile planned, FoundFile? found, IDisposable fileLock, CancellationToken ct)
    {
        var (start, known) = (Stopwatch.GetTimestamp(), run.Files[planned.Path]);
        try
        {
            // A file that another run has indexed since the scan is no longer gone.
            var change = found is null
                ? new Change(ReferenceEquals(known, planned) ? new(known.Path) : known, [], [])
                : await ReadAsync(run, known, found, ct);
            if (change.File.Hash != known.Hash || change.File.Modified != known.Modified)
            {
                return new LockedChange(change, fileLock, Stopwatch.GetElapsedTime(start));
            }
            Record(run, change.File);
        }
        catch
        {
            fileLock.Dispose();
            throw;
        }
        Release(run, fileLock);
        return null;
    }

    private async Task<Change> ReadAsync(IndexRun run, IndexedFile known, FoundFile found, CancellationToken ct)
    {
        var isFull = known.Hash is null && run.Files.Stored >= FilesMax;
        if (found.SkippedBecause is not null || isFull)
        {
            known = found.SkippedBecause == FolderScan.Link ? new(known.Path) : known;
            return Keep(found.SkippedBecause ?? $"more than {FilesMax:N0} files: choose a smaller folder", isFull ? null : found.Stamp);
        }
        // The wait for a writer is limited because some files, such as logs, are never closed.
        var busySince = known.BusySince ?? Stopwatch.GetTimestamp();
        var mayWait = run.Retry is not null && Stopwatch.GetElapsedTime(busySince) < WriterTimeout;
        FileContent content;
        try
        {
            content = FileContent.Read(found.FullPath);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return e is IOException && known.Problem != Locked && mayWait ? Defer() : Keep(Locked, null);
        }
        if (content.IsBeingWritten && content.Hash != known.Hash && mayWait)
        {
            return Defer();
        }
        if (content.Exclusion is not null)
        {
            return Exclude(content.Exclusion);
        }
        if (content.Hash == known.Hash)
        {
            known = known with { Modified = content.Modified };
            return Keep(null, content.Stamp);
        }
        try
        {
            var document = DocumentReader.Read(known.Path, content.Bytes);
            var origin = run.Files.WithHash(content.Hash) ?? known;
            var previous = origin.Hash is null ? [] : await store.PassagesAsync(run.Source, origin.Path, ct);
            var passages = Chunker.Cut(known.Path, document, previous: previous.Select(p => p.Passage));
            return new(
                new(known.Path, content.Hash, passages.Length, null, content.Stamp) { Modified = content.Modified },
                passages, previous, PassageRow.EncodeProperties(document.Properties));
        }
        catch (UnreadableFileException e)
        {
            return e.Message == DocumentReader.WithoutText ? Exclude(e.Message) : Keep(e.Message, content.Stamp);
        }

        Change Keep(string? problem, FileStamp? stamp) => new(known with { Problem = problem, Stamp = stamp, BusySince = null }, [], []);

        Change Exclude(string reason) => new(new(known.Path, Problem: reason, Stamp: content.Stamp), [], []);

        Change Defer()
        {
            run.Retry!(known.Path);
            return new(known with { Stamp = null, BusySince = busySince }, [], []);
        }
    }

    private async Task WriteAsync(IndexRun run, List<LockedChange> batch, Action<string, int> report, CancellationToken ct)
    {
        try
        {
            var clock = Stopwatch.StartNew();
            // Deriving the terms is most of the work, and the calling thread has the next batch to read.
            var versions = await Task.Run(() => batch.ConvertAll(b => VersionOf(b.Change)), ct);
            using var writing = await run.Files.Writing.EnterAsync(ct);
            if (sources.FilesOf(run.Source) != run.Files)
            {
                return;
            }
            var edits = batch.Zip(versions).Where(b => b.First.Change.File.Hash != run.Files[b.Second.Path].Hash).ToList();
            versions.ForEach(v => run.Files.Set(run.Files[v.Path] with { Hash = "", Stamp = null }));
            await store.ReplaceAsync(run.Source, versions, ct);
            var durable = clock.Elapsed;
            // A Strong read returns once the query node has applied the write.
            var pending = await store.CountPendingAsync(run.Source, versions.Select(v => v.Path), CancellationToken.None);
            versions.ForEach(v => run.Files.Vectors.Set(v.Path, pending.GetValueOrDefault(v.Path), v.Modified));
            batch.ForEach(b => Record(run, b.Change.File));
            run.HasWritten = true;
            report(versions[^1].Path, versions.Sum(v => v.Passages.Count));
            foreach (var (file, version) in run.Warn is null ? [] : edits)
            {
                Updates.Add(new FileUpdate(
                    Number: 0, run.Source, version.Path, version.Passages.Count,
                    pending.GetValueOrDefault(version.Path), file.Read, TimeSpan.Zero, durable, clock.Elapsed - durable));
            }
        }
        catch (Exception) when (!ct.IsCancellationRequested)
        {
            batch.ForEach(b => run.Files.Set(run.Files[b.Change.File.Path] with { Stamp = null, FailedAt = Stopwatch.GetTimestamp() }));
            throw;
        }
        finally
        {
            batch.ForEach(b => Release(run, b.Lock));
        }
    }

    private FileVersion VersionOf(Change change) => new(
        change.File.Path, change.File.Hash ?? "", embedder.Reuse(change.File.Path, change.Passages, change.Previous), change.File.Modified,
        change.Properties);

    private static void Record(IndexRun run, IndexedFile file)
    {
        if (file.Problem is not null && file.Problem != run.Files[file.Path].Problem && DocumentReader.Knows(file.Path))
        {
            run.Warn?.Invoke($"{file.Path}: {file.Problem}{(file.Passages > 0 ? "; keeping the previous version" : "")}");
        }
        run.Files.Set(file);
    }

    private void Release(IndexRun run, IDisposable fileLock)
    {
        run.Files.AddPending(-1);
        fileLock.Dispose();
        sources.Changed.Pulse();
    }
}
