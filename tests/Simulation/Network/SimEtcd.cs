using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using MiniMilvus.Core.Errors;
using MiniMilvus.Simulation.Scheduling;
using MiniMilvus.Simulation.World;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Simulation.Network;

/// <summary>Replaces the etcd client. A watch is a series of long polls.</summary>
/// <param name="mark">Names the calling process.</param>
internal sealed class SimEtcd(StoreClient client, SimWorld world, string mark) : IMetaStore
{
    private readonly MemoryMetaStore _store = world.Meta;

    public ValueTask<MetaEntry?> GetAsync(string key, CancellationToken ct) => CallAsync("read", t => _store.GetAsync(key, t), ct);

    public ValueTask<MetaRange> RangeAsync(string prefix, CancellationToken ct) => CallAsync("read", t => _store.RangeAsync(prefix, t), ct);

    public ValueTask<MetaTransactionResult> TransactAsync(
        ImmutableArray<MetaCompare> compares, ImmutableArray<MetaOperation> operations, CancellationToken ct) =>
        CallAsync("put", t => world.Leadership.TransactAsync(mark, _store, compares, operations, t), ct);

    public async IAsyncEnumerable<MetaWatchBatch> WatchAsync(
        string prefix, long fromRevision, [EnumeratorCancellation] CancellationToken ct)
    {
        for (var isFirst = true; ; isFirst = false)
        {
            var batch = await client.CallAsync(
                t => _store.WatchAsync(prefix, fromRevision, t).FirstAsync(b => isFirst || b.Revision >= fromRevision, t),
                ct, isWatch: true);
            fromRevision = Math.Max(fromRevision, batch.Revision + 1);
            yield return batch;
        }
    }

    public ValueTask<long> GrantLeaseAsync(TimeSpan timeToLive, CancellationToken ct) =>
        client.CallAsync(t => _store.GrantLeaseAsync(timeToLive, t), ct);

    public async ValueTask KeepAliveAsync(long lease, CancellationToken ct) =>
        await client.CallAsync(t => _store.KeepAliveAsync(lease, t).WithResult(), ct);

    public async ValueTask RevokeLeaseAsync(long lease, CancellationToken ct) =>
        await client.CallAsync(t => _store.RevokeLeaseAsync(lease, t).WithResult(), ct);

    /// <summary>A command's requests suffer the same faults as those to the bucket. Servers lose etcd only through the network.</summary>
    private ValueTask<T> CallAsync<T>(string verb, Func<CancellationToken, ValueTask<T>> call, CancellationToken ct)
    {
        return client.CallAsync(world.IsCommand(client.Caller) ? ServeAsync : call, ct);

        async ValueTask<T> ServeAsync(CancellationToken aborted)
        {
            var step = new DiskStep(0, verb == "put" ? DiskStepKind.Write : DiskStepKind.Read, SimWorld.Etcd, 0, 0);
            var fault = world.Step(step, $"etcd {verb}", client.Caller);
            await Task.Delay((fault as DiskFault.Slow)?.Delay ?? TimeSpan.Zero, SimProcess.Running.Time, CancellationToken.None);
            var result = fault is DiskFault.FailBefore or DiskFault.Cut
                ? throw MiniMilvusException.Unavailable($"injected: the {verb} of etcd failed")
                : await call(CancellationToken.None);
            return fault is DiskFault.FailAfter ? throw MiniMilvusException.Unavailable("injected: the reply of etcd was lost") : result;
        }
    }
}
