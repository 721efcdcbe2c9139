using MiniMilvus.Core;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;

namespace MiniMilvus.StreamingNode.Append;

/// <summary>A ring buffer of the most recently written primary keys of a pchannel, as 64-bit hashes in tick order.</summary>
/// <param name="capacity">The oldest key is overwritten beyond this count.</param>
/// <param name="completeAbove">Every key written above this tick is in the buffer.</param>
internal sealed class RecentKeys(int capacity, Timestamp completeAbove)
{
    private readonly List<(ulong Hash, Timestamp Tick)> _ring = [];
    private int _next;

    /// <param name="tick">Does not decrease from call to call.</param>
    public void Add(CollectionId collection, Column keys, Timestamp tick)
    {
        for (var row = 0; row < keys.Count; row++)
        {
            var entry = (KeyHash.Of(keys, row, collection.Value), tick);
            if (_next == _ring.Count)
            {
                _ring.Add(entry);
            }
            else
            {
                completeAbove = _ring[_next].Tick;
                _ring[_next] = entry;
            }

            _next = _next + 1 == capacity ? 0 : _next + 1;
        }
    }

    /// <summary>False only if it is certain that none of the keys was written above <paramref name="since"/>.</summary>
    public bool MayContain(CollectionId collection, Column keys, Timestamp since)
    {
        if (since < completeAbove)
        {
            return true;
        }

        if (_ring.Count == 0 || _ring[(_next + _ring.Count - 1) % _ring.Count].Tick <= since)
        {
            return false;
        }

        var hashes = Enumerable.Range(0, keys.Count).Select(row => KeyHash.Of(keys, row, collection.Value)).ToHashSet();
        return Enumerable.Range(1, _ring.Count)
            .Select(age => _ring[(_next - age + _ring.Count) % _ring.Count])
            .TakeWhile(entry => entry.Tick > since)
            .Any(entry => hashes.Contains(entry.Hash));
    }
}
