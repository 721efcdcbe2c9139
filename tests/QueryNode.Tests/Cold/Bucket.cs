using System.Buffers;
using System.Collections.Concurrent;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.QueryNode.Tests.Cold;

/// <summary>Records reads, and lets a test delay or fail them.</summary>
internal sealed class Bucket(IObjectStore inner) : IObjectStore
{
    public ConcurrentQueue<(string Key, int Bytes)> Reads { get; } = [];

    public Func<string, Task> BeforeRead { get; set; } = static _ => Task.CompletedTask;

    public ValueTask<ReadOnlyMemory<byte>> GetAsync(string key, CancellationToken ct) => GetRangeAsync(key, 0, int.MaxValue, ct);

    public async ValueTask<ReadOnlyMemory<byte>> GetRangeAsync(string key, long offset, long bytes, CancellationToken ct)
    {
        await BeforeRead(key).WaitAsync(ct);
        var read = await inner.GetRangeAsync(key, offset, bytes, ct);
        Reads.Enqueue((key, read.Length));
        return read;
    }

    public ValueTask<ObjectInfo> PutAsync(string key, ReadOnlySequence<byte> content, PutCondition condition, CancellationToken ct) =>
        inner.PutAsync(key, content, condition, ct);

    public ValueTask<ObjectInfo?> HeadAsync(string key, CancellationToken ct) => inner.HeadAsync(key, ct);

    public IAsyncEnumerable<ObjectInfo> ListAsync(string prefix, CancellationToken ct) => inner.ListAsync(prefix, ct);

    public ValueTask DeleteAsync(string key, CancellationToken ct) => inner.DeleteAsync(key, ct);
}
