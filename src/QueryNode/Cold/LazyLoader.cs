using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.QueryNode.Channels;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.QueryNode.Cold;

/// <summary>
/// Moves the stored segments of one shard between cold and resident, in the background. It loads those that were read or prewarmed, and
/// evicts those that are idle or released. Reads never wait for it.
/// </summary>
/// <param name="suspects">Segments to verify before they are published again. The set outlives a reload of the shard.</param>
internal sealed class LazyLoader(LoadedShard shard, CollectionId collection, CatalogView catalog, ResidentSet residents, ShardParts parts,
    HashSet<SegmentId> suspects, TimeProvider time, ILogger logger)
{
    /// <summary>Interim indexes, and evicted segments that are still being read, occupy reserved memory for a while.</summary>
    private const int ShortagesMax = 3;

    /// <summary>A prewarm request stays in the catalog. A node that loads the shard later than this does not repeat it.</summary>
    private static readonly TimeSpan s_prewarmLife = TimeSpan.FromMinutes(5);

    private readonly PrewarmRecord? _prewarmAtLoad = catalog.Current.FindCollection(collection)?.Prewarm;
    private volatile PrewarmProgress _prewarm = new(default, 100, null);

    /// <summary>Pulsed when the catalog changes or a read leaves a request.</summary>
    public AsyncSignal Changed { get; } = new();

    public PrewarmProgress Prewarm => _prewarm;

    private bool IsPrewarming => _prewarm is { Percent: < 100, Failure: null };

    private TimeSpan IdleTimeout => parts.Options.SegmentIdleTimeout;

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
                if (Plan(record) is [_, ..] due)
                {
                    await Concurrently.ForEachAsync(due, due.Count, (stored, token) => PromoteAsync(stored, record, token), ct);
                    continue;
                }

                if (!shard.Snapshot.Sealed.IsEmpty || IsPrewarming || residents.IsPinned(record))
                {
                    timer.Change(ResidentSet.Hysteresis, Timeout.InfiniteTimeSpan); // A cold shard needs no timer.
                }
            }

            await changed.WaitAsync(ct);
        }
    }

    public bool IsSuspect(SegmentRecord record)
    {
        lock (suspects)
        {
            return record.IsDamaged || suspects.Contains(record.Id);
        }
    }

    public void ClearSuspects()
    {
        lock (suspects)
        {
            suspects.Clear();
        }
    }

    /// <summary>Loads a segment's rows if there is space for them and its indexes. The caller publishes or releases it.</summary>
    public async Task<SealedSegment?> TryLoadAsync(StoredSegment stored, CollectionRecord record, CancellationToken ct)
    {
        if (IdleTimeout <= TimeSpan.Zero || IsReleased(stored, record)
            || await residents.TryAdmitAsync(shard, stored, record, IsPrewarming || residents.IsPinned(record), ct) is not { } residency)
        {
            return null;
        }

        try
        {
            return await parts.Loader.LoadAsync(stored.Record, residency, ct);
        }
        catch
        {
            residency.Dispose();
            throw;
        }
    }

    private static bool IsReleased(StoredSegment stored, CollectionRecord record) =>
        record.Partitions.Any(p => p.IsReleased && p.Id == stored.Partition);

    /// <summary>Evicts what is no longer wanted, and returns the next segments to load.</summary>
    private List<StoredSegment> Plan(CollectionRecord record)
    {
        var now = residents.Now;
        if (record.Prewarm is { } prewarm && prewarm.At != _prewarm.At)
        {
            var isCurrent = prewarm != _prewarmAtLoad || residents.IsPinned(record) || residents.AgeOf(prewarm) < s_prewarmLife;
            _prewarm = new PrewarmProgress(prewarm.At, 0, isCurrent ? null : $"{shard.Channel} was reloaded later; prewarm it again");
            shard.Snapshot.Cold.ToList().ForEach(s => (s.RetryAt, s.Shortages) = (now, 0));
        }

        var wantsAll = IsPrewarming || residents.IsPinned(record);
        foreach (var residency in shard.Snapshot.Sealed.Select(s => s.Residency!))
        {
            residency.Stored.UsedAt = IsPrewarming ? now : residency.Stored.UsedAt;
            var isIdle = !wantsAll && residency.Since <= now - IdleTimeout && residency.Stored.UsedAt <= now - IdleTimeout;
            if (isIdle || IsReleased(residency.Stored, record) || !residency.Skipped.SequenceEqual(record.SkippedFields ?? []))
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

        return [.. cold.Where(s => s.RetryAt <= now && (wantsAll || (s.IsRequested && s.UsedAt > now - IdleTimeout)))
            .Take(parts.Options.LoadConcurrency)];
    }

    private async Task PromoteAsync(StoredSegment stored, CollectionRecord record, CancellationToken ct)
    {
        using var slot = await residents.Loads.TakeAsync(1, ct);
        var isTooLarge = true;
        try
        {
            if (await residents.Files.ReadAsync(stored, () => TryPromoteAsync(stored, record, ct)))
            {
                return;
            }
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            Log.LoadFailed(logger, e, shard.Channel, stored.Id, ResidentSet.Hysteresis);
            isTooLarge = e is MiniMilvusException { Reason: ErrorReason.CapacityExceeded } && ++stored.Shortages >= ShortagesMax;
        }

        if (isTooLarge && IsPrewarming)
        {
            _prewarm = _prewarm with
            {
                Failure = $"segment {stored.Id} cannot be held within Cache:DiskBytesMax, QueryNode:SealedBytesMax and "
                    + "QueryNode:SegmentIdleTimeout; it is read from the bucket on demand",
            };
        }

        (stored.IsRequested, stored.RetryAt) = (false, residents.Now + ResidentSet.Hysteresis);
    }

    /// <returns>False if the segment does not fit.</returns>
    private async Task<bool> TryPromoteAsync(StoredSegment stored, CollectionRecord record, CancellationToken ct)
    {
        if (await TryLoadAsync(stored, record, ct) is not { } segment)
        {
            return false;
        }

        try
        {
            // Repeats if the catalog changes meanwhile, because deletes may then have moved from the buffer to new files.
            for (var applied = new HashSet<string>(); shard.Snapshot.Cold.Contains(stored);)
            {
                var (buffered, files) = (shard.Buffered, stored.Files); // In this order (Q10).
                if (!await residents.TryAddIndexesAsync(segment.Residency!, files.Record, ct))
                {
                    return false;
                }

                await parts.Loader.LoadIndexesAsync(segment, files.Record, catalog.Current.FindCollection(collection) ?? record, ct);
                await residents.Files.ApplyDeletesAsync(segment, files.Deletes.Where(f => applied.Add(f.Path)), buffered, ct);
                if (shard.TryPromote(segment, files, buffered))
                {
                    Log.Promoted(logger, shard.Channel, stored.Id);
                    break;
                }
            }

            return true;
        }
        finally
        {
            (segment.Residency!.IsPublished ? null : segment)?.Release();
        }
    }

    private async Task HandleDamageAsync(CancellationToken ct)
    {
        foreach (var stored in shard.Snapshot.Stored)
        {
            if (stored.Damage is { } damage)
            {
                lock (suspects)
                {
                    suspects.Add(stored.Id);
                }

                throw MiniMilvusException.Unavailable($"{shard.Channel}: segment {stored.Id} cannot be read: {damage.Message}", damage);
            }

            if (stored.DamagedIndex is { } index)
            {
                stored.DamagedIndex = null;
                try
                {
                    await parts.Loader.DiscardIndexAsync(stored.Record, index.File, index.Problem, ct);
                }
                catch (MiniMilvusException e)
                {
                    Log.LoadFailed(logger, e, shard.Channel, stored.Id, TimeSpan.Zero); // The next search reports it again.
                }
            }
        }
    }
}
