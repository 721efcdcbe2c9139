using System.Buffers;
using System.Runtime.CompilerServices;
using MiniMilvus.Core.Errors;
using MiniMilvus.Simulation.Faults;
using MiniMilvus.Simulation.Scheduling;
using MiniMilvus.Simulation.World;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Simulation.Network;

/// <summary>Replaces the S3 client. Requests suffer the faults of a disk, except that one may take effect after its caller died.</summary>
internal sealed class SimBucket(StoreClient client, SimWorld world) : IObjectStore
{
    private readonly RestartShortcuts _shortcuts = new();

    public ValueTask<ObjectInfo> PutAsync(string key, ReadOnlySequence<byte> content, PutCondition condition, CancellationToken ct)
    {
        var sent = new ReadOnlySequence<byte>(content.ToArray());
        _shortcuts.Put(key, sent);
        return CallAsync(DiskStepKind.Write, key, store => store.PutAsync(key, sent, condition, default), ct);
    }

    public ValueTask<ReadOnlyMemory<byte>> GetAsync(string key, CancellationToken ct) =>
        CallAsync(DiskStepKind.Read, _shortcuts.Get(key), store => store.GetAsync(key, default), ct);

    public ValueTask<ReadOnlyMemory<byte>> GetRangeAsync(string key, long offset, long bytes, CancellationToken ct) =>
        CallAsync(DiskStepKind.Read, _shortcuts.Get(key), store => store.GetRangeAsync(key, offset, bytes, default), ct);

    public ValueTask<ObjectInfo?> HeadAsync(string key, CancellationToken ct) =>
        CallAsync(DiskStepKind.Read, key, store => store.HeadAsync(key, default), ct);

    public async IAsyncEnumerable<ObjectInfo> ListAsync(string prefix, [EnumeratorCancellation] CancellationToken ct)
    {
        _shortcuts.List(prefix);
        foreach (var info in await CallAsync(DiskStepKind.List, prefix, store => store.ListAsync(prefix, default).ToListAsync(default), ct))
        {
            yield return info;
        }
    }

    public async ValueTask DeleteAsync(string key, CancellationToken ct) =>
        await CallAsync(DiskStepKind.DeleteFile, key, store => store.DeleteAsync(key, default).WithResult(), ct);

    private ValueTask<T> CallAsync<T>(DiskStepKind kind, string key, Func<IObjectStore, ValueTask<T>> call, CancellationToken ct) =>
        client.CallAsync(_ => ServeAsync(new DiskStep(0, kind, key, 0, 0), call), ct);

    private async ValueTask<T> ServeAsync<T>(DiskStep step, Func<IObjectStore, ValueTask<T>> call)
    {
        var fault = world.Step(step, StationMap.OfBucket(step), client.Caller);
        await Task.Delay((fault as DiskFault.Slow)?.Delay ?? TimeSpan.FromMilliseconds(world.Random.Next(2, 20)), SimProcess.Running.Time);
        var result = fault is DiskFault.FailBefore or DiskFault.Cut
            ? throw MiniMilvusException.Unavailable($"injected: {step.Kind} of '{step.Path}' failed")
            : await call(world.Objects);
        return fault is DiskFault.FailAfter
            ? throw MiniMilvusException.Unavailable($"injected: the reply to {step.Kind} of '{step.Path}' was lost")
            : result;
    }
}
