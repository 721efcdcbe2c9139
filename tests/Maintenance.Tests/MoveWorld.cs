using System.Buffers;
using System.Collections.Immutable;
using MiniMilvus.Core.Errors;
using MiniMilvus.Maintenance.Moving;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Storage.Progress;

namespace MiniMilvus.Maintenance.Tests;

/// <summary>A deployment with three metadata stores in memory, and a mover that can be killed before or after any write.</summary>
internal sealed class MoveWorld : IMetadataStores
{
    private int _stepsLeft;
    private long _lastId = 100;

    public MemoryObjectStore Objects { get; } = new();

    public Dictionary<MetadataStoreKind, IMetaStore> Stores { get; } =
        Enum.GetValues<MetadataStoreKind>().ToDictionary(kind => kind, IMetaStore (_) => new MemoryMetaStore(TimeProvider.System));

    /// <summary>Returns false if the mover was killed.</summary>
    public async Task<bool> MoveAsync(MetadataStoreKind from, MetadataStoreKind to, int killAt = int.MaxValue)
    {
        _stepsLeft = killAt;
        try
        {
            await new MetadataMover(new KilledObjects(this, Objects), "the storage", this).MoveAsync(from, to, ++_lastId, default);
            return true;
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }

    /// <summary>The error with which a server rejects this metadata, or null.</summary>
    public async Task<string?> StartAsync(IMetaStore meta)
    {
        try
        {
            await RequireCurrentAsync(default, meta, default);
            return null;
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Invalid)
        {
            return e.Message;
        }
    }

    public string NameOf(MetadataStoreKind kind) => $"the {kind}";

    public Task<IMetaStore> OwnAsync(MetadataStoreKind kind, CancellationToken ct) =>
        Task.FromResult<IMetaStore>(new KilledMeta(this, Stores[kind]));

    public async Task RequireCurrentAsync(MetadataStoreKind kind, IMetaStore meta, CancellationToken ct) =>
        await DeploymentMark.RequireAsync(meta, Objects, "the storage", "ours", _ => new(false), ct);

    public Task TakeOverAsync(MetadataStoreKind kind, IMetaStore meta, CancellationToken ct) => Task.CompletedTask;

    private async ValueTask<T> WriteAsync<T>(Func<ValueTask<T>> write)
    {
        var result = _stepsLeft-- > 0 ? await write() : throw new OperationCanceledException();
        return _stepsLeft-- > 0 ? result : throw new OperationCanceledException();
    }

    private sealed class KilledMeta(MoveWorld world, IMetaStore inner) : ReadOnlyMetaStore, IMetaStore
    {
        public override ValueTask<MetaEntry?> GetAsync(string key, CancellationToken ct) => inner.GetAsync(key, ct);

        public override ValueTask<MetaRange> RangeAsync(string prefix, CancellationToken ct) => inner.RangeAsync(prefix, ct);

        ValueTask<MetaTransactionResult> IMetaStore.TransactAsync(
            ImmutableArray<MetaCompare> compares, ImmutableArray<MetaOperation> operations, CancellationToken ct) =>
            world.WriteAsync(() => inner.TransactAsync(compares, operations, ct));
    }

    private sealed class KilledObjects(MoveWorld world, IObjectStore inner) : IObjectStore
    {
        public ValueTask<ObjectInfo> PutAsync(string key, ReadOnlySequence<byte> content, PutCondition condition, CancellationToken ct) =>
            world.WriteAsync(() => inner.PutAsync(key, content, condition, ct));

        public ValueTask<ReadOnlyMemory<byte>> GetAsync(string key, CancellationToken ct) => inner.GetAsync(key, ct);

        public ValueTask<ReadOnlyMemory<byte>> GetRangeAsync(string key, long offset, long bytes, CancellationToken ct) =>
            inner.GetRangeAsync(key, offset, bytes, ct);

        public ValueTask<ObjectInfo?> HeadAsync(string key, CancellationToken ct) => inner.HeadAsync(key, ct);

        public IAsyncEnumerable<ObjectInfo> ListAsync(string prefix, CancellationToken ct) => inner.ListAsync(prefix, ct);

        public ValueTask DeleteAsync(string key, CancellationToken ct) => inner.DeleteAsync(key, ct);
    }
}
