using System.Buffers;
using System.Runtime.CompilerServices;
using Grpc.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Simulation.Coordinators;
using MiniMilvus.Simulation.Scheduling;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.ClusterSimulation.Network;

/// <summary>Calls a store with the default timeouts of the S3 and etcd clients. A request that times out may still be executed.</summary>
internal sealed class StoreClient(SimNetwork network, SimProcess caller, string store) : IDisposable
{
    private static readonly TimeSpan s_requestTimeout = TimeSpan.FromSeconds(10);
    private readonly SimChannel _channel = new(network, caller, store, new(TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(15)));

    /// <param name="isWatch">A watch has no timeout, and fails only with its connection.</param>
    public async ValueTask<T> CallAsync<T>(Func<CancellationToken, ValueTask<T>> call, CancellationToken ct, bool isWatch = false)
    {
        using var stream = new SimStream(_channel.ConnectAsync(), async (s, _) => s.Respond(new StrongBox<T>(await call(s.Aborted))), ct);
        using var timeout = caller.Time.CreateTimer(
            _ => stream.Dispose(), null, isWatch ? Timeout.InfiniteTimeSpan : s_requestTimeout, Timeout.InfiniteTimeSpan);
        try
        {
            return ((StrongBox<T>)(await stream.Responses.TakeAsync())!).Value!;
        }
        catch (RpcException e)
        {
            ct.ThrowIfCancellationRequested();
            throw MiniMilvusException.Unavailable($"{store}: {e.Status.DebugException?.Message ?? "no answer"}");
        }
    }

    public void Dispose() => _channel.Dispose();
}

internal sealed class SimEtcd(StoreClient client, IMetaStore store) : RemoteMeta
{
    protected override ValueTask<T> SendAsync<T>(Func<IMetaStore, CancellationToken, ValueTask<T>> call, CancellationToken ct) =>
        client.CallAsync(token => call(store, token), ct, isWatch: typeof(T) == typeof(MetaWatchBatch));
}

internal sealed class SimBucket(StoreClient client, IObjectStore store, Random random) : IObjectStore
{
    public ValueTask<ObjectInfo> PutAsync(string key, ReadOnlySequence<byte> content, PutCondition condition, CancellationToken ct)
    {
        var sent = new ReadOnlySequence<byte>(content.ToArray());
        return CallAsync(() => store.PutAsync(key, sent, condition, default), ct);
    }

    public ValueTask<ReadOnlyMemory<byte>> GetAsync(string key, CancellationToken ct) => CallAsync(() => store.GetAsync(key, default), ct);

    public ValueTask<ReadOnlyMemory<byte>> GetRangeAsync(string key, long offset, long bytes, CancellationToken ct) =>
        CallAsync(() => store.GetRangeAsync(key, offset, bytes, default), ct);

    public ValueTask<ObjectInfo?> HeadAsync(string key, CancellationToken ct) => CallAsync(() => store.HeadAsync(key, default), ct);

    public async IAsyncEnumerable<ObjectInfo> ListAsync(string prefix, [EnumeratorCancellation] CancellationToken ct)
    {
        foreach (var info in await CallAsync(() => store.ListAsync(prefix, default).ToListAsync(CancellationToken.None), ct))
        {
            yield return info;
        }
    }

    public async ValueTask DeleteAsync(string key, CancellationToken ct) =>
        await CallAsync(() => store.DeleteAsync(key, default).WithResult(), ct);

    private ValueTask<T> CallAsync<T>(Func<ValueTask<T>> call, CancellationToken ct) => client.CallAsync(
        async _ =>
        {
            await Task.Delay(TimeSpan.FromMilliseconds(random.Next(2, 20)), SimProcess.Running.Time, CancellationToken.None);
            return await call();
        },
        ct);
}
