namespace MiniMilvus.Course.Checking;

/// <summary>Keeps the coordinates behind the handles, and counts the distances that the learner's code computes.</summary>
internal sealed class VectorSpace
{
    private readonly List<Vector2> _vectors = [];

    public long Computations { get; private set; }

    /// <summary>Is told of each computation.</summary>
    public Action<VectorHandle, VectorHandle>? Computing { get; set; }

    public Vector2 this[VectorHandle handle] => handle.Id > 0 && handle.Id <= _vectors.Count
        ? _vectors[handle.Id - 1]
        : throw new ArgumentException("this handle stands for no vector; a delete has none");

    public VectorHandle Add(Vector2 vector)
    {
        _vectors.Add(vector);
        return new(_vectors.Count);
    }

    public Change Hide(Message message) =>
        new(message.Operation, message.Key, message.Operation == Operation.Insert ? Add(message.Vector) : default, message.Timestamp);

    public float Distance(VectorHandle a, VectorHandle b)
    {
        Computations++;
        Computing?.Invoke(a, b);
        return Vector2.Distance(this[a], this[b]);
    }
}
