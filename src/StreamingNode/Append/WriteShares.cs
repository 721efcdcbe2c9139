using MiniMilvus.Core;

namespace MiniMilvus.StreamingNode.Append;

/// <summary>
/// Tells which collections are not the cause of an overload: those that wrote far less than the typical recent row's collection (Q17).
/// If all collections write alike, however many they are, none is light.
/// </summary>
internal sealed class WriteShares
{
    private const int LightRatio = 16;

    /// <summary>All counts are halved at this total. Time does not age them, because a rejected writer is still the cause.</summary>
    private const long WindowBytes = 256L << 20;

    private readonly Lock _lock = new();
    private Dictionary<CollectionId, long> _bytes = [];
    private long _total;
    private double _squares;

    public void Add(CollectionId collection, long bytes)
    {
        lock (_lock)
        {
            var before = _bytes.GetValueOrDefault(collection);
            _bytes[collection] = before + bytes;
            _total += bytes;
            _squares += ((2.0 * before) + bytes) * bytes;
            if (_total >= WindowBytes)
            {
                _bytes = _bytes.Where(c => c.Value > 1).ToDictionary(c => c.Key, c => c.Value / 2);
                (_total, _squares) = (_bytes.Values.Sum(), _bytes.Values.Sum(b => (double)b * b));
            }
        }
    }

    /// <summary>Whether the collection is still light after writing these bytes.</summary>
    public bool IsLight(CollectionId collection, long bytes)
    {
        lock (_lock)
        {
            return (double)LightRatio * (_bytes.GetValueOrDefault(collection) + bytes) * _total < _squares;
        }
    }
}
