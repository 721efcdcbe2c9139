using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Sealed;

namespace MiniMilvus.Index.Cold;

/// <summary>
/// The lists of one index that were chosen for a batch of queries. Each query scans only the lists chosen for it, so batching does not
/// change its result.
/// </summary>
public sealed class ColdProbe
{
    private readonly ColdIndex _index;
    private readonly (float[] Query, int[] Lists)[] _plans;
    private readonly List<(int From, int To)> _listRanges;

    internal ColdProbe(ColdIndex index, (float[] Query, int[] Lists)[] plans)
    {
        bool[] chosen = new bool[index.Layout.Lists];
        foreach (int list in plans.SelectMany(plan => plan.Lists)) chosen[list] = true;
        (_index, _plans, _listRanges) = (index, plans, ColdIndex.Runs(chosen));
        Ranges = _listRanges.ConvertAll(run => ((long)index.OffsetOf(run.From), index.OffsetOf(run.To) - index.OffsetOf(run.From)));
        IsExhaustive = plans.All(plan => plan.Lists.Length == chosen.Length);
        AllowedRowCounts = new int[plans.Length];
    }

    /// <summary>The byte ranges of the file to fetch, ascending and coalesced. Empty if no list was chosen.</summary>
    public IReadOnlyList<(long Offset, int Bytes)> Ranges { get; }

    /// <summary>Whether every query scans every list.</summary>
    public bool IsExhaustive { get; }

    /// <summary>For each query, the number of rows that passed the filter in the last scan.</summary>
    internal int[] AllowedRowCounts { get; private set; }

    /// <summary>
    /// Verifies the checksums of all ranges, then passes the estimated distance of each allowed row to the collectors. Throws
    /// <see cref="InvalidDataException"/> if the data is corrupt.
    /// </summary>
    /// <param name="ranges">The bytes of <see cref="Ranges"/>.</param>
    /// <param name="allowed">One bit per row of the segment; null allows all.</param>
    /// <param name="keyBase">Added to each row number to form a key that identifies the row across segments.</param>
    /// <param name="perQuery">One collector per query.</param>
    /// <returns>The number of scanned rows that passed the filter. With several queries, the smallest of their counts.</returns>
    public int Scan(IReadOnlyList<ReadOnlyMemory<byte>> ranges, BitSet? allowed, long keyBase, IReadOnlyList<ColdCandidates> perQuery)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(perQuery.Count, _plans.Length);
        if (allowed is not null) ArgumentOutOfRangeException.ThrowIfNotEqual(allowed.Length, _index.Layout.Rows);
        ReadOnlyMemory<byte>[] lists = SplitAndVerifyLists(ranges);
        var query = new ResidualQuery(_index.Layout);
        float[] centroid = new float[_index.Layout.Bits];
        int[] allowedCounts = new int[_plans.Length];
        for (int i = 0; i < _plans.Length; i++)
        {
            foreach (int list in _plans[i].Lists)
            {
                _index.ReadCentroid(list, centroid);
                query.Prepare(_plans[i].Query, centroid);
                allowedCounts[i] += ScanList(lists[list].Span, query, allowed, keyBase, perQuery[i]);
            }
        }

        AllowedRowCounts = allowedCounts;
        return allowedCounts.Min();
    }

    internal int RowsOf(int query) => _plans[query].Lists.Sum(list => _index.RowsOf(list, list + 1));

    private ReadOnlyMemory<byte>[] SplitAndVerifyLists(IReadOnlyList<ReadOnlyMemory<byte>> ranges)
    {
        Layouts.CheckRange("ranges", Ranges.Count, Ranges.Count, ranges.Count);
        var lists = new ReadOnlyMemory<byte>[_index.Layout.Lists];
        for (int i = 0; i < ranges.Count; i++)
        {
            Layouts.CheckRange("bytes of range", i, Ranges[i].Bytes, Ranges[i].Bytes, ranges[i].Length);
            for (int list = _listRanges[i].From, start = _index.OffsetOf(list); list < _listRanges[i].To; list++)
            {
                lists[list] = ranges[i][(_index.OffsetOf(list) - start)..(_index.OffsetOf(list + 1) - start)];
                _index.VerifyList(list, lists[list].Span);
            }
        }

        return lists;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private int ScanList(ReadOnlySpan<byte> records, ResidualQuery query, BitSet? allowed, long keyBase, ColdCandidates candidates)
    {
        int allowedCount = 0, recordBytes = _index.Layout.RecordBytes, rows = _index.Layout.Rows;
        for (; !records.IsEmpty; records = records[recordBytes..])
        {
            var prefix = MemoryMarshal.Read<ResidualCode.Prefix>(records);
            if ((uint)prefix.Row >= (uint)rows) throw Layouts.Malformed("row", $"0..{rows - 1}", prefix.Row);
            if (allowed is not null && !allowed[prefix.Row]) continue;
            (float distance, float deviation) = query.Estimate(prefix, records[ResidualCode.PrefixBytes..recordBytes]);
            candidates.Offer(keyBase + prefix.Row, distance, deviation);
            allowedCount++;
        }

        return allowedCount;
    }
}
