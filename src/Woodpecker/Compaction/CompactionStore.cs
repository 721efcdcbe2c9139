using System.Buffers;
using System.Runtime.CompilerServices;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Woodpecker.Compaction;

/// <summary>
/// Wraps the object store to count the requests that compaction makes. They are also included in the log's overall request metrics.
/// </summary>
internal sealed class CompactionStore(IObjectStore inner, CompactionMetrics metrics) : IObjectStore
{
    public async ValueTask<ObjectInfo> PutAsync(string key, ReadOnlySequence<byte> content, PutCondition condition, CancellationToken ct)
    {
        metrics.RecordRequest("put", default(ObjectRequestTotals) with { Puts = 1 });
        var info = await inner.PutAsync(key, content, condition, ct);
        metrics.RecordBytes("put", default(ObjectRequestTotals) with { PutBytes = content.Length });
        return info;
    }

    public async ValueTask<ReadOnlyMemory<byte>> GetAsync(string key, CancellationToken ct) =>
        CountBytes(await CountRequest(inner.GetAsync(key, ct)));

    public async ValueTask<ReadOnlyMemory<byte>> GetRangeAsync(string key, long offset, long bytes, CancellationToken ct) =>
        CountBytes(await CountRequest(inner.GetRangeAsync(key, offset, bytes, ct)));

    public ValueTask<ObjectInfo?> HeadAsync(string key, CancellationToken ct)
    {
        metrics.RecordRequest("stat", default(ObjectRequestTotals) with { Heads = 1 });
        return inner.HeadAsync(key, ct);
    }

    public async IAsyncEnumerable<ObjectInfo> ListAsync(string prefix, [EnumeratorCancellation] CancellationToken ct)
    {
        const int KeysPerPage = 1000;
        metrics.RecordRequest("list", default(ObjectRequestTotals) with { Lists = 1 });
        var keyCount = 0L;
        await foreach (var info in inner.ListAsync(prefix, ct))
        {
            if (keyCount > 0 && keyCount % KeysPerPage == 0)
            {
                metrics.RecordRequest("list", default(ObjectRequestTotals) with { Lists = 1 });
            }

            keyCount++;
            yield return info;
        }
    }

    public ValueTask DeleteAsync(string key, CancellationToken ct)
    {
        metrics.RecordRequest("remove", default(ObjectRequestTotals) with { Deletes = 1 });
        return inner.DeleteAsync(key, ct);
    }

    private ValueTask<ReadOnlyMemory<byte>> CountRequest(ValueTask<ReadOnlyMemory<byte>> get)
    {
        metrics.RecordRequest("get", default(ObjectRequestTotals) with { Gets = 1 });
        return get;
    }

    private ReadOnlyMemory<byte> CountBytes(ReadOnlyMemory<byte> bytes)
    {
        metrics.RecordBytes("get", default(ObjectRequestTotals) with { GetBytes = bytes.Length });
        return bytes;
    }
}
