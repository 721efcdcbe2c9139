using System.Collections.Concurrent;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Woodpecker.Compaction;
using MiniMilvus.Woodpecker.LogStore;
using MiniMilvus.Woodpecker.Metadata;
using MiniMilvus.Woodpecker.Objects;

namespace MiniMilvus.Woodpecker.Quorum;

// An entry is acked once a majority of its segment's log stores has flushed it. A new writer fences a majority, which always
// includes a store with every acked entry (W5):
//
//             +--> store A: 0 1 2 3
//   writer ---+--> store B: 0 1 2      entries 0 to 2 are acked
//             +--> store C: 0

/// <summary>
/// Keeps recent segments on log stores and sealed ones in the object store. Each segment's metadata record says where it is stored, so a
/// deployment can turn replication on or off: older segments are still read, recovered and deleted where they were written.
/// </summary>
/// <param name="unreplicated">The backend for unreplicated segments.</param>
/// <param name="sealedCopies">The backend for sealed copies; may be the same instance as <paramref name="unreplicated"/>.</param>
internal sealed class QuorumBackend(
    ILogStores stores, IObjectStore objects, ILogBackend unreplicated, ObjectBackend sealedCopies, LogMetadata metadata,
    WoodpeckerOptions options, TimeProvider time) : ILogBackend
{
    private readonly StoreHealth _health = new(stores, options, time);
    private readonly MemoryQuota _readAhead = options.NewQuota(options.ReadAheadBytesMax);

    public int GroupsInFlightMax => options.IsReplicated ? 8 : unreplicated.GroupsInFlightMax;

    public int EarlyGroupBytesMin => options.IsReplicated ? options.EarlyGroupBytesMin / 4 : unreplicated.EarlyGroupBytesMin;

    public TimeSpan GroupInterval => options.IsReplicated ? TimeSpan.Zero : unreplicated.GroupInterval;

    public bool StoresBlocksAsObjects => !options.IsReplicated && unreplicated.StoresBlocksAsObjects;

    public int BlockBytesMax =>
        options.IsReplicated ? Math.Min(options.BlockBytesMax, options.FileBlockBytesMax) : unreplicated.BlockBytesMax;

    public DiskHeadroom Headroom => options.IsReplicated ? default : unreplicated.Headroom;

    public Func<CompactionMetrics, ISegmentSealer>? Sealer => metrics => new QuorumSealer(
        new SegmentCompactor(new CompactionStore(objects, metrics), options, time, (_, log, segment) => OpenReplicas(log, segment)),
        unreplicated.Sealer?.Invoke(metrics),
        (log, segment, ct) => BroadcastAsync(log, segment, static (store, id, token) => store.RemoveAsync(id, token), ct));

    public bool HasLateWrites => unreplicated.HasLateWrites;

    private QuorumSize NewQuorum => new(options.Replicas, (options.Replicas / 2) + 1);

    public async ValueTask<string?> FindUnrecordedAsync(LogFrontier known, CancellationToken ct)
    {
        if (options.IsReplicated && known.Epoch is not null
            && await ReplicaProbe.IsUsedAsync(_health, new ReplicaId(known.Log, known.NextSegment), NewQuorum.Acks, ct))
        {
            return $"segment {known.NextSegment}";
        }

        // Log stores remember the segments that have moved to the object store, so a failover does not depend on that store.
        return options.IsReplicated && known.Newest?.Replicas is not null
            ? null
            : await sealedCopies.FindUnrecordedAsync(known, ct)
                ?? (unreplicated == sealedCopies ? null : await unreplicated.FindUnrecordedAsync(known, ct));
    }

    public ValueTask<IEpochGuard> FenceAsync(string log, LogRecord logRecord, CancellationToken ct) =>
        options.IsReplicated
            ? new(new ReplicatedEpochGuard(token => unreplicated.FenceAsync(log, logRecord, token)))
            : unreplicated.FenceAsync(log, logRecord, ct);

    public async ValueTask<string?> PlaceSegmentAsync(string log, long segment, CancellationToken ct)
    {
        if (!options.IsReplicated)
        {
            return null;
        }

        var size = NewQuorum;
        var candidates = await _health.ListForNewSegmentAsync(new ReplicaId(log, segment), size.Acks, ct);
        return StoreSelection.Select(size, candidates, options.Zones, log, segment).ToString();
    }

    public async ValueTask<long> RecoverSegmentAsync(
        string log, LogSegmentRecord segment, Term epoch, IEpochGuard guard, CancellationToken ct)
    {
        if (segment.Replicas is null)
        {
            guard = guard is ReplicatedEpochGuard replicatedGuard ? await replicatedGuard.FenceUnreplicatedAsync(ct) : guard;
            return await unreplicated.RecoverSegmentAsync(log, segment, epoch, guard, ct);
        }

        var entries = await new QuorumRecovery(_health, time).RecoverAsync(log, segment, epoch, ct);
        var truncated = (await metadata.GetLogAsync(log, ct)).Record.TruncatedUntil;
        return truncated.Segment != segment.Number || truncated.Entry <= entries ? entries : throw MiniMilvusException.Corrupted(
            $"log '{log}', segment {segment.Number}: expected at least {truncated.Entry} entries (the truncation point) "
            + $"on its log stores, found {entries}");
    }

    public ValueTask EndSegmentAsync(string log, LogSegmentRecord segment, Term epoch, CancellationToken ct)
    {
        if (segment.Replicas is null)
        {
            return unreplicated.EndSegmentAsync(log, segment, epoch, ct);
        }

        if (segment.State == LogSegmentState.Completed)
        {
            new QuorumRecovery(_health, time).Finish(log, segment, epoch);
        }

        return default;
    }

    public async ValueTask<ISegmentWriter> CreateSegmentAsync(string log, long segment, Term epoch, IEpochGuard guard, CancellationToken ct)
    {
        if (!options.IsReplicated)
        {
            return await unreplicated.CreateSegmentAsync(log, segment, epoch, guard, ct);
        }

        var record = (await metadata.FindSegmentAsync(log, segment, ct))?.Record;
        var set = ReplicaSet.Parse(log, segment, record?.Replicas);
        return await QuorumSegmentWriter.CreateAsync(set, new ReplicaId(log, segment), epoch, _health, options, time);
    }

    public async ValueTask<ISegmentReader?> OpenSegmentAsync(string log, LogSegmentRecord segment, CancellationToken ct) =>
        segment.SealedAs is not null ? await sealedCopies.OpenSegmentAsync(log, segment, ct)
        : segment.Replicas is not null ? OpenReplicas(log, segment)
        : await unreplicated.OpenSegmentAsync(log, segment, ct);

    public async ValueTask<bool> SegmentExistsAsync(string log, long segment, CancellationToken ct) =>
        await metadata.FindSegmentAsync(log, segment, ct) is not null;

    public async ValueTask DeleteSegmentAsync(string log, long segment, CancellationToken ct)
    {
        await BroadcastAsync(log, segment, static (store, id, token) => store.RemoveBelowAsync(id.Log, id.Segment + 1, token), ct);
        await sealedCopies.DeleteSegmentAsync(log, segment, ct);
        // Check that the segment exists first, because the log may never have had a local folder.
        if (unreplicated != sealedCopies && await unreplicated.SegmentExistsAsync(log, segment, ct))
        {
            await unreplicated.DeleteSegmentAsync(log, segment, ct);
        }
    }

    /// <summary>Returns the segment's stored size across all backends, counting only the longest reachable replica.</summary>
    public async ValueTask<long> GetSegmentSizeAsync(string log, long segment, CancellationToken ct)
    {
        var lengths = new ConcurrentBag<long>();
        await BroadcastAsync(log, segment, async (store, id, token) => lengths.Add((await store.ReadAsync(id, 0, 0, token)).End), ct);
        return lengths.Append(0).Max() + await sealedCopies.GetSegmentSizeAsync(log, segment, ct)
            + (unreplicated == sealedCopies ? 0 : await unreplicated.GetSegmentSizeAsync(log, segment, ct));
    }

    public async ValueTask<IReadOnlyList<long>> ListSegmentsAsync(string log, long below, CancellationToken ct)
    {
        var onLogStores = (await metadata.ListSegmentsAsync(log, ct)).Select(s => s.Record)
            .Where(s => s is { Replicas: not null, IsSwept: false } && s.Number < below).Select(s => s.Number);
        var elsewhere = unreplicated == sealedCopies ? [] : await unreplicated.ListSegmentsAsync(log, below, ct);
        return [.. onLogStores.Union(await sealedCopies.ListSegmentsAsync(log, below, ct)).Union(elsewhere).Order()];
    }

    /// <summary>
    /// Deletes the log from all backends. A writer may still be appending to an active segment, so enough log stores must delete their
    /// replicas of that segment to leave fewer than an ack quorum. The writer then cannot get any further append acked.
    /// </summary>
    public async ValueTask DeleteLogAsync(DeletedLog log, CancellationToken ct)
    {
        var sets = (await metadata.ListSegmentsAsync(log.Name, ct)).Select(s => s.Record).Where(s => s.Replicas is not null && !s.IsSwept)
            .Select(s => (s.State, Set: ReplicaSet.Parse(log.Name, s.Number, s.Replicas))).ToList();
        var removals = sets.SelectMany(s => s.Set.Stores).Distinct(StringComparer.Ordinal)
            .ToDictionary(store => store, store => CallAsync(store, (s, token) => s.RemoveBelowAsync(log.Name, log.End, token), ct));
        foreach (var (state, set) in sets.Where(s => s.State == LogSegmentState.Active))
        {
            await Replies.WaitForQuorumAsync(
                [.. set.Stores.Select(s => removals[s])], set.Size.FenceReplies, $"delete of log '{log.Name}'");
        }

        foreach (var removal in removals.Values)
        {
            await Task.WhenAny(removal);
            _ = removal.Exception; // A store that missed the deletion removes its replicas in a later sweep.
        }

        await sealedCopies.DeleteLogAsync(log, ct);
        if (unreplicated != sealedCopies)
        {
            await unreplicated.DeleteLogAsync(log, ct);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await unreplicated.DisposeAsync();
        await sealedCopies.DisposeAsync();
    }

    private QuorumSegmentReader OpenReplicas(string log, LogSegmentRecord segment)
    {
        var id = new ReplicaId(log, segment.Number);
        var file = new ReplicaUnionFile(ReplicaSet.Parse(log, segment.Number, segment.Replicas), id, _health);
        return new(file, id, options.ReadBytes, _readAhead);
    }

    /// <summary>
    /// Calls the segment's responsive stores and ignores failures. A store that misses a deletion removes the replica in a later sweep.
    /// </summary>
    private async ValueTask BroadcastAsync(
        string log, long segment, Func<ILogStore, ReplicaId, CancellationToken, ValueTask> call, CancellationToken ct)
    {
        if ((await metadata.FindSegmentAsync(log, segment, ct))?.Record.Replicas is { } replicas)
        {
            var responsive = ReplicaSet.Parse(log, segment, replicas).Stores.Where(store => !_health.IsSuspected(store));
            var calls = responsive.Select(store => _health.CallOnceAsync(store, bytes: 0, async (s, token) =>
            {
                await call(s, new ReplicaId(log, segment), token);
                return true;
            }, ct).AsTask()).ToList();
            foreach (var pendingCall in calls)
            {
                await Task.WhenAny(pendingCall);
                _ = pendingCall.Exception;
            }
        }
    }

    private async Task CallAsync(string store, Func<ILogStore, CancellationToken, ValueTask> call, CancellationToken ct)
    {
        await _health.CallAsync(store, bytes: 0, async (s, token) =>
        {
            await call(s, token);
            return true;
        }, ct);
    }

    /// <summary>
    /// An epoch guard whose check does nothing, because log stores check the epoch on every append (W1). It fences the unreplicated backend
    /// on demand, when a segment stored there must be recovered.
    /// </summary>
    private sealed class ReplicatedEpochGuard(Func<CancellationToken, ValueTask<IEpochGuard>> fenceUnreplicated) : IEpochGuard
    {
        private IEpochGuard? _unreplicatedGuard;

        public async ValueTask<IEpochGuard> FenceUnreplicatedAsync(CancellationToken ct) =>
            _unreplicatedGuard ??= await fenceUnreplicated(ct);

        public ValueTask CheckAsync(CancellationToken ct) => default;

        public ValueTask DisposeAsync() => _unreplicatedGuard?.DisposeAsync() ?? default;
    }
}
