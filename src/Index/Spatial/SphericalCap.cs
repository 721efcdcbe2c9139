using NetTopologySuite.Algorithm.Locate;
using NetTopologySuite.Geometries;
using NetTopologySuite.Geometries.Utilities;

namespace MiniMilvus.Index.Spatial;

/// <summary>
/// The region of the globe within a great-circle distance of a center. A shape's edges are treated as straight lines in longitude and
/// latitude, not as great-circle arcs, for consistency with the other spatial filters.
/// </summary>
internal sealed class SphericalCap(Coordinate center, double meters)
{
    public const double EarthRadiusMeters = 6_371_000;

    /// <summary>The tolerance for comparing haversines. It is the haversine of an arc of about one micrometer on Earth.</summary>
    private const double Tolerance = 1e-26;

    /// <summary>
    /// If a coordinate of an edge exceeds this magnitude, only its endpoints are tested, because the edge could circle the globe any number
    /// of times.
    /// </summary>
    private const int DegreesMax = 720;

    private readonly double _cosLatitude = double.CosPi(center.Y / 180);
    private readonly double _haversineMax = Haversine(Math.Min(180, double.RadiansToDegrees(meters / EarthRadiusMeters))) + Tolerance;

    public bool Contains(double x, double y) => PositionOf(x, y).Haversine <= _haversineMax;

    public bool Intersects(Geometry shape, CancellationToken ct)
    {
        if (Array.Exists(shape.Coordinates, c => Contains(c.X, c.Y))) return true;
        foreach (Geometry line in LinearComponentExtracter.GetLines(shape))
        {
            Position[] vertices = Array.ConvertAll(line.Coordinates, c => PositionOf(c.X, c.Y));
            for (int i = 1; i < vertices.Length; i++)
            {
                if (vertices[i - 1].IsGeographic && vertices[i].IsGeographic && Intersects(vertices[i - 1], vertices[i], ct)) return true;
            }
        }

        return EquivalentCenters().Any(c => SimplePointInAreaLocator.Locate(c, shape) != Location.Exterior);
    }

    /// <summary>
    /// Tests an edge by recursive bisection. Along the edge, the haversine of the angle to the center can drop at most M / 8 below the
    /// smaller of its two endpoint values, where M bounds its second derivative. This lower bound rules out most edges without bisecting.
    /// </summary>
    private bool Intersects(Position a, Position b, CancellationToken ct)
    {
        ct.ThrowIfCancellationRequested();
        double dx = double.DegreesToRadians(Math.Abs(a.X - b.X)), dy = double.DegreesToRadians(Math.Abs(a.Y - b.Y));
        double cosineMax = Math.Min(1, Math.Abs(double.CosPi(a.Y / 180)) + dy);
        double dropMax = ((dy * dy) + (Math.Abs(_cosLatitude) * dx * ((2 * dy) + (cosineMax * dx)))) / 16;
        double endpointMin = Math.Min(a.Haversine, b.Haversine);
        if (endpointMin - dropMax > _haversineMax) return false;
        if (endpointMin <= _haversineMax || dropMax < Tolerance) return true;
        Position middle = PositionOf((a.X + b.X) / 2, (a.Y + b.Y) / 2);
        return Intersects(a, middle, ct) || Intersects(middle, b, ct);
    }

    /// <summary>The equivalent coordinates of the center, for polygons that extend beyond the antimeridian or a pole.</summary>
    private IEnumerable<Coordinate> EquivalentCenters()
    {
        for (int shift = -DegreesMax; shift <= DegreesMax; shift += 180)
            yield return new Coordinate(center.X + shift, shift % 360 == 0 ? center.Y : Math.CopySign(180, center.Y) - center.Y);
    }

    private Position PositionOf(double x, double y) =>
        new(x, y, Math.Min(1, Haversine(y - center.Y) + (_cosLatitude * double.CosPi(y / 180) * Haversine(x - center.X))));

    private static double Haversine(double degrees) => Math.Pow(double.SinPi(degrees / 360), 2);

    /// <param name="Haversine">The haversine of the angle to the center; it increases with distance.</param>
    private readonly record struct Position(double X, double Y, double Haversine)
    {
        public bool IsGeographic => Math.Abs(X) <= DegreesMax && Math.Abs(Y) <= DegreesMax;
    }
}
