using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Rows;
using static System.FormattableString;

namespace MiniMilvus.Index.Tests.Filters;

public sealed class SpatialDistanceTests
{
    private const double RadiusMeters = 6_371_000;

    [Fact]
    [Trait("Speed", "Slow")]
    public void Distance_to_a_shape_is_the_distance_to_its_nearest_point()
    {
        const int samples = 4000;
        for (int seed = 0; seed < 400; seed++)
        {
            var random = new Random(seed);
            double x = random.GetItems([0, 10.75, 179.99, -180], 1)[0], y = random.GetItems([0, -16.8, 59.9, 85, 90, -90], 1)[0];
            double size = Math.Pow(10, random.Next(-3, 3)) * 3;
            (double X, double Y) center = Near(), a = Near(), b = Near(), c = Near();
            var edges = new[] { (a, b), (b, c), (c, a) };
            double nearest = edges.Min(e => Enumerable.Range(0, samples + 1).Min(i => Meters(center, Along(e, (double)i / samples))));
            double step = edges.Max(e => double.Hypot(e.Item1.X - e.Item2.X, e.Item1.Y - e.Item2.Y)) * 111_200 / samples;
            bool isInside = edges.Select(e => Side(e.Item1, e.Item2, center)).Distinct().Count() == 1;
            string ring = $"({Text(a)}, {Text(b)}, {Text(c)}, {Text(a)})";

            Check($"LINESTRING {ring}", nearest, step);
            Check($"GEOMETRYCOLLECTION (POINT EMPTY, MULTILINESTRING ({ring}))", nearest, step);
            Check($"MULTIPOLYGON (({ring}))", isInside && nearest > step ? 0 : nearest, step);
            Check($"MULTIPOINT {ring}", new[] { a, b, c }.Min(p => Meters(center, p)), 0);
            Check($"POINT ({Text(a)})", Meters(center, a), 0);

            (double, double) Near() => (Math.IEEERemainder(x + Offset(), 360), Math.Clamp(y + Offset(), -90, 90));
            double Offset() => (random.NextDouble() - 0.5) * size;
            void Check(string shape, double meters, double error) => AssertDistance(shape, Text(center), meters, error, 0.5);
        }

        static int Side((double X, double Y) a, (double X, double Y) b, (double X, double Y) p) =>
            ((b.X - a.X) * (p.Y - a.Y)) - ((b.Y - a.Y) * (p.X - a.X)) is var cross && cross != 0 ? Math.Sign(cross) : a.X < b.X ? 2 : 3;
    }

    [Theory]
    [InlineData("LINESTRING (10.765 59.9, 10.765 59.92)", "10.75 59.91", 836)]
    [InlineData("LINESTRING (-179.99 -17, -179.99 -16)", "179.99 -16.8", 2129)]
    [InlineData("LINESTRING (-180 89, 180 89)", "33 90", 111_195)]
    [InlineData("LINESTRING (170 89, 190 89)", "0 89", 221_544)]
    [InlineData("POLYGON ((170 -5, 190 -5, 190 5, 170 5, 170 -5))", "-175 0", 0)]
    [InlineData("POLYGON ((-9 -9, 9 -9, 9 9, -9 9, -9 -9), (-2 -1, 2 -1, 2 3, -2 3, -2 -1))", "0 0", 111_195)]
    [InlineData("LINESTRING (0 1, 1e100 1)", "0 0", 111_195)]
    public void Distance_is_right_near_poles_holes_and_the_antimeridian(string shape, string center, double meters) =>
        AssertDistance(shape, center, meters, 0, 1);

    [Fact]
    public void Point_on_an_edge_is_at_distance_zero() => Assert.True(IsWithin("LINESTRING (0 0, 30 60)", "10 20", 0));

    private static void AssertDistance(string shape, string center, double meters, double error, double margin)
    {
        Assert.True(IsWithin(shape, center, meters + margin), $"{shape} is more than {meters} m from {center}");
        double less = meters - error - margin;
        Assert.False(less >= 0 && IsWithin(shape, center, less), $"{shape} is less than {meters} m from {center}");
    }

    private static bool IsWithin(string shape, string center, double meters)
    {
        ImmutableArray<Column> columns = [new StringColumn(new FieldId(102), new[] { shape })];
        string filter = Invariant($"st_dwithin(shape, 'POINT ({center})', {meters:F3})");
        return FilterPropertyTests.Matching(filter, columns).Length == 1;
    }

    private static string Text((double X, double Y) p) => Invariant($"{p.X} {p.Y}");

    private static (double, double) Along(((double X, double Y) A, (double X, double Y) B) edge, double share) =>
        (double.Lerp(edge.A.X, edge.B.X, share), double.Lerp(edge.A.Y, edge.B.Y, share));

    /// <summary>From the chord between the points, independently of the haversine formula.</summary>
    private static double Meters((double X, double Y) a, (double X, double Y) b)
    {
        var (p, q, turn) = (double.SinCosPi(a.Y / 180), double.SinCosPi(b.Y / 180), double.SinCosPi((b.X - a.X) / 180));
        double chord = double.Hypot(double.Hypot(p.CosPi - (q.CosPi * turn.CosPi), q.CosPi * turn.SinPi), p.SinPi - q.SinPi);
        return 2 * RadiusMeters * Math.Asin(Math.Min(1, chord / 2));
    }
}
