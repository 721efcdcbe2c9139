namespace MiniMilvus.DataNode.Planning;

/// <summary>At most one deadline for each key. The due keys are found without visiting the others. Not thread-safe.</summary>
internal sealed class Deadlines<TKey>
    where TKey : notnull, IComparable<TKey>
{
    private readonly Dictionary<TKey, TimeSpan> _byKey = [];
    private readonly SortedSet<(TimeSpan At, TKey Key)> _byTime = [];

    public TimeSpan? Next => _byTime.Count == 0 ? null : _byTime.Min.At;

    /// <summary>Replaces the key's deadline. A delay too long to be added, such as <see cref="TimeSpan.MaxValue"/>, removes it.</summary>
    public void Set(TKey key, TimeSpan now, TimeSpan delay)
    {
        if (_byKey.Remove(key, out var old))
        {
            _byTime.Remove((old, key));
        }

        if (delay < TimeSpan.MaxValue - now)
        {
            _byTime.Add((_byKey[key] = now + delay, key));
        }
    }

    public List<TKey> TakeDue(TimeSpan now)
    {
        var due = _byTime.TakeWhile(d => d.At <= now).Select(d => d.Key).ToList();
        due.ForEach(key => Set(key, now, TimeSpan.MaxValue));
        return due;
    }
}
