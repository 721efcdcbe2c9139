using System.Buffers;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Simulation.World;

/// <summary>Makes the query and data nodes' requests for some files fail every time.</summary>
internal sealed class FailingFiles : SimSeams
{
    public const string Read = "read", Put = "put", Delete = "delete";

    /// <summary>Receives the verb and the key.</summary>
    public Func<string, string, ErrorKind?> ErrorOf { get; set; } = (_, _) => null;

    public override IObjectStore QueryNodeObjects(IObjectStore objects) => new Store(objects, this);

    public override IObjectStore DataNodeObjects(IObjectStore objects) => new Store(objects, this);

    private sealed class Store(IObjectStore inner, FailingFiles faults) : IObjectStore
    {
        public bool MapsViews => inner.MapsViews;

        public async ValueTask<ObjectInfo> PutAsync(string key, ReadOnlySequence<byte> content, PutCondition when, CancellationToken ct) =>
            await For(Put, key).PutAsync(key, content, when, ct);

        public async ValueTask<ReadOnlyMemory<byte>> GetAsync(string key, CancellationToken ct) => await For(Read, key).GetAsync(key, ct);

        public async ValueTask<FileView> ViewAsync(string key, CancellationToken ct) => await For(Read, key).ViewAsync(key, ct);

        public async ValueTask<ReadOnlyMemory<byte>> GetRangeAsync(string key, long offset, long bytes, CancellationToken ct) =>
            await For(Read, key).GetRangeAsync(key, offset, bytes, ct);

        public ValueTask<ObjectInfo?> HeadAsync(string key, CancellationToken ct) => inner.HeadAsync(key, ct);

        public IAsyncEnumerable<ObjectInfo> ListAsync(string prefix, CancellationToken ct) => inner.ListAsync(prefix, ct);

        public async ValueTask DeleteAsync(string key, CancellationToken ct) => await For(Delete, key).DeleteAsync(key, ct);

        private IObjectStore For(string verb, string key) => faults.ErrorOf(verb, key) is { } kind
            ? throw new MiniMilvusException(kind, default, $"injected: {verb} of '{key}' is {kind}")
            : inner;
    }
}
