using MiniMilvus.Core.Rows;

namespace MiniMilvus.StreamingNode.Append;

/// <summary>
/// Estimates the deleted fraction of a growing segment by sampling one key in 16. Counting deletes would overestimate it, because an upsert
/// also deletes keys that do not exist.
/// </summary>
internal sealed class KeySample(long inserted, long deleted, IEnumerable<uint> present)
{
    private const uint SampledHashMax = uint.MaxValue / 16;
    private readonly HashSet<uint> _present = new(present);

    public long Inserted { get; private set; } = inserted;

    public long Deleted { get; private set; } = deleted;

    /// <summary>The hashes of the sampled keys that have been inserted and not deleted.</summary>
    public IReadOnlySet<uint> Present => _present;

    public double DeletedFraction => (double)Deleted / Math.Max(1, Inserted);

    public KeySample Copy() => new(Inserted, Deleted, _present);

    /// <summary>
    /// Returns the hashes of the keys that belong to the sample. Selection is by hash, so inserts and deletes sample the same keys.
    /// </summary>
    public static List<uint> SampleHashes(Column keys)
    {
        var sampled = new List<uint>();
        for (var i = 0; i < keys.Count; i++)
        {
            // Scramble the hash, because all keys of a shard have the same hash modulo the shard count.
            var hash = RowBatch.KeyOf(keys, i).StableHash() * 2654435769u;
            if (hash <= SampledHashMax)
            {
                sampled.Add(hash);
            }
        }

        return sampled;
    }

    public void Insert(Column keys)
    {
        var sampled = SampleHashes(keys);
        Inserted += sampled.Count;
        _present.UnionWith(sampled);
    }

    /// <param name="sampled">The result of <see cref="SampleHashes"/>.</param>
    public void Delete(List<uint> sampled) => Deleted += sampled.Count(_present.Remove);
}
