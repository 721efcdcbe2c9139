using System.Collections.Immutable;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Core.Query;

/// <summary>When a read happens: at <paramref name="Timestamp"/>, or earlier for the shards in <paramref name="Cut"/> (Q1).</summary>
public readonly record struct ReadPoint(Timestamp Timestamp, ReadCut Cut)
{
    /// <summary>If false, the read may run at any later timestamp that all of its shards have reached. A cut is always exact.</summary>
    public bool IsExact { get => field || !Cut.IsNone; init; }

    public static ReadPoint AtLeast(Timestamp timestamp) => new(timestamp, ReadCut.None);

    public static ReadPoint Exactly(Timestamp timestamp) => new(timestamp, ReadCut.None) { IsExact = true };

    public Timestamp At(VChannel shard) => Cut.At(shard, Timestamp);

    /// <summary>The later of two points, shard by shard.</summary>
    internal ReadPoint Max(ReadPoint other, CollectionRecord collection)
    {
        var (self, latest) = (this, Timestamp.Later(Timestamp, other.Timestamp));
        if (Cut.IsNone && other.Cut.IsNone)
        {
            return AtLeast(latest);
        }

        var ticks = collection.Channels.Select(c => KeyValuePair.Create(c, Timestamp.Later(self.At(c), other.At(c)))).ToList();
        // Rows expire as of the latest timestamp. Otherwise it need not exceed those of the shards, and a single shard needs no cut.
        latest = TimeToLive.Of(collection) is null ? Timestamp.Later(ticks.Max(t => t.Value), TimeToLive.ChangedAt(collection)) : latest;
        return new(latest, new ReadCut(ticks.Where(t => t.Value < latest).ToImmutableDictionary()));
    }
}
