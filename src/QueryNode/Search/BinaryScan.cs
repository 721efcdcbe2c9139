using System.Runtime.InteropServices;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Index.Distances;

namespace MiniMilvus.QueryNode.Search;

/// <summary>
/// Scans the binary vectors of one segment for one query. It computes the distances of a block of rows at once, and then looks only at the
/// rows that are near enough to be hits. If few rows of a block are visible, it scores those one by one.
/// </summary>
internal sealed class BinaryScan(SearchRequest request, int query, VisibleRows visible, TopHits top)
{
    private const int BlockRows = 1024;

    /// <summary>The approximate cost of locating a single row, in floats scanned.</summary>
    private const int FloatsPerLookup = 128;

    private readonly ReadOnlyMemory<byte> _query = request.ByteQueries[query];
    private readonly float _radius = request.Options.Radius ?? float.PositiveInfinity;

    /// <summary>The number of visible rows that were scored.</summary>
    public long Distances { get; private set; }

    /// <summary>The approximate cost of one row of a block, in floats scanned.</summary>
    public static int RowCost(int vectorBytes) => Math.Max(vectorBytes, BinaryDistances.StepBytes) / 2;

    /// <returns>The cost, in floats scanned.</returns>
    public long Run(int first, int end, CancellationToken ct)
    {
        Span<float> distances = stackalloc float[BlockRows];
        long rowCost = RowCost(_query.Length);
        long cost = 1;
        for (var row = visible.Next(first); row < end; row = visible.Next(row))
        {
            ct.ThrowIfCancellationRequested();
            var run = visible.Segment.RunOf(row);
            var rows = Math.Min(BlockRows, Math.Min(end, run.FirstRow + run.Rows) - row);
            if (run.Find(request.VectorField) is BytesColumn column)
            {
                var blockCost = rows * rowCost;
                var lookupCost = CountVisible(row, rows) * (rowCost + FloatsPerLookup);
                if (column.Packed is { } values && blockCost < lookupCost)
                {
                    var vectors = values.Read(row - run.FirstRow, rows, out var offsets);
                    rows = offsets.Length - 1;
                    ScoreBlock(row, vectors, offsets, distances[..(vectors.Length / _query.Length)]);
                }
                else
                {
                    ScoreEach(row, row + rows, column, run.FirstRow);
                }

                cost += Math.Min(blockCost, lookupCost);
                Distances += CountVisible(row, rows);
            }

            row += rows;
        }

        return cost;
    }

    private int CountVisible(int first, int rows) => visible.Allowed?.Count(first, rows) ?? rows;

    private void ScoreBlock(int firstRow, ReadOnlySpan<byte> vectors, ReadOnlySpan<int> offsets, Span<float> distances)
    {
        BinaryDistances.Compute(request.Metric, _query.Span, vectors, distances);
        var row = 0;
        for (var vector = NextCandidate(distances, 0); vector >= 0; vector = NextCandidate(distances, vector + 1))
        {
            // A null takes no bytes, so a vector's row can be later than its number.
            row = Math.Max(row, vector);
            while (offsets[row + 1] - offsets[0] <= vector * _query.Length)
            {
                row++;
            }

            if (visible.Contains(firstRow + row))
            {
                Offer(firstRow + row, distances[vector]);
            }
        }
    }

    /// <summary>The first distance from <paramref name="start"/> on that may be a hit, or -1.</summary>
    private int NextCandidate(ReadOnlySpan<float> distances, int start)
    {
        // Floats that are not negative have the same order as their bits, for which this search is vectorized.
        var limit = BitConverter.SingleToUInt32Bits(Math.Min(top.Threshold ?? float.PositiveInfinity, _radius));
        var found = MemoryMarshal.Cast<float, uint>(distances[start..]).IndexOfAnyInRange(0u, limit);
        return found < 0 ? -1 : start + found;
    }

    private void ScoreEach(int first, int end, BytesColumn column, int firstRowOfColumn)
    {
        for (var row = first; row < end; row = visible.Next(row + 1))
        {
            var vector = column.At(row - firstRowOfColumn).Span;
            if (!vector.IsEmpty)
            {
                Offer(row, BinaryDistances.Of(request.Metric, _query.Span, vector));
            }
        }
    }

    private void Offer(int row, float distance)
    {
        if (top.Wants(distance) && visible.Recheck?.Invoke(row) != false)
        {
            top.Offer(new Hit(FoundRow.Of(visible.Segment, row), distance));
        }
    }
}
