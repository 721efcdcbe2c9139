using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.QueryNode.Channels;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.QueryNode.Loading;

/// <summary>
/// Moves the stored segments of one shard between cold and resident, in the background. It loads those that were read or prewarmed, and
/// evicts those that are empty, timed out or in a released partition.
/// </summary>
internal sealed class LazyLoader(LoadedShard shard, CollectionId collection, CatalogView catalog, SegmentPublisher publisher,
    ShardParts parts, TimeProvider time, ILogger logger)
{
    /// <summary>The maximum number of attempts to prewarm a segment during a temporary memory shortage.</summary>
    private const int PrewarmAttemptsMax = 3;

    private readonly PrewarmRecord? _prewarmAtLoad = catalog.Current.FindCollection(collection)?.Prewarm;
    private volatile PrewarmProgress _prewarm = new(At: default, Percent: 100, Failure: null);

    /// <summary>Pulsed when the catalog changes or a read requests a load or reports damage.</summary>
    public AsyncSignal Changed { get; } = new();

    public PrewarmProgress Prewarm => _prewarm;

    /// <summary>Whether the shard loads its local segments when it opens. Otherwise they are loaded when they are read.</summary>
    public bool Preloads { get; init; }

    /// <summary>Whether segments are being loaded, which keeps the shard open.</summary>
    public bool IsLoading { get => field || IsPrewarming; private set; }

    private bool IsPrewarming => _prewarm is { Percent: < 100, Failure: null };

    private EvictionPolicy Eviction => parts.Eviction;

    /// <summary>Runs until cancelled. Throws if a file is damaged, because only a reload of the shard can replay its rows.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        using var timer = time.CreateTimer(_ => Changed.Pulse(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        while (true)
        {
            var changed = Changed.Next;
            await HandleDamageAsync(ct);
            if (catalog.Current.FindCollection(collection) is { } record)
            {
                if (EvictAndPlanLoads(record) is [_, ..] due)
                {
                    IsLoading = true;
                    await Concurrently.ForEachAsync(due, due.Count, (stored, token) => PromoteAsync(stored, record, token), ct);
                    continue;
                }

                IsLoading = false;
                var hasEmpty = shard.Snapshot.Sealed.Any(s => EvictionPolicy.IsEmpty(s.Residency!));
                if (hasEmpty || (Eviction.HasSegmentTimeout && !shard.Snapshot.Sealed.IsEmpty) || IsPrewarming || Eviction.IsPinned(record)
                    || shard.Snapshot.Cold.Any(s => s.HasFailedToLoad)) // Otherwise no timer is needed.
                {
                    timer.Change(hasEmpty ? EvictionPolicy.EmptyTimeout : EvictionPolicy.Hysteresis, Timeout.InfiniteTimeSpan);
                }
            }

            await changed.WaitAsync(ct);
        }
    }

    /// <summary>Loads a segment's rows, or returns null if it must stay cold. The caller publishes and releases it.</summary>
    public async Task<SealedSegment?> TryLoadAsync(StoredSegment stored, CollectionRecord record, CancellationToken ct)
    {
        try
        {
            return IsReleased(stored, record) || Eviction.LoadsNone
                ? null
                : await parts.Loader.LoadAsync(stored, SkippedFieldsOf(record), IsPrewarming || Eviction.IsPinned(record), ct,
                    isNew: shard.ReadsFrom != LogPosition.Max && !shard.Snapshot.Cold.Contains(stored));
        }
        catch (MiniMilvusException e) when (SealedBudget.IsShortage(e) && !parts.Store.IsLocal)
        {
            return null;
        }
    }

    /// <summary>
    /// Like <see cref="TryLoadAsync"/>, for a segment that is not published yet. A local segment that does not fit stays cold too, so that
    /// the forms it replaces are freed (Q13) and its rows can be read (Q14). A load fails only while another node serves the shard.
    /// </summary>
    public async Task<SealedSegment?> TryLoadNewAsync(StoredSegment stored, CollectionRecord record, CancellationToken ct)
    {
        try
        {
            return await TryLoadAsync(stored, record, ct);
        }
        catch (MiniMilvusException e) when (SealedBudget.IsShortage(e) && !IsMovingHere(catalog.Current))
        {
            _ = parts.Cold.BytesOf(stored.Record, (await parts.Store.OpenAsync(stored.Record, ct)).Manifest.Files);
            await parts.Cold.VerifyAsync(stored.Record, ct);
            Log.LoadFailed(logger, e, shard.Channel, stored.Id, EvictionPolicy.Hysteresis);
            return null;
        }

        bool IsMovingHere(CatalogSnapshot view) => shard.ReadsFrom == LogPosition.Max && parts.Options.Address.Length > 0
            && view.ReplicasOf(shard.Channel).Any(r => r.Answers && view.Sessions[r.NodeId].Address != parts.Options.Address);
    }

    // Released partitions and skipped fields apply only to buckets. With a local store, every partition and field is loaded.
    private bool IsReleased(StoredSegment stored, CollectionRecord record) =>
        !parts.Store.IsLocal && record.Partitions.Any(p => p.IsReleased && p.Id == stored.Partition);

    private ImmutableArray<FieldId> SkippedFieldsOf(CollectionRecord record) => parts.Store.IsLocal ? [] : record.SkippedFields ?? [];

    /// <summary>Evicts the segments that are no longer needed, and returns the next segments to load.</summary>
    private List<StoredSegment> EvictAndPlanLoads(CollectionRecord record)
    {
        var now = Eviction.Now;
        if (record.Prewarm is { } prewarm && prewarm.At != _prewarm.At)
        {
            var isCurrent = prewarm != _prewarmAtLoad || Eviction.IsPrewarmed(record) || (Preloads && parts.Store.IsLocal);
            _prewarm = new PrewarmProgress(prewarm.At, 0, isCurrent ? null : $"{shard.Channel} has been reloaded; prewarm it again");
            shard.Snapshot.Cold.ToList().ForEach(s => (s.RetryAt, s.Shortages) = (now, 0));
        }

        var wantsAll = IsPrewarming || Eviction.IsPinned(record);
        foreach (var residency in shard.Snapshot.Sealed.Select(s => s.Residency!))
        {
            residency.Stored.UsedAt = IsPrewarming ? now : residency.Stored.UsedAt;
            var isIdle = !wantsAll && Eviction.IsIdle(residency);
            if (isIdle || IsReleased(residency.Stored, record) || !residency.Skipped.SequenceEqual(SkippedFieldsOf(record)))
            {
                shard.Evict(residency);
            }
        }

        var snapshot = shard.Snapshot;
        var cold = snapshot.Cold.Where(s => !IsReleased(s, record)).ToList();
        if (IsPrewarming)
        {
            var resident = snapshot.Sealed.Length;
            _prewarm = _prewarm with { Percent = cold.Count == 0 ? 100 : 100 * resident / (resident + cold.Count) };
        }

        return [.. cold.Where(s => s.RetryAt <= now && (wantsAll || IsRequested(s) || s.HasFailedToLoad))
            .Take(parts.Options.LoadConcurrency)];

        // A load request for a local segment never expires, because a read is waiting for it.
        bool IsRequested(StoredSegment stored) => stored.IsRequested && (parts.Store.IsLocal || !Eviction.HasExpired(stored.UsedAt));
    }

    private async Task PromoteAsync(StoredSegment stored, CollectionRecord record, CancellationToken ct)
    {
        using var slot = await parts.Loads.ReserveAsync(1, ct);
        var mustStayCold = true;
        try
        {
            var isPromoted = await parts.Store.ReadAsync(stored, () => TryPromoteAsync(stored, record, ct));
            await (!isPromoted && stored.HasFailedToLoad ? parts.Store.ProbeAsync(stored.Files, ct) : Task.CompletedTask);
            stored.HasFailedToLoad = false;
            if (isPromoted)
            {
                Log.Promoted(logger, shard.Channel, stored.Id);
                return;
            }
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            mustStayCold = SealedBudget.IsShortage(e);
            stored.HasFailedToLoad = !mustStayCold;
            Log.LoadFailed(logger, e, shard.Channel, stored.Id, EvictionPolicy.Hysteresis);
        }

        if (mustStayCold && IsPrewarming && (!parts.Sealed.HasTransientUse || ++stored.Shortages >= PrewarmAttemptsMax))
        {
            _prewarm = _prewarm with
            {
                Failure = $"segment {stored.Id} cannot be held on this node and is read on demand: Cache:DiskBytesMax or "
                    + "QueryNode:SealedBytesMax is too small, or QueryNode:SegmentIdleTimeout is zero",
            };
        }

        (stored.IsRequested, stored.RetryAt) = (false, Eviction.Now + EvictionPolicy.Hysteresis);
        parts.ResidencyChanged.Pulse();
    }

    /// <returns>False if the segment must stay cold: it does not fit, its partition is released, or SegmentIdleTimeout is zero.</returns>
    private async Task<bool> TryPromoteAsync(StoredSegment stored, CollectionRecord record, CancellationToken ct)
    {
        if (await TryLoadAsync(stored, record, ct) is not { } segment)
        {
            return false;
        }

        try
        {
            await publisher.PublishAsync([segment], record, EvictionPolicy.Hysteresis, ct);
            return true;
        }
        finally
        {
            segment.Release();
        }
    }

    private async Task HandleDamageAsync(CancellationToken ct)
    {
        foreach (var stored in shard.Snapshot.Stored)
        {
            if (stored.Damage is { } damage)
            {
                parts.Damage.Suspects.TryAdd(stored.Id, true);
                throw MiniMilvusException.Unavailable($"{shard.Channel}: segment {stored.Id} cannot be read: {damage.Message}", damage);
            }

            if (stored.DamagedIndex is { } index)
            {
                stored.DamagedIndex = null;
                try
                {
                    await parts.Damage.ReportAsync(stored.Record, index.File, index.Problem, ct);
                }
                catch (MiniMilvusException e)
                {
                    Log.LoadFailed(logger, e, shard.Channel, stored.Id, TimeSpan.Zero); // The next search reports it again.
                }
            }
        }
    }
}
