using MiniMilvus.Core.Expressions;
using MiniMilvus.Index.Spatial;
using MiniMilvus.Index.Values;
using NetTopologySuite.Geometries;
using NetTopologySuite.IO;
using NetTopologySuite.Operation.RelateNG;

namespace MiniMilvus.Index.Filters;

/// <summary>
/// Evaluates a spatial predicate. Topological relations, such as contains and touches, are computed in the XY plane, ignoring Z and M
/// coordinates. They use NetTopologySuite's RelateNG algorithm, which, unlike the older Relate, accepts geometry collections and invalid
/// polygons.
/// </summary>
internal sealed class SpatialNode(SpatialFilter filter, bool isNegated) : RowNode(isNegated)
{
    private readonly Lazy<Geometry> _shape = new(() => ParseWkt(filter.Shape));
    private readonly Envelope _bounds = WktBounds.Of(filter.Shape);

    /// <summary>
    /// Returns the key ranges to look up in a spatial index, or null if all rows must be scanned. The key of a point is its Y coordinate
    /// (latitude); all other geometries share one key (see <see cref="WktBounds.IndexKey"/>).
    /// </summary>
    public static ValueRange[]? KeyRanges(SpatialFilter filter)
    {
        Envelope bounds = WktBounds.Of(filter.Shape);
        if (bounds.IsNull) return null;
        if (filter.Predicate != SpatialPredicate.DWithin)
            return [new ValueRange(bounds.MinY, bounds.MaxY), new ValueRange(WktBounds.NotAPoint, WktBounds.NotAPoint)];

        // Convert the distance to degrees: the latitude of a matching point cannot differ by more than that. This holds only for latitudes
        // within ±90°, so rows outside that range are always candidates.
        double degrees = double.RadiansToDegrees(filter.Meters / SphericalCap.EarthRadiusMeters) + 1e-6;
        return Math.Abs(bounds.MinY) > 90 ? null :
        [
            new ValueRange(bounds.MinY - degrees, bounds.MaxY + degrees),
            new ValueRange(double.NegativeInfinity, -90), new ValueRange(90, WktBounds.NotAPoint),
        ];
    }

    /// <summary>A box that the bounding box of every match intersects. A distance has none, because edges on a sphere are curved.</summary>
    public static BoundingBox WindowOf(SpatialFilter filter) =>
        filter.Predicate == SpatialPredicate.DWithin ? BoundingBox.Unbounded : WktBounds.BoxOf(filter.Shape);

    protected override Func<int, bool?> Bind(in ColumnBatch batch)
    {
        RowOperand operand = RowOperand.Bind(filter.Operand, batch);
        CancellationToken stop = batch.Stop;
        var cap = new SphericalCap(new Coordinate(_bounds.MinX, _bounds.MinY), filter.Meters);
        PreparedShape? prepared = null; // Not thread-safe, so each batch has its own.
        return row =>
        {
            if (operand.At(row) is not { Kind: FilterValueKind.Text, Text: var wkt }) return null;
            if (filter.Predicate == SpatialPredicate.IsValid) return new ShapeComplexity(stop).IsValid(ParseWkt(wkt));
            if (filter.Predicate == SpatialPredicate.DWithin)
            {
                return WktBounds.IsPoint(wkt) && WktBounds.Of(wkt) is var point
                    ? cap.Contains(point.MinX, point.MinY)
                    : cap.Intersects(ParseWkt(wkt), stop);
            }

            // Geometries with disjoint bounding boxes satisfy none of the relations. Skip this shortcut for an empty filter shape, which
            // has no bounding box but can equal another empty geometry.
            Envelope bounds = WktBounds.Of(wkt);
            if (!_bounds.IsNull && !_bounds.Intersects(bounds)) return false;
            if (IsInsideRectangle(bounds)) return filter.Predicate is SpatialPredicate.Intersects or SpatialPredicate.Within;
            return (prepared ??= new PreparedShape(_shape.Value, stop)).Evaluate(ParseWkt(wkt), Converse(filter.Predicate));
        };
    }

    /// <summary>Whether the filter's shape is a rectangle, and a box is in its interior. Most matches of a map's viewport are.</summary>
    private bool IsInsideRectangle(Envelope box) => !box.IsNull
        && box.MinX > _bounds.MinX && box.MaxX < _bounds.MaxX && box.MinY > _bounds.MinY && box.MaxY < _bounds.MaxY
        && _shape.Value is { IsRectangle: true, Area: > 0 }; // A ring that doubles back along two sides passes the first test.

    private static Geometry ParseWkt(string wkt) => new WKTReader().Read(wkt);

    /// <summary>
    /// Returns the relation with its arguments swapped, because it is evaluated with the filter's shape first: "row contains shape" becomes
    /// "shape is within row". The returned object is stateful, so it cannot be reused.
    /// </summary>
    private static TopologyPredicate Converse(SpatialPredicate predicate) => predicate switch
    {
        SpatialPredicate.Equals => RelatePredicate.EqualsTopologically(),
        SpatialPredicate.Touches => RelatePredicate.Touches(),
        SpatialPredicate.Overlaps => RelatePredicate.Overlaps(),
        SpatialPredicate.Crosses => RelatePredicate.Crosses(),
        SpatialPredicate.Contains => RelatePredicate.Within(),
        SpatialPredicate.Within => RelatePredicate.Contains(),
        _ => RelatePredicate.Intersects(),
    };
}
