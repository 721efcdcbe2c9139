using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using MiniMilvus.Simulation.Model;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Simulation.Network;

/// <summary>Replaces the etcd client. A watch is a series of long polls.</summary>
/// <param name="mark">Names the calling process.</param>
internal sealed class SimEtcd(StoreClient client, IMetaStore store, LeadershipChecker checker, string mark) : IMetaStore
{
    public ValueTask<MetaEntry?> GetAsync(string key, CancellationToken ct) => client.CallAsync(t => store.GetAsync(key, t), ct);

    public ValueTask<MetaRange> RangeAsync(string prefix, CancellationToken ct) => client.CallAsync(t => store.RangeAsync(prefix, t), ct);

    public ValueTask<MetaTransactionResult> TransactAsync(
        ImmutableArray<MetaCompare> compares, ImmutableArray<MetaOperation> operations, CancellationToken ct) =>
        client.CallAsync(t => checker.TransactAsync(mark, store, compares, operations, t), ct);

    public async IAsyncEnumerable<MetaWatchBatch> WatchAsync(
        string prefix, long fromRevision, [EnumeratorCancellation] CancellationToken ct)
    {
        for (var isFirst = true; ; isFirst = false)
        {
            var batch = await client.CallAsync(
                t => store.WatchAsync(prefix, fromRevision, t).FirstAsync(b => isFirst || b.Revision >= fromRevision, t),
                ct, isWatch: true);
            fromRevision = Math.Max(fromRevision, batch.Revision + 1);
            yield return batch;
        }
    }

    public ValueTask<long> GrantLeaseAsync(TimeSpan timeToLive, CancellationToken ct) =>
        client.CallAsync(t => store.GrantLeaseAsync(timeToLive, t), ct);

    public async ValueTask KeepAliveAsync(long lease, CancellationToken ct) =>
        await client.CallAsync(t => store.KeepAliveAsync(lease, t).WithResult(), ct);

    public async ValueTask RevokeLeaseAsync(long lease, CancellationToken ct) =>
        await client.CallAsync(t => store.RevokeLeaseAsync(lease, t).WithResult(), ct);
}
