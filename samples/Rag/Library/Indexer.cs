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
    PassageStore store, PassageEmbedder embedder, SourceList sources, Func<IndexRun, IReadOnlyList<FoundFile>> scan, Func<bool> isDiskFull)
{
    // Usually one upsert, and small enough for an edit to wait behind.
    private const int PassagesAtOnce = 192;
    private const int BatchesInFlight = 3;
    private const int FilesMax = 15_000; // One query lists a source's files.
    private static readonly TimeSpan WriterTimeout = TimeSpan.FromSeconds(10), SavePauseMax = TimeSpan.FromSeconds(5);

    /// <summary>A file's next state. Without passages, its stored version is removed, or only gets a new date.</summary>
    private sealed record Change(
        IndexedFile File, ImmutableArray<Passage> Passages, IReadOnlyList<StoredPassage> Previous,
        string Properties = PassageRow.NoProperties);

    private sealed record LockedChange(Change Change, IDisposable Lock, TimeSpan Read);

    public UpdateLog Updates { get; } = new();

    /// <summary>False if a file's passages must not be returned, although they may still be stored.</summary>
    public bool IsServed(string source, string path) =>
        sources.FilesOf(source) is not { } files || files.Served.Allows(files[path], () => scan(new(source, files, [path])));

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
        var unreachable = found.Where(f => f.SkippedBecause is SkippedFiles.Unreachable or SkippedFiles.TooMany)
            .SelectMany(f => run.Files.Within(f.Path.TrimEnd('/')));
        var gone = known.ExceptBy(found.Select(f => f.Path).Concat(unreachable.Select(f => f.Path)), f => f.Path).ToList();
        var changed = found.Where(f => run.Scopes.Contains(f.Path) || !IsCurrent(run.Files[f.Path], f))
            .OrderByDescending(f => f.Stamp.Modified).ToList();
        var skipped = changed.FindAll(f => f.SkippedBecause is not null);
        changed.RemoveAll(f => f.SkippedBecause is not null);
        gone.ForEach(f => run.Files.Served.Invalidate(f.Path));
        skipped.ForEach(f => run.Files.Served.Invalidate(f.Path));
        // A bulk run may take minutes to reach a file. The wait for a busy file has its own limit.
        changed.FindAll(f => !run.IsEdit && run.Files[f.Path].BusySince is null).ForEach(f => run.Files.Served.Invalidate(f.Path));
        // A file that may have been renamed is removed last, so that its vectors can be reused.
        var lengths = changed.Select(f => f.Stamp.Length).ToHashSet();
        var isLast = gone.ToLookup(f => f.Stamp is not { } stamp || lengths.Contains(stamp.Length), f => (f, (FoundFile?)null));
        return [.. isLast[false], .. skipped.Concat(changed).Select(f => (run.Files[f.Path], (FoundFile?)f)), .. isLast[true]];

        bool IsCurrent(IndexedFile file, FoundFile now) => file.Stamp == now.Stamp && file.Problem == (now.SkippedBecause ?? file.Problem)
            && (file.Hash is null || run.Files.Served.TryConfirm(file.Path));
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
                if (change.File.Hash is null)
                {
                    run.Files.Served.Withdraw(known.Path);
                    run.Files.Set(known); // Updates the listing.
                }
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
        if (found.SkippedBecause is not null)
        {
            return Skip(found.SkippedBecause, found.Stamp);
        }
        if (known.Hash is null && (run.Files.Stored >= FilesMax || isDiskFull()))
        {
            return Skip(run.Files.Stored >= FilesMax ? $"more than {FilesMax:N0} files: choose a smaller folder" : SkippedFiles.DiskFull);
        }
        // The wait for a writer is limited because some files, such as logs, are never closed.
        var busySince = known.BusySince ?? Stopwatch.GetTimestamp();
        var mayWait = run.Retry is not null && Stopwatch.GetElapsedTime(busySince) < WriterTimeout;
        FileContent content;
        try
        {
            content = FileContent.Read(found);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return e is not IOException ? Skip(SkippedFiles.Denied)
                : known.Problem != SkippedFiles.Locked && mayWait ? Defer()
                : Skip(SkippedFiles.Locked);
        }
        if (content.IsBeingWritten && content.Hash != known.Hash && mayWait)
        {
            return Defer();
        }
        if (content.Exclusion is not null)
        {
            return Skip(content.Exclusion, content.Stamp);
        }
        if (content.Hash == known.Hash)
        {
            known = known with { Modified = content.Modified };
            return Keep(content.Stamp);
        }
        run.Files.Served.Expire(known.Path);
        if (known.Hash is not null && isDiskFull())
        {
            return content.IsStoredAs(known.Hash) ? Keep(stamp: null) : Skip(SkippedFiles.DiskFull);
        }
        try
        {
            var document = DocumentReader.Read(known.Path, content.Bytes);
            var origin = run.Files.WithHash(content.Hash) ?? known;
            var previous = origin.Hash is null ? [] : await store.PassagesAsync(run.Source, origin.Path, ct);
            var passages = Chunker.Cut(known.Path, document, previous: previous.Select(p => p.Passage));
            return new(
                new(known.Path, content.Hash, passages.Length, null, content.Stamp)
                {
                    Modified = content.Modified, Warning = document.Warning, DetectedEncoding = document.DetectedEncoding,
                },
                passages, previous, PassageRow.EncodeProperties(document.Properties));
        }
        catch (UnreadableFileException e)
        {
            // Some programs close a file between the steps of a save.
            var mayBeSaving = known.Hash is not null && mayWait && DateTime.UtcNow - found.Stamp.Modified < SavePauseMax;
            return mayBeSaving && SkippedFiles.IsFailure(e.Message) ? Defer() : Skip(e.Message, content.Stamp);
        }

        Change Keep(FileStamp? stamp) => new(known with { Problem = null, Stamp = stamp, BusySince = null }, [], []);

        // Removes the stored version. Without a stamp, every scan tries the file again.
        Change Skip(string reason, FileStamp? stamp = null) => new(new(known.Path, Problem: reason, Stamp: stamp), [], []);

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
            // The initial load of a folder is not an update.
            foreach (var (file, version) in run.Warn is null && run.Source != DroppedFolder.Id ? [] : edits)
            {
                Updates.Add(new FileUpdate(
                    Number: 0, run.Source, version.Path, version.Passages.Count,
                    pending.GetValueOrDefault(version.Path), file.Read, TimeSpan.Zero, durable, clock.Elapsed - durable));
            }
        }
        catch (Exception e) when (!ct.IsCancellationRequested)
        {
            batch.ForEach(b => RecordFailure(run, b.Change.File, e));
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
        var known = run.Files[file.Path];
        if (file.Problem is { } problem && problem != known.Problem && SkippedFiles.IsFailure(problem))
        {
            run.Warn?.Invoke($"{file.Path}: {problem}{(known.Passages > 0 ? "; the previous version is withdrawn" : "")}");
        }
        if (file.Hash is null)
        {
            run.Files.Served.Forget(file.Path);
        }
        else if (file is { BusySince: null, Problem: null } && !ReferenceEquals(file, known))
        {
            run.Files.Served.Confirm(file.Path);
        }
        run.Files.Set(file);
    }

    private static void RecordFailure(IndexRun run, IndexedFile wanted, Exception error)
    {
        var known = run.Files[wanted.Path];
        // Details such as byte counts would give each file a reason of its own.
        var cause = UserErrors.MessageOf(error).Split(": expected ")[0];
        var problem = wanted.Hash is null ? $"withdrawn, but not yet deleted from the store: {cause}" : $"could not be stored: {cause}";
        run.Files.Set(known with { Problem = problem, Stamp = null, FailedAt = Stopwatch.GetTimestamp() });
    }

    private void Release(IndexRun run, IDisposable fileLock)
    {
        run.Files.AddPending(-1);
        fileLock.Dispose();
        sources.Changed.Pulse();
    }
}
