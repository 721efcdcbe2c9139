using MiniMilvus.Core.Expressions;
using MiniMilvus.Index.Spatial;
using MiniMilvus.Index.Values;
using NetTopologySuite.Geometries;
using NetTopologySuite.IO;
using NetTopologySuite.Operation.RelateNG;

namespace MiniMilvus.Index.Filters;

/// <summary>
/// Evaluates a spatial predicate. Relations are planar and ignore Z and M. RelateNG computes them because, unlike the classic algorithm, it
/// accepts geometry collections and invalid polygons.
/// </summary>
internal sealed class SpatialNode(SpatialFilter filter, bool isNegated) : RowNode(isNegated)
{
    private readonly Lazy<Geometry> _shape = new(() => Read(filter.Shape));
    private readonly Envelope _bounds = WktBounds.Of(filter.Shape);

    /// <summary>The ranges of <see cref="WktBounds.IndexKey"/> that contain every matching row; null if any row may match.</summary>
    public static ValueRange[]? KeyRanges(SpatialFilter filter)
    {
        Envelope bounds = WktBounds.Of(filter.Shape);
        if (bounds.IsNull) return null;
        if (filter.Predicate != SpatialPredicate.DWithin)
            return [new ValueRange(bounds.MinY, bounds.MaxY), new ValueRange(WktBounds.NotAPoint, WktBounds.NotAPoint)];

        // The angle between two points is at least the difference of their latitudes, provided that both latitudes are within ±90°.
        double degrees = double.RadiansToDegrees(filter.Meters / SphericalCap.EarthRadiusMeters) + 1e-6;
        return Math.Abs(bounds.MinY) > 90 ? null :
        [
            new ValueRange(bounds.MinY - degrees, bounds.MaxY + degrees),
            new ValueRange(double.NegativeInfinity, -90), new ValueRange(90, WktBounds.NotAPoint),
        ];
    }

    protected override Func<int, bool?> Bind(in ColumnBatch batch)
    {
        RowOperand operand = RowOperand.Bind(filter.Operand, batch);
        CancellationToken stop = batch.Stop;
        var cap = new SphericalCap(new Coordinate(_bounds.MinX, _bounds.MinY), filter.Meters);
        PreparedShape? prepared = null; // Not thread-safe, so each batch has its own.
        return row =>
        {
            if (operand.At(row) is not { Kind: FilterValueKind.Text, Text: var wkt }) return null;
            if (filter.Predicate == SpatialPredicate.IsValid) return new ShapeComplexity(stop).IsValid(Read(wkt));
            if (filter.Predicate == SpatialPredicate.DWithin)
            {
                return WktBounds.IsPoint(wkt) && WktBounds.Of(wkt) is var point
                    ? cap.Contains(point.MinX, point.MinY)
                    : cap.Intersects(Read(wkt), stop);
            }

            // Every relation needs a common point, except the equality of two empty geometries.
            if (!_bounds.IsNull && !_bounds.Intersects(WktBounds.Of(wkt))) return false;
            return (prepared ??= new PreparedShape(_shape.Value, stop)).Evaluate(Read(wkt), Converse(filter.Predicate));
        };
    }

    private static Geometry Read(string wkt) => new WKTReader().Read(wkt);

    /// <summary>The relation with the filter's shape as its first argument. A predicate object has state and is used once.</summary>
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
