using System.Runtime.ExceptionServices;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Storage.Cache;

// Request coalescing: concurrent misses share one fetch, which is canceled when its last caller leaves.
public sealed partial class CachingObjectStore
{
    private readonly Dictionary<CacheKey, Fetch> _fetches = [];

    /// <summary>Discards the objects with this key prefix from both tiers and restarts their fetches. Open views stay valid.</summary>
    public void Invalidate(string keyPrefix)
    {
        List<Fetch> stale;
        lock (_lock)
        {
            _memory.Invalidate(keyPrefix);
            _disk?.Invalidate(keyPrefix);
            stale = [.. _fetches.Values.Where(f => f.Key.HasPrefix(keyPrefix))];
            stale.ForEach(Abandon);
        }

        stale.ForEach(f => f.Cancellation.Cancel());
    }

    private async ValueTask<T> ShareAsync<T>(
        CacheKey key, Func<Fetch, CancellationToken, Task> read, Func<Fetch, T> result, CancellationToken ct)
    {
        while (true)
        {
            ct.ThrowIfCancellationRequested();
            var (fetch, isNew) = Join(key);
            try
            {
                if (isNew)
                {
                    _ = RunAsync(fetch, read);
                }

                await fetch.Done.Task.WaitAsync(ct);
                if (!fetch.IsStale)
                {
                    fetch.Failure?.Throw();
                    return result(fetch);
                }
            }
            finally
            {
                Release(fetch);
            }
        }
    }

    private (Fetch Fetch, bool IsNew) Join(CacheKey key)
    {
        lock (_lock)
        {
            if (_closing.IsCancellationRequested)
            {
                throw MiniMilvusException.Unavailable($"get of '{key.Object}': the cache is closed");
            }

            var isNew = !_fetches.TryGetValue(key, out var fetch);
            fetch ??= _fetches[key] = new Fetch(key) { Cancellation = new() };
            fetch.References++;
            return (fetch, isNew);
        }
    }

    private async Task RunAsync(Fetch fetch, Func<Fetch, CancellationToken, Task> read)
    {
        try
        {
            await read(fetch, fetch.Cancellation.Token);
        }
        catch (Exception e)
        {
            fetch.Failure = ExceptionDispatchInfo.Capture(e);
        }

        UnlessStale(fetch, () => _fetches.Remove(fetch.Key));
        Release(fetch);
        fetch.Done.SetResult();
    }

    private void Release(Fetch fetch)
    {
        bool isLast, isUnwanted;
        lock (_lock)
        {
            isLast = --fetch.References == 0;
            isUnwanted = fetch.References == 1 && _fetches.GetValueOrDefault(fetch.Key) == fetch;
            if (isUnwanted)
            {
                Abandon(fetch);
            }
        }

        if (isUnwanted)
        {
            fetch.Cancellation.Cancel();
        }
        else if (isLast && fetch.MappedFile is { } file)
        {
            _disk!.Unpin(file);
        }
    }

    private void Abandon(Fetch fetch)
    {
        fetch.IsStale = true;
        _fetches.Remove(fetch.Key);
    }

    /// <summary>Atomic with respect to <see cref="Invalidate"/>.</summary>
    private void UnlessStale(Fetch fetch, Action publish)
    {
        lock (_lock)
        {
            if (!fetch.IsStale)
            {
                publish();
            }
        }
    }
}
