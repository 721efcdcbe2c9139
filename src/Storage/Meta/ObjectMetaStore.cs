using System.Buffers;
using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Storage.Meta;

/// <summary>
/// Small, rarely changed metadata in one object that several processes share (docs/formats/meta-journal.md). A read checks the ETag, and a
/// transaction replaces the object if the ETag is unchanged. There are no leases and no history: a watch polls, and reports any change as
/// a compacted revision.
/// </summary>
internal sealed class ObjectMetaStore(IObjectStore objects, string objectKey, TimeSpan pollInterval, TimeProvider time) : IMetaStore
{
    private const long Generation = 0;

    // Puts are not retried: after a lost reply, the retry would report the applied transaction as failed (W14).
    private readonly RetryingObjectStore _reads = RetryingObjectStore.ForReaders(objects, time);
    private volatile Snapshot? _cached;

    public async ValueTask<MetaEntry?> GetAsync(string key, CancellationToken ct) => (await LoadAsync(ct)).State.Find(key);

    public async ValueTask<MetaRange> RangeAsync(string prefix, CancellationToken ct)
    {
        var (state, _) = await LoadAsync(ct);
        return new MetaRange(state.Range(prefix), state.Revision);
    }

    public async ValueTask<MetaTransactionResult> TransactAsync(
        ImmutableArray<MetaCompare> compares, ImmutableArray<MetaOperation> operations, CancellationToken ct)
    {
        MetaLimits.Check(compares, operations);
        var (state, etag) = await LoadAsync(ct);
        var holds = state.Holds(compares);
        if (!holds || !state.Changes(operations))
        {
            return new MetaTransactionResult(holds, state.Revision);
        }

        var next = new MetaState(state.Sequence, state.Revision, [], state.Entries);
        next.Apply(new MetaRecord.Write(state.Sequence + 1, state.Revision + 1, operations));
        var bytes = new ReadOnlySequence<byte>(MetaSnapshotFormat.Encode(Generation, next));
        try
        {
            await objects.PutAsync(objectKey, bytes, etag is null ? PutCondition.Absent : new PutCondition.IfMatch(etag), ct);
            return new MetaTransactionResult(true, next.Revision);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Conflict)
        {
            throw MiniMilvusException.Unavailable($"metadata object '{objectKey}' was changed concurrently", e);
        }
    }

    public async IAsyncEnumerable<MetaWatchBatch> WatchAsync(
        string prefix, long fromRevision, [EnumeratorCancellation] CancellationToken ct)
    {
        while ((await LoadAsync(ct)).State.Revision is var revision && revision < fromRevision)
        {
            yield return new MetaWatchBatch(revision, []);
            await Task.Delay(pollInterval, time, ct);
        }

        throw MiniMilvusException.Conflict(
            ErrorReason.Unspecified, $"metadata: revision {fromRevision} is compacted: list again, then watch");
    }

    public ValueTask<long> GrantLeaseAsync(TimeSpan timeToLive, CancellationToken ct) => throw NoLeases();

    public ValueTask KeepAliveAsync(long lease, CancellationToken ct) => throw NoLeases();

    public ValueTask RevokeLeaseAsync(long lease, CancellationToken ct) => throw NoLeases();

    private static MiniMilvusException NoLeases() =>
        MiniMilvusException.Invalid(ErrorReason.NotSupported, "metadata in an object store does not support leases");

    private async ValueTask<Snapshot> LoadAsync(CancellationToken ct)
    {
        if (await _reads.HeadAsync(objectKey, ct) is not { ETag: var etag })
        {
            return new Snapshot(new MetaState(), null);
        }

        if (_cached is { } cached && cached.ETag == etag)
        {
            return cached;
        }

        // The content may be newer than the ETag. That is safe: the content includes the revision, so an old ETag never matches again.
        var bytes = await _reads.GetAsync(objectKey, ct);
        return _cached = new Snapshot(MetaSnapshotFormat.Decode(Generation, bytes.Span, $"metadata object '{objectKey}'"), etag);
    }

    private sealed record Snapshot(MetaState State, string? ETag);
}
