using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.LogStore;

/// <summary>
/// Deletes obsolete replicas whose removal the store missed, for example while it was down. The metadata must show that the log was
/// deleted, or that the segment was collected (records are removed oldest first) or moved to the object store.
/// </summary>
public sealed class ReplicaSweep(DiskLogStore store, IMetaStore meta)
{
    /// <summary>Returns the number of remaining segments.</summary>
    public async ValueTask<int> RunAsync(CancellationToken ct)
    {
        var left = 0;
        foreach (var (log, segments) in await store.ListAsync(ct)) // List first: a record is created before its replicas.
        {
            try
            {
                left += await SweepAsync(log, segments, ct);
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
            {
                left += segments.Count; // Keep everything. The log's readers report the corruption.
            }
        }

        return left;
    }

    private async ValueTask<int> SweepAsync(string log, IReadOnlyList<long> segments, CancellationToken ct)
    {
        var left = 0;
        var range = await meta.RangeAsync(LogKeys.Segments(log), ct);
        var records = range.Entries.Select(e => RecordJson.ReadSegment(e.Key, e.Value.Span)).ToDictionary(r => r.Number);
        var isGone = await meta.GetAsync(LogKeys.Log(log), ct) is null;
        var first = isGone ? segments.Max() + 1 : records.Count == 0 ? 0 : records.Keys.Min();
        if (segments.Any(s => s < first))
        {
            await store.RemoveBelowAsync(log, first, ct);
        }

        foreach (var segment in segments.Where(s => s >= first))
        {
            if (records.TryGetValue(segment, out var record) && record.IsSwept)
            {
                await store.RemoveAsync(new ReplicaId(log, segment), ct);
            }
            else
            {
                left++;
            }
        }

        return left;
    }
}
