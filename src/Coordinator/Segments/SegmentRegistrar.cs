using MiniMilvus.Core.Catalog;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Coordinator.Segments;

/// <summary>
/// Registers growing segments by group commit: one transaction is in flight, and the segments that arrive meanwhile form the next.
/// </summary>
internal sealed class SegmentRegistrar(IMetaStore meta)
{
    /// <summary>Each segment takes two of a transaction's comparisons.</summary>
    private const int GroupMax = 60;

    private readonly Lock _lock = new();
    private readonly Queue<Waiter> _waiting = [];
    private bool _isRunning;

    public Task RegisterAsync(RegisterGrowing segment, CancellationToken ct)
    {
        var waiter = new Waiter(segment, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        bool wasRunning;
        lock (_lock)
        {
            _waiting.Enqueue(waiter);
            (wasRunning, _isRunning) = (_isRunning, true);
        }

        _ = wasRunning ? Task.CompletedTask : RunAsync();
        return waiter.Done.Task.WaitAsync(ct);
    }

    private static SegmentRecord RecordOf(RegisterGrowing register) => new()
    {
        Id = register.Segment,
        Collection = register.Collection,
        Partition = register.Partition,
        Channel = register.Channel,
        State = SegmentState.Growing,
        SchemaVersion = register.SchemaVersion,
    };

    private async Task RunAsync()
    {
        while (TakeGroup() is [_, ..] group)
        {
            try
            {
                // One caller must not cancel the others. The store bounds each of its calls (W13).
                await CommitAsync([.. group.Select(w => w.Segment).DistinctBy(s => s.Segment)], CancellationToken.None);
                group.ForEach(w => w.Done.SetResult());
            }
            catch (Exception e)
            {
                group.ForEach(w => w.Done.SetException(e));
            }
        }
    }

    private List<Waiter> TakeGroup()
    {
        lock (_lock)
        {
            _isRunning = _waiting.Count > 0;
            return [.. Enumerable.Range(0, Math.Min(GroupMax, _waiting.Count)).Select(_ => _waiting.Dequeue())];
        }
    }

    private async Task CommitAsync(List<RegisterGrowing> segments, CancellationToken ct)
    {
        while ((await Task.WhenAll(segments.Select(s => PrepareAsync(s, ct)))).OfType<Change>().ToList() is [_, ..] changes)
        {
            if ((await meta.TransactAsync([.. changes.SelectMany(c => c.If)], [.. changes.Select(c => c.Then)], ct)).Succeeded)
            {
                return;
            }
        }
    }

    /// <returns>Null if the segment is already registered, or its collection is dropped (S5).</returns>
    private async Task<Change?> PrepareAsync(RegisterGrowing segment, CancellationToken ct)
    {
        var key = CatalogKeys.Segment(segment.Collection, segment.Segment);
        var owner = await meta.GetAsync(CatalogKeys.Collection(segment.Collection), ct);
        return owner is null || CatalogCodec.Collection(owner).State == DdlState.Dropping || await meta.GetAsync(key, ct) is not null
            ? null
            : new([MetaCompare.IsAbsent(key), new MetaCompare.ModRevision(owner.Key, owner.ModRevision)], // A drop would miss the record.
                new MetaOperation.Put(key, CatalogCodec.Encode(RecordOf(segment))));
    }

    private sealed record Waiter(RegisterGrowing Segment, TaskCompletionSource Done);

    private sealed record Change(MetaCompare[] If, MetaOperation Then);
}
