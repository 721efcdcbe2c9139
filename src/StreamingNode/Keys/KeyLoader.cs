using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Segments.Keys;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.StreamingNode.Keys;

// After a restart or a takeover, and in a fork, a shard's table is loaded on first use:
//
//   segments              log above the checkpoint     new appends
//   their key columns     its inserts                  recorded by the sequencer
//
// A check of keys waits for the load. An insert that only wants its delete trimmed does not.

/// <summary>Fills the tables of <see cref="KeyOwners"/> from the segments and the log, and keeps them within their memory.</summary>
/// <param name="signal">Returns a published tick above all earlier appends.</param>
/// <param name="scratch">Opens a local folder of this process, or returns null if there is none.</param>
internal sealed class KeyLoader(
    KeyOwners owners, Func<CancellationToken, ValueTask<Timestamp>> signal, IObjectStore objects, ILogReader log, CatalogView catalog,
    Func<IDisk?> scratch, TimeProvider time, ILogger logger) : IAsyncDisposable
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
    private Task _spilling = Task.CompletedTask;

    /// <summary>Starts a load once the inserts of a shard have had enough keys.</summary>
    public void Observe(VChannel shard, ImmutableArray<MessageBody> bodies)
    {
        _ = MakeRoomAsync();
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

        _ = LoadOnceAsync(shard, implied.Keys.Field);
    }

    public async ValueTask<KeyCheck> CheckAsync(VChannel shard, KeyClaim claim, CancellationToken ct)
    {
        await LoadOnceAsync(shard, claim.Keys.Field).WaitAsync(ct);
        return owners.Check(shard, claim);
    }

    public async ValueTask DisposeAsync()
    {
        _stop.Cancel();
        Task[] loads;
        lock (_lock)
        {
            loads = [.. _loads.Values, _spilling];
        }

        await Task.WhenAll(loads);
    }

    /// <summary>Never fails. Without a table, every check answers that the rows must be read.</summary>
    /// <param name="field">The primary key, or the field of documents. A table that lacks it is loaded again.</param>
    private Task LoadOnceAsync(VChannel shard, FieldId field)
    {
        lock (_lock)
        {
            if (_loads.TryGetValue(shard, out var running))
            {
                return running;
            }

            if (owners.IsTracked(shard, field) || (_failedAt.TryGetValue(shard, out var at) && time.GetElapsedTime(at) < s_retryDelay))
            {
                return Task.CompletedTask;
            }

            _failedAt.Remove(shard);
            return _loads[shard] = TryLoadAsync(shard, field);
        }
    }

    /// <summary>Never fails. A table that cannot move to a file is evicted.</summary>
    private Task MakeRoomAsync()
    {
        lock (_lock)
        {
            if (_spilling.IsCompleted && !_stop.IsCancellationRequested && owners.FindOversized() is { } keys)
            {
                _spilling = EvictOnFailureAsync(keys.Shard, token => owners.SpillAsync(keys, scratch() ?? throw NoScratch(), token));
            }

            return _spilling;
        }

        static IOException NoScratch() => new("they do not fit in memory, and there is no local folder for them; set Cache:Folder");
    }

    private async Task TryLoadAsync(VChannel shard, FieldId field)
    {
        await EvictOnFailureAsync(shard, token => LoadAsync(shard, field, token));
        lock (_lock)
        {
            _loads.Remove(shard);
        }
    }

    private async Task EvictOnFailureAsync(VChannel shard, Func<CancellationToken, Task> work)
    {
        var ct = _stop.Token;
        await Task.Yield();
        try
        {
            await work(ct);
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
    }

    private async Task LoadAsync(VChannel shard, FieldId field, CancellationToken ct)
    {
        using var slot = await _slots.ReserveAsync(1, ct);
        if ((await catalog.RefreshAsync(ct)).FindCollection(shard.Collection) is not { } collection)
        {
            return;
        }

        var keys = owners.Track(shard, collection.Schema, field == collection.Schema.PrimaryKey.Id ? null : field);
        var until = await signal(ct);
        if (await StoredKeys.ReadAsync(objects, catalog, collection.Id, until, FillAsync, ct))
        {
            owners.EndLoad(keys);
        }

        async ValueTask<bool> FillAsync(StoredKeys stored)
        {
            if (stored.GrowingSegments.Any(segment => segment.Channel == shard))
            {
                await foreach (var message in stored.ReadUnflushedAsync(log, shard, ct))
                {
                    if (message.Body is InsertBody insert)
                    {
                        owners.Load(keys, insert.Partition, insert.Rows);
                    }
                }
            }

            var segments = stored.Segments.Where(segment => segment.Channel == shard).ToList();
            owners.Reserve(keys, Math.Min(owners.FreeKeys, segments.Sum(segment => segment.Rows)));
            foreach (var segment in segments.TakeWhile(_ => owners.IsTracked(shard)))
            {
                owners.Load(keys, segment.Partition, await stored.ReadAsync(segment, [field], ct));
                await MakeRoomAsync();
            }

            return owners.IsTracked(shard);
        }
    }
}
