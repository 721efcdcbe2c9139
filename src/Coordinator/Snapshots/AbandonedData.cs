using Microsoft.Extensions.Logging;
using MiniMilvus.Coordinator.Ddl;
using MiniMilvus.Core;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Coordinator.Snapshots;

/// <summary>
/// Collects the garbage that no data node is responsible for: the records of dropped snapshots and interrupted copies, and the files of
/// dropped collections once no fork references them (F3, F4).
/// </summary>
internal sealed class AbandonedData(DdlContext context, IObjectStore objects, ILogger logger)
{
    private static readonly TimeSpan s_retryPause = TimeSpan.FromSeconds(5);

    private readonly AsyncSignal _wake = new();

    /// <summary>Forks release files when they compact, which nothing reports here. The interval follows the drop tolerance.</summary>
    private TimeSpan Interval => TimeSpan.FromSeconds(Math.Clamp(context.Options.Compaction.DropTolerance.TotalSeconds, 1, 3600));

    /// <summary>The dropped collections with a file that the last pass failed to delete.</summary>
    public IReadOnlyList<CollectionId> Failing { get; private set; } = [];

    public void Wake() => _wake.Pulse();

    public async Task RunAsync(CancellationToken ct)
    {
        while (true)
        {
            var woken = _wake.Next;
            var pause = s_retryPause;
            try
            {
                await RemoveRecordsAsync(ct);
                pause = await DeleteFilesAsync(ct) ? Timeout.InfiniteTimeSpan : Failing.Count > 0 ? s_retryPause : Interval;
            }
            catch (MiniMilvusException e)
            {
                Log.ResumePostponed(logger, e);
            }

            using var timer = CancellationTokenSource.CreateLinkedTokenSource(ct);
            await Task.WhenAny(woken, Task.Delay(pause, context.Time, timer.Token));
            timer.Cancel();
            ct.ThrowIfCancellationRequested();
        }
    }

    private async ValueTask RemoveRecordsAsync(CancellationToken ct)
    {
        foreach (var entry in (await context.Meta.RangeAsync(CatalogKeys.UnownedPrefix, ct)).Entries)
        {
            var id = new CollectionId(CatalogCodec.Number(entry));
            using var copyEnded = await context.EnterShardsAsync(id, ct);
            // Rewriting the key fences off a transaction of the copy that is still in flight. It fails if the copy has committed.
            var fenced = await context.Meta.TransactAsync(
                [new MetaCompare.CreateRevision(entry.Key, entry.CreateRevision)], [new MetaOperation.Put(entry.Key, entry.Value)], ct);
            if (fenced.Succeeded)
            {
                var segments = (await context.Meta.RangeAsync(CatalogKeys.Segments(id), ct)).Entries;
                var deletes = (await context.Meta.RangeAsync(CatalogKeys.DeleteFiles(id), ct)).Entries;
                await context.Meta.DeleteAsync(segments.Concat(deletes).Append(entry).Select(e => e.Key), ct);
            }
        }
    }

    /// <summary>Returns false if a dropped collection still has shared files.</summary>
    private async ValueTask<bool> DeleteFilesAsync(CancellationToken ct)
    {
        var dropped = new List<CollectionId>();
        foreach (var entry in (await context.Meta.RangeAsync(CatalogKeys.SharedPrefix, ct)).Entries)
        {
            var id = new CollectionId(CatalogCodec.Number(entry));
            if (await context.Meta.GetAsync(CatalogKeys.Collection(id), ct) is null)
            {
                dropped.Add(id);
            }
        }

        if (dropped.Count == 0)
        {
            Failing = [];
            return true;
        }

        // Read after the collections were found dropped: a file that has no reference by then never gets one (F2).
        var shared = new SharedFiles(
            (await context.Meta.RangeAsync(CatalogKeys.SegmentPrefix, ct)).Entries.Select(CatalogCodec.Segment),
            (await context.Meta.RangeAsync(CatalogKeys.DeletePrefix, ct)).Entries.Select(CatalogCodec.DeleteFile));
        var (isDone, failing) = (true, new List<CollectionId>());
        foreach (var id in dropped)
        {
            try
            {
                var (_, kept) = await objects.DeleteUnsharedAsync(id, shared, ct);
                isDone &= kept == 0;
                await context.Meta.DeleteAsync(kept == 0 ? [CatalogKeys.Shared(id)] : [], ct);
            }
            catch (MiniMilvusException e)
            {
                Log.ResumePostponed(logger, e);
                failing.Add(id);
            }
        }

        Failing = failing;
        return isDone && failing.Count == 0;
    }
}
