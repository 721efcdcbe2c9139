using MiniMilvus.Core;
using MiniMilvus.Storage.Waiting;

namespace MiniMilvus.Storage.Catalog;

/// <summary>
/// Who waits for changes of one collection. Each collection has somebody who does, and many change all the time: to wake all for each would
/// cost their number squared.
/// </summary>
/// <param name="current">The revision that is shown now.</param>
internal sealed class CollectionChanges(Func<long> current)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<CollectionId, LevelWaiters> _waiting = [];
    private Exception? _failure;

    /// <summary>Returns when the collection has changed in a revision at or above <paramref name="revision"/>.</summary>
    public ValueTask WaitAsync(CollectionId collection, long revision, CancellationToken ct)
    {
        LevelWaiters? waiters;
        lock (_lock)
        {
            if (!_waiting.TryGetValue(collection, out waiters))
            {
                // Nobody knows when it changed last: it may have been just now.
                _waiting[collection] = waiters = new LevelWaiters(current());
                if (_failure is not null)
                {
                    waiters.Fail(_failure);
                }
            }
        }

        return waiters.WaitAsync(revision, ct);
    }

    /// <summary>Call it when the changes are shown.</summary>
    public void Raise(IEnumerable<CollectionId> changed, CatalogSnapshot shown)
    {
        foreach (var collection in changed)
        {
            Find(collection, isGone: shown.FindCollection(collection) is null)?.RaiseTo(shown.Revision);
        }
    }

    /// <summary>Anything may have changed.</summary>
    public void RaiseAll(long revision)
    {
        foreach (var waiters in All())
        {
            waiters.RaiseTo(revision);
        }
    }

    public void Fail(Exception failure)
    {
        lock (_lock)
        {
            _failure ??= failure;
        }

        foreach (var waiters in All())
        {
            waiters.Fail(failure);
        }
    }

    private LevelWaiters[] All()
    {
        lock (_lock)
        {
            return [.. _waiting.Values];
        }
    }

    private LevelWaiters? Find(CollectionId collection, bool isGone)
    {
        lock (_lock)
        {
            var found = _waiting.GetValueOrDefault(collection);
            if (isGone)
            {
                _waiting.Remove(collection);
            }

            return found;
        }
    }
}
