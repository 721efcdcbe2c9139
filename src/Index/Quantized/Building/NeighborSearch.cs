using MiniMilvus.Index.Quantized.Kernels;

namespace MiniMilvus.Index.Quantized.Building;

/// <summary>Finds neighbor candidates for a row being inserted. They are returned in the scratch's beam, nearest first.</summary>
/// <param name="merged">In a merge, each row's old neighbors from its input graph; otherwise null.</param>
internal sealed unsafe class NeighborSearch<TKernels>(
    QuantizedRecords records, LinkOrder order, EqualRows equal, MergedLinks? merged, int efConstruction)
    where TKernels : struct, IGraphKernels
{
    /// <summary>In a merge, a row's old neighbors seed its search only if at least this many are already in the new graph.</summary>
    private const int SeedsMin = 4;

    // The beam is much narrower than efConstruction. Graph quality still matches full-precision HNSW, because NodeLinker fills the spare
    // slots of each neighbor list with the nearest remaining candidates.
    private readonly int _width = WidthOf(efConstruction * 2 / 5, records.Slots);
    private readonly int _seededWidth = WidthOf(efConstruction * 6 / 25, records.Slots);

    /// <param name="batchStart">The insertion position of the first row that is not in the graph yet.</param>
    public ReadOnlySpan<ulong> FindCandidates(int row, int batchStart, in EntryPoints entries, QuantizedScratch scratch)
    {
        ReadOnlySpan<int> oldNeighbors = merged is null ? [] : merged.Of(row);
        int seedCount = 0;
        foreach (int other in oldNeighbors) seedCount += order.PositionOf(other) < batchStart ? 1 : 0;
        if (seedCount >= SeedsMin) return SearchFromOldNeighbors(row, batchStart, oldNeighbors, entries, scratch);
        ReadOnlySpan<ulong> beam = Walk(row, _width, entries, scratch, out QuantizedQuery query);
        for (int position = batchStart; position < order.PositionOf(row); position++)
        {
            int other = order.RowAt(position);
            if (equal.First[other] == other) Offer(BeamKey.Of(query.DistanceTo<TKernels>(other, records), other), scratch);
        }

        return beam;
    }

    public ReadOnlySpan<ulong> Walk(int row, int width, in EntryPoints entries, QuantizedScratch scratch, out QuantizedQuery query)
    {
        scratch.Prepare(records, width, frontier: 0);
        query = QuantizedQuery.Of(row, records, scratch);
        var unused = default(SearchStats);
        int entry = entries.Nearest<TKernels>(query, records.Padded);
        new QuantizedWalk<TKernels>(records, query, scratch)
            .Nearest(entry, WalkReach.FixedWidth(width, width / 8), ref unused, order.RowAt(0));
        return new ReadOnlySpan<ulong>(scratch.Beam, width);
    }

    private static int WidthOf(int wanted, int slots) => (Math.Max(wanted, slots) + 7) / 8 * 8;

    /// <summary>
    /// Starts the search from the row's neighbors in its input graph. Earlier rows of the same batch are considered only if they are among
    /// those neighbors.
    /// </summary>
    private ReadOnlySpan<ulong> SearchFromOldNeighbors(
        int row, int batchStart, ReadOnlySpan<int> oldNeighbors, in EntryPoints entries, QuantizedScratch scratch)
    {
        scratch.Prepare(records, _width, frontier: 0);
        QuantizedQuery query = QuantizedQuery.Of(row, records, scratch);
        // Also use an entry point: the old neighbors inserted so far may all be distant.
        int entry = entries.Nearest<TKernels>(query, records.Padded), pendingCount = 0;
        scratch.TryMarkSeen(entry);
        foreach (int other in oldNeighbors)
        {
            if (order.PositionOf(other) >= batchStart || !scratch.TryMarkSeen(other)) continue;
            records.PrefetchCode(other);
            scratch.Pending[pendingCount++] = other;
        }

        var unused = default(SearchStats);
        new QuantizedWalk<TKernels>(records, query, scratch)
            .Nearest(entry, WalkReach.FixedWidth(_seededWidth, _width / 8), ref unused, order.RowAt(0), pendingCount);
        var beam = new ReadOnlySpan<ulong>(scratch.Beam, _width);
        // Restore distant old neighbors that the search dropped: they add diversity.
        foreach (int other in oldNeighbors)
        {
            if (order.PositionOf(other) < order.PositionOf(row) && !Contains(beam, other))
                Offer(BeamKey.Of(query.DistanceTo<TKernels>(other, records), other), scratch);
        }

        return beam;
    }

    private static bool Contains(ReadOnlySpan<ulong> beam, int node)
    {
        foreach (ulong key in beam)
        {
            if (key == BeamKey.None) break;
            if (BeamKey.Node(key) == node) return true;
        }

        return false;
    }

    private void Offer(ulong key, QuantizedScratch scratch)
    {
        if (key < scratch.Beam[_width - 1]) TKernels.Insert(scratch.Beam, _width, key);
    }
}
