using System.Collections.Immutable;
using MiniMilvus.Index.Bitmaps;

namespace MiniMilvus.Index.Values;

/// <summary>The row numbers that a scalar index lookup found. A row may appear more than once.</summary>
/// <param name="Known">The number of leading rows that the index covers.</param>
/// <param name="Parts">For each index block, its first row and the matching rows as offsets from that row.</param>
public sealed record FoundRows(int Known, ImmutableArray<(int FirstRow, ReadOnlyMemory<ushort> Rows)> Parts)
{
    /// <summary>The number of candidates in a segment: matches plus unindexed rows.</summary>
    public long CountOf(int rows) => Math.Max(0, rows - Known) + Parts.Sum(p => (long)p.Rows.Length);

    /// <summary>The union of several results.</summary>
    public static FoundRows Union(IReadOnlyCollection<FoundRows> all) => new(all.Min(f => f.Known), [.. all.SelectMany(f => f.Parts)]);

    /// <summary>The bitmap of candidates: matches plus unindexed rows.</summary>
    public BitSet Of(int rows)
    {
        var found = new BitSet(rows);
        foreach (var (firstRow, part) in Parts)
        {
            foreach (ushort row in part.Span)
            {
                if (firstRow + row < rows) found.Set(firstRow + row);
            }
        }

        if (Known < rows) found.SetRange(Known, rows - Known);
        return found;
    }
}
