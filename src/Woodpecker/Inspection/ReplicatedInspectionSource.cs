using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Woodpecker.LogStore;
using MiniMilvus.Woodpecker.Quorum;

namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>
/// Inspects the logs of a deployment with log stores. Recent segments are on the log stores and sealed ones in the object store. Segments
/// written while replication was off stay in their original folder or bucket, <paramref name="unreplicated"/>.
/// </summary>
internal sealed class ReplicatedInspectionSource(
    IInspectionSource unreplicated, IInspectionSource objects, ILogStores stores, WoodpeckerOptions options, TimeProvider time)
    : IInspectionSource
{
    private readonly StoreHealth _health = new(stores, options, time);

    public string SegmentStorageName => unreplicated.SegmentStorageName;

    public async ValueTask<IReadOnlyCollection<string>> ListAsync(CancellationToken ct) =>
        unreplicated == objects
            ? await unreplicated.ListAsync(ct)
            : [.. (await unreplicated.ListAsync(ct)).Union(await objects.ListAsync(ct), StringComparer.Ordinal)];

    public async ValueTask<SortedDictionary<long, long>?> ListSegmentsAsync(string log, CancellationToken ct)
    {
        var sizes = await unreplicated.ListSegmentsAsync(log, ct);
        var objectSizes = unreplicated == objects ? null : await objects.ListSegmentsAsync(log, ct);
        foreach (var (number, bytes) in objectSizes ?? [])
        {
            (sizes ??= [])[number] = sizes.GetValueOrDefault(number) + bytes;
        }

        return sizes;
    }

    public async ValueTask<long?> GetReplicaSizeAsync(string log, long segment, string replicas, CancellationToken ct)
    {
        var id = new ReplicaId(log, segment);
        long? size = null;
        foreach (var store in ReplicaSet.Parse(log, segment, replicas).Stores.Where(s => !_health.IsSuspected(s)))
        {
            try
            {
                var end = (await _health.CallOnceAsync(store, bytes: 1, (s, token) => s.ReadAsync(id, 0, 1, token), ct)).End;
                size = Math.Max(size ?? 0, end);
            }
            catch (MiniMilvusException)
            {
                continue; // Try the next replica.
            }
        }

        return size;
    }

    public async ValueTask<bool> IsOnLogStoresAsync(string log, long segment, CancellationToken ct) =>
        options.IsReplicated && await ReplicaProbe.IsUsedAsync(_health, new(log, segment), (options.Replicas / 2) + 1, ct);

    public IAsyncEnumerable<BlockInspection> ScanAsync(string log, long segment, ScanRequest request, CancellationToken ct) =>
        request.Segment?.SealedAs is not null ? objects.ScanAsync(log, segment, request, ct)
        : request.Segment?.Replicas is not { } replicas ? unreplicated.ScanAsync(log, segment, request, ct)
        : new ReplicatedScan(ReplicaSet.Parse(log, segment, replicas), new(log, segment), request, _health).ReadAsync(ct);

    public async ValueTask<LogPosition> ReadConfirmedAsync(string log, long segment, CancellationToken ct)
    {
        var original = await unreplicated.ReadConfirmedAsync(log, segment, ct);
        var compacted = unreplicated == objects ? LogPosition.Beginning : await objects.ReadConfirmedAsync(log, segment, ct);
        return original > compacted ? original : compacted;
    }

    /// <summary>Only unreplicated segments need an epoch file, because log stores fence each replica separately.</summary>
    public async ValueTask<string?> FindEpochFileProblemAsync(string log, CancellationToken ct) =>
        (await unreplicated.ListSegmentsAsync(log, ct))?.Count > 0 ? await unreplicated.FindEpochFileProblemAsync(log, ct) : null;
}
