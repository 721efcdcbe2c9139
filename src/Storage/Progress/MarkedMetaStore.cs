using System.Buffers;
using System.Collections.Immutable;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Storage.Waiting;

namespace MiniMilvus.Storage.Progress;

/// <summary>
/// The metadata as its owner writes it: every change that the stored data depends on is followed by a <see cref="ProgressMark"/> (D2).
/// Concurrent changes share a mark. Only DDL waits for it, and not indefinitely, because a drop must work on a full disk (Q8).
/// </summary>
internal sealed class MarkedMetaStore : IMetaStore, IAsyncDisposable
{
    /// <summary>Counters of earlier starts are kept, so that restored files are not mistaken for another server's.</summary>
    private const int CountersKept = 16;

    private static readonly TimeSpan s_waitMax = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan s_retryPause = TimeSpan.FromSeconds(1);
    private static readonly string[] s_ddlKeys = ["catalog/", CatalogKeys.Access, CatalogKeys.SnapshotPrefix];
    private static readonly string[] s_markedKeys =
        [.. s_ddlKeys, CatalogKeys.SegmentPrefix, CatalogKeys.DeletePrefix, CatalogKeys.Ids, "woodpecker/logs/"];

    private static readonly string[] s_checkedKeys = [.. s_markedKeys, CatalogKeys.CheckpointPrefix, CatalogKeys.LogCheckpointPrefix];

    private readonly IMetaStore _meta;
    private readonly IObjectStore _objects;
    private readonly BucketLease? _lease;
    private readonly TimeProvider _time;
    private readonly Action<Exception> _failed;
    private readonly BackgroundTask _loop;
    private readonly AsyncSignal _requested = new();
    private readonly Lock _lock = new();
    private List<ProgressMark> _stored = [];
    private TaskCompletionSource? _request;
    private Task _lastRequest = Task.CompletedTask;
    private volatile ProgressMark _counter = null!;
    private volatile Exception? _failure;

    private MarkedMetaStore(IMetaStore meta, IObjectStore objects, BucketLease? lease, TimeProvider time, Action<Exception> failed) =>
        (_meta, _objects, _lease, _time, _failed, _loop) = (meta, objects, lease, time, failed, new BackgroundTask(RunAsync));

    /// <summary>Whether the store is a separate service, which would accept writes after it was restored.</summary>
    public bool IsExternal { get; set; }

    /// <summary>Throws Invalid if the metadata is older than the data, or if a server with a copy of it is running.</summary>
    /// <param name="owner">Random letters and digits.</param>
    /// <param name="lease">Acquired here. Null if a folder lock or etcd already excludes a second server.</param>
    /// <param name="failed">Called if the metadata goes back in time while it is in use.</param>
    public static async Task<MarkedMetaStore> OpenAsync(
        IMetaStore meta, IObjectStore objects, string owner, BucketLease? lease, TimeProvider time, Action<Exception> failed,
        CancellationToken ct)
    {
        var store = new MarkedMetaStore(meta, objects, lease, time, failed);
        var counters = ProgressMark.In(await meta.RangeAsync(ProgressMark.Prefix, ct));
        await (lease?.ClaimAsync(owner, counters, ct) ?? Task.CompletedTask);
        store._stored = await ProgressMark.ListAsync(objects, counters, ct);
        await store.CreateCounterAsync(owner, ct);
        await (lease?.AcquireAsync(store._counter, ct) ?? Task.CompletedTask);
        store._loop.Start();
        return store;
    }

    public async ValueTask<MetaTransactionResult> TransactAsync(
        ImmutableArray<MetaCompare> compares, ImmutableArray<MetaOperation> operations, CancellationToken ct)
    {
        var isMarked = Changes(operations, s_markedKeys) && !operations.All(RegistersSegment);
        if (IsExternal && Changes(operations, s_checkedKeys))
        {
            // In restored metadata, a new checkpoint would pass the rows of segments whose records are lost.
            await RangeAsync(ProgressMark.Prefix, ct);
        }

        return await (isMarked ? TransactAndMarkAsync(compares, operations, ct) : _meta.TransactAsync(compares, operations, ct));
    }

    public ValueTask<MetaEntry?> GetAsync(string key, CancellationToken ct) => _meta.GetAsync(key, ct);

    /// <summary>Detects an etcd that was restored under a running coordinator, before a catalog view is rebuilt from it.</summary>
    public async ValueTask<MetaRange> RangeAsync(string prefix, CancellationToken ct)
    {
        var reached = _counter;
        var range = await _meta.RangeAsync(prefix, ct);
        if (ProgressMark.Prefix.StartsWith(prefix, StringComparison.Ordinal)
            && ProgressMark.FindUnreached([reached], ProgressMark.In(range)) is { } evidence)
        {
            throw Fail(OutdatedMetadata.Error(OutdatedMetadata.Describe(evidence)));
        }

        return range;
    }

    public IAsyncEnumerable<MetaWatchBatch> WatchAsync(string prefix, long fromRevision, CancellationToken ct) =>
        _meta.WatchAsync(prefix, fromRevision, ct);

    public ValueTask<long> GrantLeaseAsync(TimeSpan timeToLive, CancellationToken ct) => _meta.GrantLeaseAsync(timeToLive, ct);

    public ValueTask KeepAliveAsync(long lease, CancellationToken ct) => _meta.KeepAliveAsync(lease, ct);

    public ValueTask RevokeLeaseAsync(long lease, CancellationToken ct) => _meta.RevokeLeaseAsync(lease, ct);

