using NetTopologySuite.Algorithm.Locate;
using NetTopologySuite.Geometries;
using NetTopologySuite.Geometries.Utilities;

namespace MiniMilvus.Index.Spatial;

/// <summary>
/// The positions within a great-circle distance of a center. A shape intersects the cap if one of its points does. Edges are straight in
/// longitude and latitude, so a shape has the same points here as in the planar relations.
/// </summary>
internal sealed class SphericalCap(Coordinate center, double meters)
{
    public const double EarthRadiusMeters = 6_371_000;

    /// <summary>The haversine of about a micrometer.</summary>
    private const double Tolerance = 1e-26;

    /// <summary>
    /// If a coordinate of an edge exceeds this magnitude, only its endpoints are tested, because the edge could circle the globe any number
    /// of times.
    /// </summary>
    private const int DegreesMax = 720;

    private readonly double _cosine = double.CosPi(center.Y / 180);
    private readonly double _limit = Haversine(Math.Min(180, double.RadiansToDegrees(meters / EarthRadiusMeters))) + Tolerance;

    public bool Contains(double x, double y) => PositionOf(x, y).Haversine <= _limit;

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
    /// Bisects an edge. A function on [0, 1] whose second derivative is at most M stays above the lower of its end values minus M / 8,
    /// which excludes most edges at once.
    /// </summary>
    private bool Intersects(Position a, Position b, CancellationToken ct)
    {
        ct.ThrowIfCancellationRequested();
        double dx = double.DegreesToRadians(Math.Abs(a.X - b.X)), dy = double.DegreesToRadians(Math.Abs(a.Y - b.Y));
        double cosineMax = Math.Min(1, Math.Abs(double.CosPi(a.Y / 180)) + dy);
        double sag = ((dy * dy) + (Math.Abs(_cosine) * dx * ((2 * dy) + (cosineMax * dx)))) / 16;
        double nearer = Math.Min(a.Haversine, b.Haversine);
        if (nearer - sag > _limit) return false;
        if (nearer <= _limit || sag < Tolerance) return true;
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
        new(x, y, Math.Min(1, Haversine(y - center.Y) + (_cosine * double.CosPi(y / 180) * Haversine(x - center.X))));

    private static double Haversine(double degrees) => Math.Pow(double.SinPi(degrees / 360), 2);

    /// <param name="Haversine">The haversine of the angle to the center; it increases with distance.</param>
    private readonly record struct Position(double X, double Y, double Haversine)
    {
        public bool IsGeographic => Math.Abs(X) <= DegreesMax && Math.Abs(Y) <= DegreesMax;
    }
}
