using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Woodpecker.LogStore;
using MiniMilvus.Woodpecker.Quorum;

namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>
/// Logs of a deployment with log stores. Recent segments are on the log stores and sealed ones in the object store. Segments written in
/// another mode stay in their original storage.
/// </summary>
internal sealed class ReplicatedPlace(
    ILogPlace others, ILogPlace objects, ILogStores stores, WoodpeckerOptions options, TimeProvider time) : ILogPlace
{
    private readonly StoreHealth _health = new(stores, options, time);

    public string Kept => others.Kept;

    public async ValueTask<IReadOnlyCollection<string>> ListAsync(CancellationToken ct) =>
        others == objects
            ? await others.ListAsync(ct)
            : [.. (await others.ListAsync(ct)).Union(await objects.ListAsync(ct), StringComparer.Ordinal)];

    public async ValueTask<SortedDictionary<long, long>?> SegmentsAsync(string log, CancellationToken ct)
    {
        var (here, there) = (await others.SegmentsAsync(log, ct), others == objects ? null : await objects.SegmentsAsync(log, ct));
        foreach (var (number, bytes) in there ?? [])
        {
            (here ??= [])[number] = here.GetValueOrDefault(number) + bytes;
        }

        return here;
    }

    public async ValueTask<long?> SizeAsync(string log, long segment, string replicas, CancellationToken ct)
    {
        var id = new ReplicaId(log, segment);
        long? size = null;
        foreach (var store in ReplicaSet.Parse(log, segment, replicas).Stores.Where(s => !_health.IsSilent(s)))
        {
            try
            {
                var end = (await _health.TryAsync(store, 1, (s, token) => s.ReadAsync(id, 0, 1, token), ct)).End;
                size = Math.Max(size ?? 0, end);
            }
            catch (MiniMilvusException)
            {
                continue; // Another one may tell.
            }
        }

        return size;
    }

    /// <summary>Replicas need no footer: after a takeover it is best effort, and the metadata records the end.</summary>
    public ValueTask<ISegmentScan?> OpenAsync(string log, long segment, ScanRequest request, CancellationToken ct)
    {
        if (request.SealedAs is not null)
        {
            return objects.OpenAsync(log, segment, request, ct);
        }

        if (request.Replicas is null)
        {
            return others.OpenAsync(log, segment, request, ct);
        }

        var id = new ReplicaId(log, segment);
        var file = new ReplicaUnionFile(ReplicaSet.Parse(log, segment, request.Replicas), id, _health);
        return new(new LocalSegmentScan(new BadSectorFile(file, isRemote: true), log, segment, request with { IsFinished = false }));
    }

    public async ValueTask<LogPosition> ClaimAsync(string log, long segment, CancellationToken ct)
    {
        var (here, there) = (await others.ClaimAsync(log, segment, ct), others == objects ? LogPosition.Beginning
            : await objects.ClaimAsync(log, segment, ct));
        return here > there ? here : there;
    }

    public async ValueTask<string?> FindFenceProblemAsync(string log, CancellationToken ct) =>
        (await others.SegmentsAsync(log, ct))?.Count > 0 ? await others.FindFenceProblemAsync(log, ct) : null; // stores fence each segment
}
