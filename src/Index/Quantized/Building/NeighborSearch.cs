using MiniMilvus.Index.Quantized.Kernels;

namespace MiniMilvus.Index.Quantized.Building;

/// <summary>Finds a new row's neighbor candidates and leaves them in the beam, nearest first.</summary>
/// <param name="merged">Neighbors that rows had in other graphs.</param>
internal sealed unsafe class NeighborSearch<TKernels>(
    QuantizedRecords records, LinkOrder order, EqualRows equal, MergedLinks? merged, int efConstruction)
    where TKernels : struct, IGraphKernels
{
    /// <summary>In a merge, a row's old neighbors seed its search only if at least this many are already in the new graph.</summary>
    private const int KnownMin = 4;

    // Spare slots are filled with near rows, so a much narrower beam matches full-precision HNSW in quality.
    private readonly int _width = WidthOf(efConstruction * 2 / 5, records.Slots);
    private readonly int _widthFromKnown = WidthOf(efConstruction * 6 / 25, records.Slots);

    /// <param name="batch">The insertion position of the first row that is not in the graph yet.</param>
    public ReadOnlySpan<ulong> Of(int row, int batch, in EntryPoints entries, QuantizedScratch scratch)
    {
        ReadOnlySpan<int> known = merged is null ? [] : merged.Of(row);
        int linked = 0;
        foreach (int other in known) linked += order.PlaceOf(other) < batch ? 1 : 0;
        if (linked >= KnownMin) return FromKnown(row, batch, known, entries, scratch);
        ReadOnlySpan<ulong> beam = Walk(row, _width, entries, scratch, out QuantizedQuery query);
        for (int place = batch; place < order.PlaceOf(row); place++)
        {
            int other = order.RowAt(place);
            if (equal.First[other] == other) Offer(BeamKey.Of(query.To<TKernels>(other, records), other), scratch);
        }

        return beam;
    }

    public ReadOnlySpan<ulong> Walk(int row, int width, in EntryPoints entries, QuantizedScratch scratch, out QuantizedQuery query)
    {
        scratch.Prepare(records, width, 0);
        query = QuantizedQuery.Of(row, records, scratch);
        var unused = default(SearchStats);
        int entry = entries.Nearest<TKernels>(query, scratch.Estimates);
        new QuantizedWalk<TKernels>(records, query, scratch).Nearest(entry, WalkReach.Whole(width), ref unused, order.RowAt(0));
        return new ReadOnlySpan<ulong>(scratch.Beam, width);
    }

    private static int WidthOf(int wanted, int slots) => (Math.Max(wanted, slots) + 7) / 8 * 8;

    /// <summary>
    /// Starts the search from the row's neighbors in its input graph. Earlier rows of the same batch are considered only if they are among
    /// those neighbors.
    /// </summary>
    private ReadOnlySpan<ulong> FromKnown(int row, int batch, ReadOnlySpan<int> known, in EntryPoints entries, QuantizedScratch scratch)
    {
        scratch.Prepare(records, _width, 0);
        QuantizedQuery query = QuantizedQuery.Of(row, records, scratch);
        // Also use an entry point: the old neighbors inserted so far may all be distant.
        int entry = entries.Nearest<TKernels>(query, scratch.Estimates), waiting = 0;
        scratch.TryMark(entry);
        foreach (int other in known)
        {
            if (order.PlaceOf(other) >= batch || !scratch.TryMark(other)) continue;
            records.PrefetchCode(other);
            scratch.Pending[waiting++] = other;
        }

        var unused = default(SearchStats);
        new QuantizedWalk<TKernels>(records, query, scratch)
            .Nearest(entry, WalkReach.Whole(_widthFromKnown), ref unused, order.RowAt(0), waiting);
        var beam = new ReadOnlySpan<ulong>(scratch.Beam, _width);
        // Restore distant old neighbors that the search dropped: they add diversity.
        foreach (int other in known)
        {
            if (order.PlaceOf(other) < order.PlaceOf(row) && !Has(beam, other))
                Offer(BeamKey.Of(query.To<TKernels>(other, records), other), scratch);
        }

        return beam;
    }

    private static bool Has(ReadOnlySpan<ulong> beam, int node)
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
