using MiniMilvus.Core.Rows;

namespace MiniMilvus.StreamingNode.Append;

/// <summary>
/// Estimates from one key in sixteen how much of a growing segment has been deleted. To count deletes is not enough: an upsert deletes its
/// keys, whether a row has them or not.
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

    /// <summary>The hashes of the keys that are looked at: the same ones in every message.</summary>
    public static List<uint> Of(Column keys)
    {
        var sampled = new List<uint>();
        for (var i = 0; i < keys.Count; i++)
        {
            var hash = RowBatch.KeyOf(keys, i).StableHash() * 2654435769u; // mixed again, for the keys of a shard have remainders in common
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

    /// <param name="sampled">As <see cref="Of"/> gives them.</param>
    public void Delete(List<uint> sampled) => Deleted += sampled.Count(_present.Remove);
}
