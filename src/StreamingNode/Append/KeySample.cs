using MiniMilvus.Core.Rows;

namespace MiniMilvus.StreamingNode.Append;

/// <summary>
/// Estimates the deleted fraction of a growing segment by sampling one key in 16. Counting deletes would overestimate it, because an upsert
/// also deletes keys that do not exist.
/// </summary>
internal sealed class KeySample(long inserted, long deleted, IEnumerable<uint> present)
{
    private const uint Limit = uint.MaxValue / 16;
    private readonly HashSet<uint> _present = new(present);

    public long Inserted { get; private set; } = inserted;

    public long Deleted { get; private set; } = deleted;

    public IReadOnlySet<uint> Present => _present;

    public double DeletedShare => (double)Deleted / Math.Max(1, Inserted);

    public KeySample Copy() => new(Inserted, Deleted, _present);

    /// <summary>The hashes of the sampled keys. Every message samples the same keys.</summary>
    public static List<uint> Of(Column keys)
    {
        var sampled = new List<uint>();
        for (var i = 0; i < keys.Count; i++)
        {
            var hash = RowBatch.KeyOf(keys, i).StableHash() * 2654435769u; // Remix: a shard's hashes are equal modulo the shard count.
            if (hash <= Limit)
            {
                sampled.Add(hash);
            }
        }

        return sampled;
    }

    public void Insert(Column keys)
    {
        var sampled = Of(keys);
        Inserted += sampled.Count;
        _present.UnionWith(sampled);
    }

    /// <param name="sampled">The result of <see cref="Of"/>.</param>
    public void Delete(List<uint> sampled) => Deleted += sampled.Count(_present.Remove);
}
