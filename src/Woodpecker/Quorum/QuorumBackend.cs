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
/// Keeps recent segments on log stores and sealed ones in the object store. Each segment's record gives its location, so a deployment can
/// switch modes: older segments are read, recovered and deleted in place.
/// </summary>
/// <param name="others">The backend for unreplicated segments.</param>
/// <param name="sealedForms">The backend for sealed copies; may be the same instance.</param>
internal sealed class QuorumBackend(
    ILogStores stores, IObjectStore objects, ILogBackend others, ObjectBackend sealedForms, LogMetadata metadata, WoodpeckerOptions options,
    TimeProvider time) : ILogBackend
{
    private readonly StoreHealth _health = new(stores, options, time);
    private readonly MemoryQuota _readAhead = options.NewQuota(options.ReadAheadBytesMax);

    public int GroupsInFlightMax => options.IsReplicated ? 8 : others.GroupsInFlightMax;

    public int EarlyGroupBytesMin => options.IsReplicated ? options.EarlyGroupBytesMin / 4 : others.EarlyGroupBytesMin;

    public TimeSpan GroupInterval => options.IsReplicated ? TimeSpan.Zero : others.GroupInterval;

    public int BlockBytesMax => options.IsReplicated ? Math.Min(options.BlockBytesMax, options.FileBlockBytesMax) : others.BlockBytesMax;

    public DiskHeadroom Headroom => options.IsReplicated ? default : others.Headroom;

    public Func<CompactionMetrics, ISegmentSealer>? Sealer => metrics => new QuorumSealer(
        new SegmentCompactor(new CompactionStore(objects, metrics), options, time, (_, log, segment) => OpenReplicas(log, segment)),
        others.Sealer?.Invoke(metrics),
        (log, segment, ct) => BroadcastAsync(log, segment, static (store, id, token) => store.RemoveAsync(id, token), ct));

    public bool HasLateWrites => others.HasLateWrites;

    public ValueTask<IEpochGuard> FenceAsync(string log, LogRecord raised, CancellationToken ct) =>
        options.IsReplicated ? new(new StoresGuard(token => others.FenceAsync(log, raised, token))) : others.FenceAsync(log, raised, ct);

    public async ValueTask<string?> PlaceSegmentAsync(string log, long segment, CancellationToken ct)
    {
        if (!options.IsReplicated)
        {
            return null;
        }

        var size = new QuorumSize(options.Replicas, (options.Replicas / 2) + 1);
        var candidates = await _health.ListForAsync(new ReplicaId(log, segment), size.Acks, ct);
        return StoreSelection.Select(size, candidates, options.Zones, log, segment).ToString();
    }

    public async ValueTask<long> RecoverSegmentAsync(
        string log, LogSegmentRecord segment, Term epoch, IEpochGuard guard, CancellationToken ct)
    {
        if (segment.Replicas is null)
        {
            guard = guard is StoresGuard stores ? await stores.OthersAsync(ct) : guard;
            return await others.RecoverSegmentAsync(log, segment, epoch, guard, ct);
        }

        var entries = await new QuorumRecovery(_health, time).RecoverAsync(log, segment, epoch, ct);
        var truncated = (await metadata.GetLogAsync(log, ct)).Record.TruncatedUntil;
        return truncated.Segment != segment.Number || truncated.Entry <= entries ? entries : throw MiniMilvusException.Corrupted(
            $"log '{log}', segment {segment.Number}: expected {truncated.Entry} entries or more at its log stores, "
            + $"as it was truncated up to there, found {entries}");
    }

    public ValueTask EndSegmentAsync(string log, LogSegmentRecord segment, Term epoch, CancellationToken ct)
    {
        if (segment.Replicas is null)
        {
            return others.EndSegmentAsync(log, segment, epoch, ct);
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
            return await others.CreateSegmentAsync(log, segment, epoch, guard, ct);
        }

        var record = (await metadata.FindSegmentAsync(log, segment, ct))?.Record;
        var set = ReplicaSet.Parse(log, segment, record?.Replicas);
        return await QuorumSegmentWriter.CreateAsync(set, new ReplicaId(log, segment), epoch, _health, options, time);
    }

    public async ValueTask<ISegmentReader?> OpenSegmentAsync(string log, LogSegmentRecord segment, CancellationToken ct) =>
        segment.SealedAs is not null ? await sealedForms.OpenSegmentAsync(log, segment, ct)
        : segment.Replicas is not null ? OpenReplicas(log, segment)
        : await others.OpenSegmentAsync(log, segment, ct);

    public async ValueTask<bool> SegmentExistsAsync(string log, long segment, CancellationToken ct) =>
        await metadata.FindSegmentAsync(log, segment, ct) is not null;

    public async ValueTask DeleteSegmentAsync(string log, long segment, CancellationToken ct)
    {
        await BroadcastAsync(log, segment, static (store, id, token) => store.RemoveBelowAsync(id.Log, id.Segment + 1, token), ct);
        await sealedForms.DeleteSegmentAsync(log, segment, ct);
        if (others != sealedForms && await others.SegmentExistsAsync(log, segment, ct)) // The log may never have had a local folder.
        {
            await others.DeleteSegmentAsync(log, segment, ct);
        }
    }

    /// <summary>Of the replicas, only the longest reachable one is counted.</summary>
    public async ValueTask<long> MeasureSegmentAsync(string log, long segment, CancellationToken ct)
    {
        var lengths = new ConcurrentBag<long>();
        await BroadcastAsync(log, segment, async (store, id, token) => lengths.Add((await store.ReadAsync(id, 0, 0, token)).End), ct);
        return lengths.Append(0).Max() + await sealedForms.MeasureSegmentAsync(log, segment, ct)
            + (others == sealedForms ? 0 : await others.MeasureSegmentAsync(log, segment, ct));
    }

    public async ValueTask<IReadOnlyList<long>> ListSegmentsAsync(string log, long below, CancellationToken ct)
    {
        var atStores = (await metadata.ListSegmentsAsync(log, ct)).Select(s => s.Record)
            .Where(s => s is { Replicas: not null, IsSwept: false } && s.Number < below).Select(s => s.Number);
        var elsewhere = others == sealedForms ? [] : await others.ListSegmentsAsync(log, below, ct);
        return [.. atStores.Union(await sealedForms.ListSegmentsAsync(log, below, ct)).Union(elsewhere).Order()];
    }

    /// <summary>The deletion must reach a fencing quorum of each active segment, so that its writer can ack nothing more.</summary>
    public async ValueTask DeleteLogAsync(DeletedLog log, CancellationToken ct)
    {
        var sets = (await metadata.ListSegmentsAsync(log.Name, ct)).Select(s => s.Record).Where(s => s.Replicas is not null && !s.IsSwept)
            .Select(s => (s.State, Set: ReplicaSet.Parse(log.Name, s.Number, s.Replicas))).ToList();
        var removals = sets.SelectMany(s => s.Set.Stores).Distinct(StringComparer.Ordinal)
            .ToDictionary(store => store, store => CallAsync(store, (s, token) => s.RemoveBelowAsync(log.Name, log.End, token), ct));
        foreach (var (state, set) in sets.Where(s => s.State == LogSegmentState.Active))
        {
            await Replies.EnoughAsync([.. set.Stores.Select(s => removals[s])], set.Size.FenceReplies, $"delete of log '{log.Name}'");
        }

        foreach (var other in removals.Values)
        {
            await Task.WhenAny(other);
            _ = other.Exception; // A store that missed the deletion sweeps its replicas later.
        }

        await sealedForms.DeleteLogAsync(log, ct);
        if (others != sealedForms)
        {
            await others.DeleteLogAsync(log, ct);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await others.DisposeAsync();
        await sealedForms.DisposeAsync();
    }

    private QuorumSegmentReader OpenReplicas(string log, LogSegmentRecord segment)
    {
        var id = new ReplicaId(log, segment.Number);
        var file = new ReplicaUnionFile(ReplicaSet.Parse(log, segment.Number, segment.Replicas), id, _health);
        return new(file, id, options.ReadBytes, _readAhead);
    }

    /// <summary>
    /// Calls the segment's responsive stores and ignores failures. A store that misses a deletion sweeps the replica later.
    /// </summary>
    private async ValueTask BroadcastAsync(
        string log, long segment, Func<ILogStore, ReplicaId, CancellationToken, ValueTask> ask, CancellationToken ct)
    {
        if ((await metadata.FindSegmentAsync(log, segment, ct))?.Record.Replicas is { } replicas)
        {
            var responsive = ReplicaSet.Parse(log, segment, replicas).Stores.Where(store => !_health.IsSilent(store));
            var calls = responsive.Select(store => _health.TryAsync(store, 0, async (s, token) =>
            {
                await ask(s, new ReplicaId(log, segment), token);
                return true;
            }, ct).AsTask()).ToList();
            foreach (var answer in calls)
            {
                await Task.WhenAny(answer);
                _ = answer.Exception;
            }
        }
    }

    private async Task CallAsync(string store, Func<ILogStore, CancellationToken, ValueTask> call, CancellationToken ct)
    {
        await _health.CallAsync(store, 0, async (s, token) =>
        {
            await call(s, token);
            return true;
        }, ct);
    }

    /// <summary>
    /// Log stores check the epoch themselves as part of each append (W1), so no separate check is needed. The other backend is fenced only
    /// before one of its segments is recovered.
    /// </summary>
    private sealed class StoresGuard(Func<CancellationToken, ValueTask<IEpochGuard>> fenceOthers) : IEpochGuard
    {
        private IEpochGuard? _others;

        public async ValueTask<IEpochGuard> OthersAsync(CancellationToken ct) => _others ??= await fenceOthers(ct);

        public ValueTask CheckAsync(CancellationToken ct) => default;

        public ValueTask DisposeAsync() => _others?.DisposeAsync() ?? default;
    }
}
