namespace MiniMilvus.Course.Checking;

internal enum Shape
{
    Uniform,

    /// <summary>Links to only the nearest nodes leave each cluster an island.</summary>
    Clusters,

    /// <summary>Each vector is next to the one before it. Layer 0 becomes a chain, so only the upper layers have long links.</summary>
    Drift,

    /// <summary>Many distances are equal.</summary>
    Grid,
}

/// <summary>Synthetic vectors, in a square of about 100 by 100.</summary>
internal static class Shapes
{
    private const int ClusterRows = 20;

    public static Vector2 Anywhere(Random random) => new(100 * random.NextSingle(), 100 * random.NextSingle());

    public static Vector2[] Create(Shape shape, int count, Random random)
    {
        var (origin, side) = (Anywhere(random), (int)Math.Sqrt(count - 1) + 1);
        var centers = Enumerable.Range(0, (count / ClusterRows) + 1).Select(_ => Anywhere(random)).ToList();
        Vector2[] vectors =
        [
            .. Enumerable.Range(0, count).Select(i => shape switch
            {
                Shape.Clusters => centers[i % centers.Count] + (Anywhere(random) / 50),
                Shape.Drift => Wave(100f * i / count),
                Shape.Grid => new Vector2(i % side, i / side) * Math.Max(1, 100 / side),
                _ => Anywhere(random),
            }),
        ];
        random.Shuffle(shape == Shape.Grid ? vectors : []);
        return vectors;

        Vector2 Wave(float x) => new(x, 50 + (20 * MathF.Sin((origin.X + x) / 25)));
    }
}
