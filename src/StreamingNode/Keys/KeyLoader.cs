using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Segments.Keys;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.StreamingNode.Keys;

// After a restart or a takeover, in a fork, and after an eviction, a shard's table is loaded on first use:
//
//   old segments     newer segments     log above the checkpoint     new appends
//   left in files  | as many as fit     always                       recorded by the sequencer
//                  CompleteAbove
//
// A check of keys waits for the load. An insert that only wants its delete trimmed does not.

/// <summary>Fills the tables of <see cref="KeyOwners"/> from the key columns of segments, and from the log.</summary>
/// <param name="signal">Returns a published tick above all earlier appends.</param>
internal sealed class KeyLoader(
    KeyOwners owners, Func<CancellationToken, ValueTask<Timestamp>> signal, IObjectStore objects, ILogReader log, CatalogView catalog,
    TimeProvider time, ILogger logger) : IAsyncDisposable
{
    /// <summary>A load reads the log, which costs more than the deletes of a few keys.</summary>
    private const int UntrimmedKeysMax = 1000;

    private const int ConcurrentLoads = 4;

    private static readonly TimeSpan s_retryDelay = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new();
    private readonly Dictionary<VChannel, Task> _loads = [];
    private readonly Dictionary<VChannel, long> _failedAt = [];
    private readonly Dictionary<VChannel, long> _untrimmedKeys = [];
    private readonly MemoryQuota _slots = new(ConcurrentLoads);
    private readonly CancellationTokenSource _stop = new();

    /// <summary>Starts a load once the inserts of a shard have had enough keys, if all its keys fit in memory.</summary>
    public void Observe(VChannel shard, ImmutableArray<MessageBody> bodies)
    {
        if (bodies is not [DeleteBody { IsImplied: true } implied, ..] || owners.IsTracked(shard))
        {
            return;
        }

        lock (_lock)
        {
            _untrimmedKeys[shard] = _untrimmedKeys.GetValueOrDefault(shard) + implied.Keys.Count;
            if (_untrimmedKeys[shard] < UntrimmedKeysMax)
            {
                return;
            }

            _untrimmedKeys.Remove(shard);
        }

        var segments = catalog.Current.SegmentsOf(shard.Collection).Values;
        if (segments.Where(s => s.Channel == shard && s.State == SegmentState.Flushed).Sum(s => s.Rows) < owners.FreeKeys / 2)
        {
            _ = LoadOnceAsync(shard);
        }
    }

    public async ValueTask<KeyCheck> CheckAsync(VChannel shard, KeyClaim claim, CancellationToken ct)
    {
        await LoadOnceAsync(shard).WaitAsync(ct);
        var (check, completeAbove) = owners.Check(shard, claim);
        if (!check.IsFree || completeAbove == Timestamp.Zero)
        {
            return check;
        }

        // The query nodes have a filter of the keys of each segment, so they answer faster than the files.
        var needsRows = catalog.Current.FindCollection(shard.Collection) is not { IsLoaded: false }
            || await StoredKeys.ReadAsync(objects, catalog, shard.Collection, check.At, MayBlockAsync, ct);
        return check with { IsFree = !needsRows };

        async ValueTask<bool> MayBlockAsync(StoredKeys stored)
        {
            var segments = stored.Segments.Where(segment => segment.Channel == shard && segment.MinTick <= completeAbove);
            var found = (await stored.FindAsync(segments, claim.Keys, ct)).ToLookup(row => row.Row.Key, row => row.Row.Owner);
            return Enumerable.Range(0, claim.Keys.Count)
                .Any(row => found[RowBatch.KeyOf(claim.Keys, row)].Any(owner => claim.ConflictWith(row, owner) != KeyScope.None));
        }
    }

    public async ValueTask DisposeAsync()
    {
        _stop.Cancel();
        Task[] loads;
        lock (_lock)
        {
            loads = [.. _loads.Values];
        }

        await Task.WhenAll(loads);
    }

    /// <summary>Never fails. Without a table, every check answers that the rows must be read.</summary>
    private Task LoadOnceAsync(VChannel shard)
    {
        lock (_lock)
        {
            if (_loads.TryGetValue(shard, out var running))
            {
                return running;
            }

            if (owners.IsTracked(shard) || (_failedAt.TryGetValue(shard, out var at) && time.GetElapsedTime(at) < s_retryDelay))
            {
                return Task.CompletedTask;
            }

            _failedAt.Remove(shard);
            return _loads[shard] = TryLoadAsync(shard, _stop.Token);
        }
    }

    private async Task TryLoadAsync(VChannel shard, CancellationToken ct)
    {
        await Task.Yield();
        try
        {
            using var slot = await _slots.ReserveAsync(1, ct);
            await LoadAsync(shard, ct);
        }
        catch (Exception e)
        {
            owners.Evict(shard);
            if (!ct.IsCancellationRequested && e is not MiniMilvusException { Reason: ErrorReason.CollectionNotFound })
            {
                Log.KeysNotLoaded(logger, shard, e.Message);
                lock (_lock)
                {
                    _failedAt[shard] = time.GetTimestamp();
                }
            }
        }
        finally
        {
            lock (_lock)
            {
                _loads.Remove(shard);
            }
        }
    }

    private async Task LoadAsync(VChannel shard, CancellationToken ct)
    {
        if ((catalog.Current.FindCollection(shard.Collection) ?? (await catalog.RefreshAsync(ct)).FindCollection(shard.Collection))
            is not { } collection)
        {
            return;
        }

        var keys = owners.Track(shard, collection.Schema);
        var until = await signal(ct);
        var (completeAbove, hasSegments) = await StoredKeys.ReadAsync(objects, catalog, collection.Id, until, FillAsync, ct);
        owners.EndLoad(keys, completeAbove, isEvictable: hasSegments);

        async ValueTask<(Timestamp, bool)> FillAsync(StoredKeys stored)
        {
            if (stored.GrowingSegments.Any(segment => segment.Channel == shard))
            {
                await foreach (var message in stored.ReadUnflushedAsync(log, shard, ct))
                {
                    if (message.Body is InsertBody insert)
                    {
                        owners.Load(keys, insert.Partition, insert.Rows.PrimaryKeyColumn, keys.TenantsOf(insert));
                    }
                }
            }

            var segments = stored.Segments.Where(s => s.Channel == shard).OrderByDescending(s => (s.MaxTick, s.Id)).ToList();
            var room = owners.FreeKeys;
            var fitting = segments.TakeWhile(segment => (room -= segment.Rows) >= 0).ToList();
            owners.Reserve(keys, fitting.Sum(segment => segment.Rows));
            foreach (var segment in fitting)
            {
                var (segmentKeys, tenants) = await stored.ReadAsync(segment, ct);
                owners.Load(keys, segment.Partition, segmentKeys, tenants);
            }

            var newestLeft = segments.ElementAtOrDefault(fitting.Count);
            return (newestLeft is null ? Timestamp.Zero : Timestamp.Later(newestLeft.MaxTick, Timestamp.Eventually), fitting.Count > 0);
        }
    }
}