    public async ValueTask DisposeAsync()
    {
        await _lastRequest.WithinAsync(s_waitMax, _time, CancellationToken.None);
        await _loop.DisposeAsync();
    }

    private static bool Changes(ImmutableArray<MetaOperation> operations, string[] prefixes) =>
        operations.Any(operation => prefixes.Any(prefix => operation.Key.StartsWith(prefix, StringComparison.Ordinal)));

    /// <summary>No data depends on the record of a growing segment: consumers treat an unknown segment as growing.</summary>
    private static bool RegistersSegment(MetaOperation operation) =>
        operation is MetaOperation.Put put && put.Key.StartsWith(CatalogKeys.SegmentPrefix, StringComparison.Ordinal)
        && put.Value.Span.IndexOf("\"State\":\"Growing\""u8) >= 0;

    private static MetaOperation.Put Put(ProgressMark counter) => new(counter.MetaKey, CatalogCodec.Encode(counter.Count));

    private async Task CreateCounterAsync(string owner, CancellationToken ct)
    {
        var counters = ProgressMark.In(await _meta.RangeAsync(ProgressMark.Prefix, ct));
        if (ProgressMark.FindUnreached(_stored, counters) is { } evidence)
        {
            throw OutdatedMetadata.Error(OutdatedMetadata.Describe(evidence));
        }

        _counter = new ProgressMark(counters is [.., var last] ? last.Start + 1 : 1, owner, Count: 0);
        var obsolete = counters.SkipLast(CountersKept - 1).Where(counter => !_stored.Exists(mark => mark.IsReachedBy(counter)));
        await _meta.TransactAsync([], [Put(_counter), .. obsolete.Select(counter => new MetaOperation.Delete(counter.MetaKey))], ct);
        _stored.Add(_counter);
    }

    private async ValueTask<MetaTransactionResult> TransactAndMarkAsync(
        ImmutableArray<MetaCompare> compares, ImmutableArray<MetaOperation> operations, CancellationToken ct)
    {
        await RequireCurrentAsync(ct);
        MetaTransactionResult? result = null;
        Task marked;
        try
        {
            result = await _meta.TransactAsync(compares, operations, ct);
        }
        finally
        {
            // A transaction that threw may have been applied (W14).
            marked = result is { Succeeded: false } ? Task.CompletedTask : RequestMark();
        }

        if (Changes(operations, s_ddlKeys))
        {
            await marked.WithinAsync(s_waitMax, _time, ct);
            await RequireCurrentAsync(ct);
        }

        return result;
    }

    private async ValueTask RequireCurrentAsync(CancellationToken ct)
    {
        if (_failure is { } failure)
        {
            throw MiniMilvusException.Unavailable(failure.Message, failure);
        }

        if (_lease is not null && !await _lease.ConfirmAsync(ct))
        {
            throw MiniMilvusException.Unavailable("metadata: the lease on the bucket was not renewed in time; check that it is reachable");
        }
    }

    /// <summary>The task completes when an attempt that began after this call has succeeded or failed.</summary>
    private Task RequestMark()
    {
        lock (_lock)
        {
            _request ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _requested.Pulse();
            return _lastRequest = _request.Task;
        }
    }

    private async Task RunAsync(CancellationToken ct)
    {
        var (isCounted, isStored) = (true, true);
        while (!ct.IsCancellationRequested)
        {
            Task requested;
            TaskCompletionSource? request;
            lock (_lock)
            {
                (requested, request, _request) = (_requested.Next, _request, null);
            }

            try
            {
                if (request is not null || !isCounted)
                {
                    (isCounted, isStored) = (false, false);
                    await RaiseCounterAsync(ct);
                    isCounted = true;
                }

                if (!isStored)
                {
                    await _objects.PutAsync(_counter.ObjectKey, ReadOnlySequence<byte>.Empty, PutCondition.Always, ct);
                    isStored = true;
                    request?.SetResult();
                    await DeleteOlderMarksAsync(ct);
                }
            }
            catch (Exception e) when (e is MiniMilvusException or OperationCanceledException)
            {
                // Retried after a pause. The roles use the same stores and report their failures.
            }

            request?.TrySetResult();
            await requested.WithinAsync(isStored ? Timeout.InfiniteTimeSpan : s_retryPause, _time, ct);
        }
    }

    private async Task RaiseCounterAsync(CancellationToken ct)
    {
        // Compare-and-set, so that a delayed transaction cannot lower the counter.
        var entry = (await RangeAsync(ProgressMark.Prefix, ct)).Entries.Single(e => e.Key == _counter.MetaKey);
        var raised = _counter with { Count = CatalogCodec.Number(entry) + 1 };
        var result = await _meta.TransactAsync([new MetaCompare.ModRevision(entry.Key, entry.ModRevision)], [Put(raised)], ct);
        _counter = result.Succeeded ? raised : throw MiniMilvusException.Unavailable($"metadata {entry.Key} was changed concurrently");
        _stored.Add(raised);
    }

    private async Task DeleteOlderMarksAsync(CancellationToken ct)
    {
        // A few at a time, so that the marks of a long outage do not delay the next one.
        foreach (var mark in _stored.SkipLast(1).Take(4).ToList())
        {
            await _objects.DeleteAsync(mark.ObjectKey, ct);
            _stored.Remove(mark);
        }
    }

    private Exception Fail(Exception reason)
    {
        _failed(_failure = reason);
        return reason;
    }
}
