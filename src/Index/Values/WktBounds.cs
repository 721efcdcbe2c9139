using System.Globalization;
using System.Runtime.CompilerServices;
using NetTopologySuite.Geometries;

namespace MiniMilvus.Index.Values;

/// <summary>Reads the bounding box from normalized well-known text (WKT) without building the geometry.</summary>
internal static class WktBounds
{
    /// <summary>The index key of every geometry other than a point. Only their bounding boxes can rule such rows out.</summary>
    public const double NotAPoint = double.PositiveInfinity;

    public static bool IsPoint(string wkt) => wkt.StartsWith("POINT", StringComparison.Ordinal) && wkt.EndsWith(')');

    /// <summary>A geometry's key in an RTREE index, which is implemented as a sorted index on the Y coordinate of points.</summary>
    public static double IndexKey(string wkt) => IsPoint(wkt) ? Of(wkt).MinY : NotAPoint;

    /// <summary>An empty geometry counts as unbounded.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)] // Native AOT must compile the caller without the optional geometry package.
    public static BoundingBox BoxOf(string wkt) =>
        Of(wkt) is { IsNull: false } bounds ? new BoundingBox(bounds.MinX, bounds.MinY, bounds.MaxX, bounds.MaxY) : BoundingBox.Unbounded;

    /// <summary>The bounding box of a geometry, or the null envelope if the geometry is empty.</summary>
    public static Envelope Of(ReadOnlySpan<char> wkt)
    {
        var bounds = new Envelope();
        foreach (Range range in wkt.SplitAny("(),"))
        {
            // Between two delimiters there are either keywords or one position: "X Y", perhaps followed by Z and M.
            ReadOnlySpan<char> position = wkt[range].Trim();
            if (position.IsEmpty || char.IsAsciiLetter(position[0])) continue;
            MemoryExtensions.SpanSplitEnumerator<char> numbers = position.Split(' ');
            bounds.ExpandToInclude(ParseNext(ref numbers, position), ParseNext(ref numbers, position));
        }

        return bounds;
    }

    private static double ParseNext(ref MemoryExtensions.SpanSplitEnumerator<char> numbers, ReadOnlySpan<char> position)
    {
        numbers.MoveNext();
        return double.Parse(position[numbers.Current], NumberStyles.Float, CultureInfo.InvariantCulture);
    }
}
