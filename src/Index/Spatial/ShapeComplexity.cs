using System.Runtime.InteropServices;
using MiniMilvus.Core.Errors;
using NetTopologySuite.Algorithm;
using NetTopologySuite.Geometries;
using NetTopologySuite.Geometries.Utilities;
using NetTopologySuite.Index.Chain;
using NetTopologySuite.Index.Strtree;

namespace MiniMilvus.Index.Spatial;

/// <summary>
/// Counts the edge comparisons and intersections that NetTopologySuite would compute, and rejects the request as invalid if they exceed a
/// limit. Limiting the size of shapes is not enough, because n edges can intersect on the order of n² times.
/// </summary>
internal sealed class ShapeComplexity(CancellationToken ct) : MonotoneChainOverlapAction
{
    /// <summary>Shapes with at most this many vertices in total cannot reach a limit.</summary>
    public const int UncheckedVerticesMax = 256;

    /// <summary>Limits CPU time: validation compares every pair of nearby edges and cannot be cancelled.</summary>
    private const long ComparisonsMax = 20_000_000;

    /// <summary>Limits memory: evaluating a relation stores every intersection.</summary>
    private const int IntersectionsMax = 500_000;

    /// <summary>Limits CPU time: sorting the edges around a point takes quadratic time and cannot be cancelled.</summary>
    private const int IntersectionsAtPointMax = 50_000;

    /// <summary>Locating a point in a ring of this many vertices costs about one comparison of edges.</summary>
    private const int VerticesPerComparison = 32;

    /// <summary>What NetTopologySuite holds for an intersection while it evaluates a relation.</summary>
    private const int IntersectionBytes = 512;

    /// <summary>One call may use a third of the heap (Q21).</summary>
    private static readonly long s_bytesMax = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 3;

    private readonly RobustLineIntersector _intersector = new();
    private readonly Dictionary<(double X, double Y), int> _intersectionsAtPoint = [];
    private long _comparisons;
    private int _intersections;
    private bool _hasCrossing;

    /// <summary>Splits a shape's edges into monotone chains: sequences of consecutive edges that cannot cross each other.</summary>
    public static IEnumerable<MonotoneChain> ChainsOf(Geometry shape) => LinearComponentExtracter.GetLines(shape)
        .Select(line => CoordinateArrays.RemoveRepeatedPoints(line.Coordinates)).Where(vertices => vertices.Length > 1)
        .SelectMany(vertices => MonotoneChainBuilder.GetChains(vertices, vertices));

    public void Check(List<MonotoneChain> chains)
    {
        foreach (var (a, b) in NearbyPairs(chains, chain => chain.Envelope)) a.ComputeOverlaps(b, this);
        if ((long)_intersections * IntersectionBytes > s_bytesMax)
        {
            throw MiniMilvusException.Invalid(ErrorReason.MessageTooLarge, "spatial filter too large for the server's memory: one row has "
                + $"{_intersections} pairs of edges that intersect; simplify the shapes, or give the server more memory");
        }
    }

    /// <summary>Evaluates <see cref="Geometry.IsValid"/>, but throws if that would exceed a complexity limit.</summary>
    public bool IsValid(Geometry shape)
    {
        ct.ThrowIfCancellationRequested();
        if (shape.OgcGeometryType == OgcGeometryType.GeometryCollection) return ((GeometryCollection)shape).Geometries.All(IsValid);
        if (shape is not IPolygonal || shape.NumPoints <= UncheckedVerticesMax) return shape.IsValid;
        foreach (var (a, b) in NearbyPairs([.. ChainsOf(shape)], chain => chain.Envelope))
        {
            a.ComputeOverlaps(b, this);
            if (_hasCrossing) return false;
        }

        foreach (var (a, b) in NearbyPairs([.. LinearComponentExtracter.GetLines(shape)], ring => ring.EnvelopeInternal))
            CountComparisons((a.NumPoints + b.NumPoints) / VerticesPerComparison);
        return shape.IsValid;
    }

    public override void Overlap(MonotoneChain mc1, int start1, MonotoneChain mc2, int start2)
    {
        CountComparisons(1);
        var (a, b) = ((Coordinate[])mc1.Context, (Coordinate[])mc2.Context);
        if (a == b && Math.Abs(start1 - start2) == 1) return; // Consecutive edges of a line always share a vertex.
        _intersector.ComputeIntersection(a[start1], a[start1 + 1], b[start2], b[start2 + 1]);
        if (!_intersector.HasIntersection) return;
        _hasCrossing |= _intersector.IsProper;
        Coordinate at = _intersector.GetIntersection(0);
        CheckLimit(++_intersections, IntersectionsMax, "pairs of edges that intersect");
        CheckLimit(++CollectionsMarshal.GetValueRefOrAddDefault(_intersectionsAtPoint, (at.X, at.Y), out _), IntersectionsAtPointMax,
            "pairs of edges that meet at one point");
    }

    private IEnumerable<(T, T)> NearbyPairs<T>(List<T> items, Func<T, Envelope> boundsOf)
    {
        var tree = new STRtree<int>();
        for (int i = 0; i < items.Count; i++) tree.Insert(boundsOf(items[i]), i);
        for (int i = 0; i < items.Count; i++)
        {
            foreach (int other in tree.Query(boundsOf(items[i])))
            {
                if (other <= i) continue;
                CountComparisons(1);
                yield return (items[i], items[other]);
            }
        }
    }

    private void CountComparisons(int count)
    {
        ct.ThrowIfCancellationRequested();
        CheckLimit(_comparisons += count, ComparisonsMax, "comparisons of nearby edges");
    }

    private static void CheckLimit(long count, long max, string what)
    {
        if (count > max)
        {
            throw MiniMilvusException.Invalid(
                $"spatial filter is too complex: one row needs more than {max} {what}; simplify the stored geometry or the filter's shape");
        }
    }
}
