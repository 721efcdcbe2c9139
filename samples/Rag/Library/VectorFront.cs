using System.Diagnostics;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Library;

/// <summary>
/// Adds vectors to the rows that <see cref="Indexer"/> has made searchable by keyword, recently changed files first.
/// The model runs without any lock on the files, so it never delays an edit or a deletion. The rows are then read again under the source's
/// write lock, and only those that still have the embedded text are written. A replaced or removed version therefore cannot return.
/// </summary>
/// <param name="completed">Called with the source when a file has all its vectors.</param>
internal sealed class VectorFront(
    PassageStore store, PassageEmbedder embedder, SourceList sources, Func<bool> isDiskFull, Action<string, PendingFile> completed)
{
    private const int PassagesAtOnce = 63; // With the probe, they fill one request to an endpoint.

    /// <summary>With more unread files than this, the keyword front gets all cores.</summary>
    private const int UnreadFilesMax = 16;
    private const int RetryMs = 100, RetryDoublingsMax = 8;

    private readonly AsyncGate _turn = new();
    private int _failures;

    /// <summary>Returns when the wanted sources have all their vectors, and throws if a batch fails. Callers share the work.</summary>
    public async Task CompleteAsync(Func<string, bool> isWanted, IProgress<IndexingProgress>? progress, CancellationToken ct)
    {
        var (start, pending, done) = (Stopwatch.GetTimestamp(), Pending(isWanted), 0);
        if (pending > 0)
        {
            progress?.Report(IndexingProgress.Since(start, IndexingFront.Vectors, "", 0, pending));
        }
        while (pending > 0)
        {
            var path = await StepAsync(isWanted, ct);
            var remaining = Pending(isWanted);
            (done, pending) = (done + Math.Max(0, pending - remaining), remaining);
            progress?.Report(IndexingProgress.Since(start, IndexingFront.Vectors, path, done, done + pending));
        }
    }

    /// <summary>Embeds whatever becomes pending until canceled. Failures are retried with backoff, and repeats are not reported.</summary>
    public async Task FollowAsync(Action<string> warn, bool onlyPinned, CancellationToken ct)
    {
        var hasWarned = false;
        while (!ct.IsCancellationRequested)
        {
            try
            {
                await UntilAsync(() => Pending(IsWanted) > 0, ct);
                await CompleteAsync(IsWanted, null, ct);
                hasWarned = false;
            }
            catch (Exception) when (ct.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e)
            {
                if (!hasWarned)
                {
                    warn($"Embedding failed and will be retried: {UserErrors.MessageOf(e)}");
                }
                hasWarned = true;
                // A new edit does not wait for the backoff, which may be due to another file.
                using var backoff = CancellationTokenSource.CreateLinkedTokenSource(ct);
                backoff.CancelAfter(RetryMs << Math.Min(_failures, RetryDoublingsMax));
                var pending = Pending(IsWanted);
                await UntilAsync(() => Pending(IsWanted) != pending, backoff.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }

        // Rows of an earlier run wait for the first refresh, so that the text of a file withdrawn since then is not sent to a model.
        bool IsWanted(string id) => sources.FilesOf(id) is { HasBeenRead: true } && (!onlyPinned || sources.Pinned.Contains(id));
    }

    private IEnumerable<(string Id, SourceFiles Files)> Selected(Func<string, bool> isWanted) =>
        from id in sources.Ticked.Union(sources.Pinned)
        let files = sources.FilesOf(id)
        where files is not null && isWanted(id)
        select (id, files);

    private int Pending(Func<string, bool> isWanted) => Selected(isWanted).Sum(s => s.Files.Vectors.Status.PendingVectors);

    private async Task UntilAsync(Func<bool> condition, CancellationToken ct)
    {
        for (var changed = sources.Changed.Next; !condition(); changed = sources.Changed.Next)
        {
            await changed.WaitAsync(ct);
        }
    }

    /// <summary>Embeds the most urgent batch, and returns the path of its first file.</summary>
    private async Task<string> StepAsync(Func<string, bool> isWanted, CancellationToken ct)
    {
        using var turn = await _turn.EnterAsync(ct);
        await UntilAsync(() => Selected(_ => true).Sum(s => s.Files.Pending) <= UnreadFilesMax, ct);
        var (source, files, batch) = Selected(isWanted).Select(s => (s.Id, s.Files, Batch: s.Files.Vectors.Next(PassagesAtOnce)))
            .Where(s => s.Batch.Count > 0).OrderBy(s => s.Batch[0].Priority).FirstOrDefault();
        if (batch is null)
        {
            return "";
        }
        try
        {
            await (_failures > 0 ? store.LoadAsync(ct) : Task.CompletedTask); // The server may have restarted.
            await EmbedAsync(source, files, batch.ConvertAll(f => f.Path), ct);
            _failures = 0;
            return batch[0].Path;
        }
        catch (Exception e) when (!ct.IsCancellationRequested)
        {
            _failures++;
            var (now, problem) = (Stopwatch.GetTimestamp(), UserErrors.MessageOf(e));
            batch.ForEach(file => files.Vectors.Change(file.Path, f => f with { FailedAt = now, Problem = $"{f.Path}: {problem}" }));
            throw;
        }
        finally
        {
            sources.Changed.Pulse();
        }
    }

    private async Task EmbedAsync(string source, SourceFiles files, List<string> paths, CancellationToken ct)
    {
        if (isDiskFull())
        {
            throw new IOException(SkippedFiles.DiskFull); // The remaining space is reserved for deletes.
        }
        if (paths.RemoveAll(files.Served.IsWithdrawn) > 0 && paths.Count == 0)
        {
            throw new IOException("its stored version is withdrawn, and waits to be deleted"); // The model may be a remote service.
        }
        var passages = (await store.PendingAsync(source, paths, PassagesAtOnce, ct)).Select(row => row.Content.Passage);
        var vectors = (await embedder.EmbedAsync([.. passages.DistinctBy(PassageEmbedder.TextOf)], ct))
            .ToDictionary(p => PassageEmbedder.TextOf(p.Passage), p => p.Vector);
        using var writing = await files.Writing.EnterAsync(ct);
        if (sources.FilesOf(source) != files)
        {
            return;
        }
        var written = await store.AddVectorsAsync(
            source, paths, PassagesAtOnce, p => vectors.GetValueOrDefault(PassageEmbedder.TextOf(p)), ct);
        // The backlog is too high if an earlier write was applied but its reply was lost.
        var recounted = written.Count == 0 ? await store.CountPendingAsync(source, paths, ct) : null;
        foreach (var path in paths)
        {
            files.Vectors.Change(path, file =>
            {
                var remaining = recounted?.GetValueOrDefault(path) ?? file.Passages - written.Count(row => row.Path == path);
                if (remaining <= 0)
                {
                    completed(source, file);
                }
                return file with { Passages = remaining, FailedAt = 0, Problem = null };
            });
        }
    }
}
