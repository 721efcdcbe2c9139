namespace MiniMilvus.Course.Checking;

/// <summary>
/// Keeps the coordinates behind the handles, and counts the distances that the learner's code computes. A vector is a point of the plane.
/// After <see cref="AddDimensions"/>, each new point also gets random coordinates in the other dimensions.
/// </summary>
internal sealed class VectorSpace
{
    public const int HighDimensions = 32;
    private readonly List<(Vector2 Point, int[] Others)> _vectors = [];
    private readonly Dictionary<Vector2, int[]> _others = [];
    private Random? _random;

    public bool IsPlane => _random is null;

    public long Computations { get; private set; }

    /// <summary>Is told of each computation.</summary>
    public Action<VectorHandle, VectorHandle>? Computing { get; set; }

    public Vector2 this[VectorHandle handle] => Find(handle).Point;

    /// <summary>Must precede the first vector.</summary>
    public void AddDimensions(Random random) => _random = random;

    public VectorHandle Add(Vector2 vector)
    {
        _vectors.Add((vector, OthersOf(vector)));
        return new(_vectors.Count);
    }

    public Change Hide(Message message) =>
        new(message.Operation, message.Key, message.Operation == Operation.Insert ? Add(message.Vector) : default, message.Timestamp);

    public float Distance(VectorHandle a, VectorHandle b)
    {
        Computations++;
        Computing?.Invoke(a, b);
        return Between(Find(a), Find(b));
    }

    /// <summary>The checker's own distance, which is not counted.</summary>
    public float Away(Vector2 query, VectorHandle vector) => Between((query, OthersOf(query)), Find(vector));

    private static float Between((Vector2 Point, int[] Others) a, (Vector2 Point, int[] Others) b)
    {
        // Integers add up without rounding, so a seed builds the same graph on every processor.
        var sum = 0;
        for (var i = 0; i < a.Others.Length; i++)
        {
            var difference = a.Others[i] - b.Others[i];
            sum += difference * difference;
        }

        return MathF.Sqrt(Vector2.DistanceSquared(a.Point, b.Point) + sum);
    }

    private int[] OthersOf(Vector2 point) => _random is null ? []
        : _others.TryGetValue(point, out var others) ? others
        : _others[point] = [.. Enumerable.Range(2, HighDimensions - 2).Select(_ => _random.Next(100))];

    private (Vector2 Point, int[] Others) Find(VectorHandle handle) => handle.Id > 0 && handle.Id <= _vectors.Count
        ? _vectors[handle.Id - 1]
        : throw new ArgumentException("this handle stands for no vector; a delete has none");
}
