using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Tests;

/// <summary>A metadata store whose news can be made late: they arrive once somebody asks how new the metadata is.</summary>
public sealed class LateMetaStore(IMetaStore inner) : IMetaStore
{
    private volatile TaskCompletionSource? _asked;
    private int _reads;

    public int Reads => Volatile.Read(ref _reads);

    public Func<Task> BeforeTransaction { get; init; } = () => Task.CompletedTask;

    /// <summary>From now on.</summary>
    public void Delay() => _asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

    public async IAsyncEnumerable<MetaWatchBatch> WatchAsync(
        string prefix, long fromRevision, [EnumeratorCancellation] CancellationToken ct)
    {
        await foreach (var batch in inner.WatchAsync(prefix, fromRevision, ct))
        {
            if (_asked is { } asked)
            {
                await asked.Task.WaitAsync(ct);
            }

            yield return batch;
        }
    }

    public ValueTask<MetaRange> RangeAsync(string prefix, CancellationToken ct)
    {
        Interlocked.Increment(ref _reads);
        if (prefix == CatalogKeys.Tso)
        {
            _asked?.TrySetResult();
        }

        return inner.RangeAsync(prefix, ct);
    }

    public ValueTask<MetaEntry?> GetAsync(string key, CancellationToken ct) => inner.GetAsync(key, ct);

    public async ValueTask<MetaTransactionResult> TransactAsync(
        ImmutableArray<MetaCompare> compares, ImmutableArray<MetaOperation> operations, CancellationToken ct)
    {
        await BeforeTransaction();
        return await inner.TransactAsync(compares, operations, ct);
    }

    public ValueTask<long> GrantLeaseAsync(TimeSpan timeToLive, CancellationToken ct) => inner.GrantLeaseAsync(timeToLive, ct);

    public ValueTask KeepAliveAsync(long lease, CancellationToken ct) => inner.KeepAliveAsync(lease, ct);

    public ValueTask RevokeLeaseAsync(long lease, CancellationToken ct) => inner.RevokeLeaseAsync(lease, ct);
}
