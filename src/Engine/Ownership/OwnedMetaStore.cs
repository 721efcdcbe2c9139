using System.Collections.Immutable;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Engine.Ownership;

/// <summary>
/// Metadata in a shared store, as its owner writes it: nothing goes in any more once another owner has it. A coordinator that was paused
/// still thinks that it is the one, and would assign channels whose nodes its successor looks after.
/// </summary>
/// <param name="ownership">Holds as long as this process is the owner.</param>
internal sealed class OwnedMetaStore(IMetaStore meta, MetaCompare.ModRevision ownership) : IMetaStore
{
    public const string Full = "etcd is full";

    private volatile bool _isFull;

    /// <summary>A full etcd rejects every put until an operator disarms its alarm. All processes write through this store.</summary>
    public bool IsFull => _isFull;

    /// <summary>Notices the end of that alarm. The probe changes nothing, because its comparisons contradict each other.</summary>
    public async Task ProbeAsync(CancellationToken ct)
    {
        try
        {
            await meta.TransactAsync([ownership, MetaCompare.IsAbsent(ownership.Key)], [new MetaOperation.Put(ownership.Key, default)], ct);
            _isFull = false;
        }
        catch (MiniMilvusException e) when (e.Reason == ErrorReason.DiskFull)
        {
            _isFull = true;
        }
    }

    public async ValueTask<MetaTransactionResult> TransactAsync(
        ImmutableArray<MetaCompare> compares, ImmutableArray<MetaOperation> operations, CancellationToken ct)
    {
        MetaTransactionResult result;
        try
        {
            result = await meta.TransactAsync(compares.Add(ownership), operations, ct);
        }
        catch (MiniMilvusException e) when (e.Reason == ErrorReason.DiskFull)
        {
            _isFull = true;
            throw;
        }

        return result.Succeeded || (await meta.GetAsync(ownership.Key, ct))?.ModRevision == ownership.Expected
            ? result
            : throw MiniMilvusException.Unavailable("another coordinator now owns the metadata");
    }

    public ValueTask<MetaEntry?> GetAsync(string key, CancellationToken ct) => meta.GetAsync(key, ct);

    public ValueTask<MetaRange> RangeAsync(string prefix, CancellationToken ct) => meta.RangeAsync(prefix, ct);

    public IAsyncEnumerable<MetaWatchBatch> WatchAsync(string prefix, long fromRevision, CancellationToken ct) =>
        meta.WatchAsync(prefix, fromRevision, ct);

    public ValueTask<long> GrantLeaseAsync(TimeSpan timeToLive, CancellationToken ct) => meta.GrantLeaseAsync(timeToLive, ct);

    public ValueTask KeepAliveAsync(long lease, CancellationToken ct) => meta.KeepAliveAsync(lease, ct);

    public ValueTask RevokeLeaseAsync(long lease, CancellationToken ct) => meta.RevokeLeaseAsync(lease, ct);
}
