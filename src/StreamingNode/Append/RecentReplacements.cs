using MiniMilvus.Core;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Time;

namespace MiniMilvus.StreamingNode.Append;

/// <summary>
/// The filters of the latest replacements on a pchannel (S19), and the partitions of its imports.
/// Two versions of a document need not share a key, so their conflict cannot be found among the <see cref="RecentKeys"/>.
/// </summary>
/// <param name="completeAbove">Every replacement above this tick is known.</param>
internal sealed class RecentReplacements(Timestamp completeAbove)
{
    private const int Capacity = 1024;

    /// <summary>A write with versions has a term for each of its documents.</summary>
    private const int TermsMax = 1 << 20;

    private readonly LinkedList<(VChannel Shard, FilterFootprint Footprint, Timestamp Tick)> _newestFirst = [];
    private long _terms;

    public void Add(VChannel shard, FilterFootprint footprint, Timestamp tick)
    {
        _newestFirst.AddFirst((shard, footprint, tick));
        _terms += footprint.Terms.Length;
        while (_newestFirst.Count > Capacity || _terms > TermsMax)
        {
            _terms -= _newestFirst.Last!.Value.Footprint.Terms.Length;
            completeAbove = _newestFirst.Last.Value.Tick;
            _newestFirst.RemoveLast();
        }
    }

    /// <summary>False only if it is certain that no replacement above <paramref name="since"/> had an overlapping filter.</summary>
    public bool MayOverlap(VChannel shard, FilterFootprint footprint, Timestamp since) => since < completeAbove
        || _newestFirst.TakeWhile(known => known.Tick > since).Any(known => known.Shard == shard && known.Footprint.MayOverlap(footprint));
}
