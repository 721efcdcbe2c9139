using MiniMilvus.Core;
using MiniMilvus.Core.Rows;

namespace MiniMilvus.Proxy.Writes;

/// <summary>
/// Queues the requests of one proxy that change the same row, so that they do not invalidate each other's reads. The locks only ensure
/// progress: the channel's owner detects conflicts (S13), so a request that has waited too long continues without its lock.
/// </summary>
internal sealed class RowLocks(ProxyOptions options, TimeProvider time)
{
    // For each row, the end of the last request in its queue.
    private readonly Dictionary<(CollectionId, PrimaryKey), Task> _last = [];

    /// <summary>Joins the queues of all keys in one step, which rules out deadlocks.</summary>
    public async ValueTask<IDisposable> AcquireAsync(CollectionId collection, Column keys, CancellationToken ct)
    {
        var held = new Held(this, collection, keys);
        HashSet<Task> earlier;
        lock (_last)
        {
            earlier = Earlier(collection, keys);
            foreach (var row in Rows(collection, keys))
            {
                _last[row] = held.Released;
            }
        }

        try
        {
            await WaitAsync(earlier, ct);
            return held;
        }
        catch (OperationCanceledException)
        {
            held.Dispose();
            throw;
        }
    }

    /// <summary>For a write that reads nothing: waits for the queued requests, which a stream of such writes would starve.</summary>
    public async ValueTask WaitAsync(CollectionId collection, Column keys, CancellationToken ct)
    {
        HashSet<Task> earlier;
        lock (_last)
        {
            earlier = _last.Count == 0 ? [] : Earlier(collection, keys);
        }

        await WaitAsync(earlier, ct);
    }

    private async ValueTask WaitAsync(HashSet<Task> earlier, CancellationToken ct)
    {
        if (earlier.Count > 0)
        {
            using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
            await Task.WhenAny(Task.WhenAll(earlier), Task.Delay(options.AppendTimeout, time, stop.Token));
            stop.Cancel();
            ct.ThrowIfCancellationRequested();
        }
    }

    private HashSet<Task> Earlier(CollectionId collection, Column keys) =>
        [.. Rows(collection, keys).Select(_last.GetValueOrDefault).OfType<Task>()];

    private static IEnumerable<(CollectionId, PrimaryKey)> Rows(CollectionId collection, Column keys) =>
        Enumerable.Range(0, keys.Count).Select(row => (collection, RowBatch.KeyOf(keys, row)));

    private sealed class Held(RowLocks locks, CollectionId collection, Column keys) : IDisposable
    {
        private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task Released => _released.Task;

        public void Dispose()
        {
            lock (locks._last)
            {
                foreach (var row in Rows(collection, keys).Where(row => locks._last.GetValueOrDefault(row) == Released))
                {
                    locks._last.Remove(row);
                }
            }

            _released.TrySetResult();
        }
    }
}
