using System.Collections.Concurrent;
using MiniMilvus.Client;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Library;

/// <summary>Keeps sources synchronized with the disk: a refresh reads a whole source, and a watcher follows its changes.</summary>
internal sealed class SourceSync(SourceList sources, Indexer indexer, MilvusCollection collection, LibraryOptions options) : IDisposable
{
    private readonly ConcurrentDictionary<string, FolderWatcher> _watchers = new();

    // Per source, so that an assistant does not wait for the initial load of another's folder.
    private readonly KeyedGate _refreshing = new();

    public IndexingStatus StatusOf(IReadOnlyList<string> ids) => _watchers.Where(w => ids.Contains(w.Key)).Select(w => w.Value.Status)
        .Concat(ids.Select(sources.FilesOf).OfType<SourceFiles>().Select(f => f.Status))
        .Aggregate(new IndexingStatus(true, 0), (a, b) => a.Plus(b));

    /// <summary>Does nothing if the source has been removed.</summary>
    public async Task RefreshAsync(string id, IProgress<IndexingProgress>? progress, CancellationToken ct)
    {
        using var _ = await _refreshing.EnterAsync(id, ct);
        if (sources.FilesOf(id) is not { } files)
        {
            return;
        }
        files.IsRefreshed = false;
        try
        {
            await UpdateAsync(new(id, files, [""], progress, _watchers.TryGetValue(id, out var w) ? w.Retry : null), ct);
            await sources.SaveSkippedAsync(id, ct);
        }
        finally
        {
            // Stopping a job on the page must not leave an assistant's folder incomplete: its watcher takes over.
            var successor = ct.IsCancellationRequested && sources.Pinned.Contains(id) ? _watchers.GetValueOrDefault(id) : null;
            successor?.Retry("");
            files.IsRefreshed = !ct.IsCancellationRequested || successor is not null;
            files.HasBeenRead = true;
            sources.Changed.Pulse();
        }
    }

    /// <summary>Follows the pinned and the selected folders until canceled. Their initial load is left to a refresh.</summary>
    public async Task WatchAsync(Action<string> warn, bool onlyPinned, CancellationToken ct)
    {
        var following = new Dictionary<string, Task>();
        while (!ct.IsCancellationRequested)
        {
            var changed = sources.Changed.Next;
            foreach (var id in Wanted().Where(id => !_watchers.ContainsKey(id)))
            {
                if (sources.Find(id) is { Folder: { } folder } && sources.FilesOf(id) is { } files)
                {
                    var whole = new IndexRun(id, files, [""], Warn: line => warn($"{folder}: {line}"));
                    following[id] = FollowAsync(folder, whole, () => Wanted().Contains(id) && sources.FilesOf(id) == files, ct);
                }
            }
            await changed.WaitAsync(ct).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        await Task.WhenAll(following.Values);

        IEnumerable<string> Wanted() => sources.Pinned.Union(onlyPinned ? [] : sources.Ticked);
    }

    public void Dispose() => _watchers.Clear();

    private async Task FollowAsync(string folder, IndexRun whole, Func<bool> isWanted, CancellationToken ct)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var watcher = _watchers[whole.Source] = new FolderWatcher(folder, whole, run => UpdateAsync(run, stop.Token), options);
        var running = Task.Run(() => watcher.RunAsync(stop.Token), CancellationToken.None);
        for (var changed = sources.Changed.Next; !ct.IsCancellationRequested && isWanted(); changed = sources.Changed.Next)
        {
            await changed.WaitAsync(ct).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        await stop.CancelAsync();
        await running;
        _watchers.TryRemove(whole.Source, out _);
        sources.Changed.Pulse();
    }

    /// <summary>After a failure, the source is incomplete until a run over all of it succeeds.</summary>
    private async Task UpdateAsync(IndexRun run, CancellationToken ct)
    {
        var failures = run.Files.Failures;
        try
        {
            await (failures > 0 ? CollectionVersions.LoadAsync(collection, ct) : Task.CompletedTask); // The server may have restarted.
            await indexer.UpdateAsync(run, ct);
            Interlocked.CompareExchange(ref run.Files.Failures, run.Scopes.Contains("") ? 0 : failures, failures);
        }
        catch (Exception e) when (!ct.IsCancellationRequested)
        {
            if (Interlocked.Increment(ref run.Files.Failures) == 1)
            {
                run.Warn?.Invoke($"indexing failed and will be retried: {UserErrors.MessageOf(e)}");
            }
            throw;
        }
    }
}
