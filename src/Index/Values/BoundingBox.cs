using System.Runtime.Intrinsics;

namespace MiniMilvus.Index.Values;

/// <summary>
/// The bounding box of a geometry in single precision. Rounding never reverses the order of two coordinates, so boxes that intersect
/// still do.
/// </summary>
internal readonly struct BoundingBox(double minX, double minY, double maxX, double maxY)
{
    public const int Bytes = 4 * sizeof(float);

    /// <summary>Intersects every box.</summary>
    public static readonly BoundingBox Unbounded = new(double.MinValue, double.MinValue, double.MaxValue, double.MaxValue);

    // The maxima are negated, so that one comparison tests all four sides.
    private readonly Vector128<float> _sides = Vector128.Create((float)minX, (float)minY, -(float)maxX, -(float)maxY);

    public bool Intersects(in BoundingBox other) =>
        Vector128.LessThanOrEqualAll(_sides, -Vector128.Shuffle(other._sides, Vector128.Create(2, 3, 0, 1)));
}
