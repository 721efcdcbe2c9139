using System.Collections.Immutable;
using System.Numerics;
using MiniMilvus.Index;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Scan;
using MiniMilvus.Index.Vectors;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Search;

/// <summary>A search of an index over the rows 0 … Rows − 1 of a source, or a scan of the rows First … First + Rows − 1.</summary>
/// <param name="KeyBase">Added to a source row to form its id: the segment's position in the high 32 bits, its row in the low 32.</param>
/// <param name="Cost">The estimated cost, as the number of floats that a scan reads in the same time.</param>
internal readonly record struct SearchTask(
    VectorSource Source, VectorIndex? Index, int First, int Rows, BitSet? Allowed, long KeyBase, long Cost)
{
    public int End => First + Rows;

    /// <summary>Whether the scan is a <see cref="SignScan"/>. Otherwise it is exact.</summary>
    public bool UsesSigns { get; private init; }

    /// <summary>Makes a scan approximate, which lowers the cost of the rows that already have codes.</summary>
    public SearchTask WithSigns()
    {
        var coded = Source.Signs.CountIn(First, End);
        return this with { UsesSigns = true, Cost = Math.Min(Cost, (long)(Rows - coded + (coded / SignScan.Speedup)) * Dimension) };
    }

    /// <summary>The cost once all rows have codes. Only the first scan of a row pays for encoding it.</summary>
    public long SteadyCost => UsesSigns ? Math.Min(Cost, (long)Rows * Dimension / SignScan.Speedup) : Cost;

    private int Dimension => Source.Space.Dimension;

    /// <summary>Adds up to two tasks: an index search of the part's indexed rows, and a scan of its remaining rows.</summary>
    public static void Add(in VectorPart part, BitSet? allowed, long keyBase, in IndexSearch search, List<SearchTask> to)
    {
        // If the index would read every row anyway, scan instead, because a scan can be split across threads.
        var indexed = part.Index?.ReadsEveryRow(search) == false ? Math.Min(part.Index.Count, part.Rows) : 0;
        if (indexed > 0)
        {
            // The index falls back to a scan if that is cheaper.
            var cost = Math.Min(part.Index!.CostOf(search), CostOf(part.Source, 0, indexed, allowed));
            to.Add(new SearchTask(part.Source, part.Index, 0, indexed, allowed, keyBase, cost));
        }

        if (indexed < part.Rows)
        {
            var rest = part.Rows - indexed;
            to.Add(new SearchTask(part.Source, null, indexed, rest, allowed, keyBase, CostOf(part.Source, indexed, rest, allowed)));
        }
    }

    /// <summary>Estimates the cost of a scan. An excluded row costs only its bit in the bitmap.</summary>
    private static long CostOf(VectorSource source, int first, int rows, BitSet? allowed) => allowed is null
        ? (long)rows * source.Space.Dimension
        : (rows / 64) + ((long)allowed.Count(first, rows) * source.Space.Dimension);

    /// <summary>Distributes the tasks over slices of similar cost, and splits long scans.</summary>
    public static ImmutableArray<ImmutableArray<SearchTask>> Slice(List<SearchTask> tasks, int floatsPerSlice, int slicesMax)
    {
        var slices = (int)Math.Clamp(tasks.Sum(p => p.Cost) / floatsPerSlice, 1, slicesMax);
        var split = slices == 1 ? tasks : [.. tasks.SelectMany(p => p.Split(floatsPerSlice))];
        slices = Math.Min(slices, Math.Max(1, split.Count));
        if (slices == 1)
        {
            return [[.. tasks]];
        }

        var tasksBySlice = Enumerable.Range(0, slices).Select(_ => ImmutableArray.CreateBuilder<SearchTask>()).ToArray();
        var costs = new long[slices];
        foreach (var task in split.OrderByDescending(p => p.Cost))
        {
            var cheapest = Array.IndexOf(costs, costs.Min());
            tasksBySlice[cheapest].Add(task);
            costs[cheapest] += task.Cost;
        }

        return [.. tasksBySlice.Select(s => s.ToImmutable())];
    }

    /// <summary>Splits a scan at fixed row numbers, so that the ranges of different searches coincide.</summary>
    public IEnumerable<SearchTask> Split(int floats)
    {
        if (Index is not null)
        {
            yield return this;
            yield break;
        }

        var rows = 1L << BitOperations.Log2((ulong)((long)floats * (UsesSigns ? SignScan.Speedup : 1) / Dimension));
        for (int at = First, part; at < End; at += part)
        {
            part = (int)Math.Min(rows - (at % rows), End - at);
            var task = this with { First = at, Rows = part, Cost = CostOf(Source, at, part, Allowed) };
            yield return UsesSigns ? task.WithSigns() : task;
        }
    }
}
