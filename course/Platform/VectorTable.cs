using System.Runtime.InteropServices;

namespace MiniMilvus.Course;

/// <summary>
/// The coordinates behind the handles of one process, in any number of dimensions. A <see cref="Message"/> has room for only two, so its
/// key carries both the row's key and its vector. That is why chapters 1 to 8 need no change.
/// </summary>
internal sealed class VectorTable
{
    private readonly Dictionary<VectorHandle, float[]> _vectors = [];

    /// <summary>A row has the same handle whether it comes from the log, a row file or an index file.</summary>
    private readonly Dictionary<long, VectorHandle> _handles = [];
    private readonly Dictionary<VectorHandle, long> _timestamps = [];
    private int _lastId;

    public long Computations { get; private set; }

    public float[] this[VectorHandle handle] => _vectors[handle];

    public static float Distance(ReadOnlySpan<float> a, ReadOnlySpan<float> b)
    {
        var (sums, i) = (Vector<float>.Zero, 0);
        for (; i + Vector<float>.Count <= a.Length; i += Vector<float>.Count)
        {
            var difference = new Vector<float>(a[i..]) - new Vector<float>(b[i..]);
            sums += difference * difference;
        }

        var sum = Vector.Sum(sums);
        for (; i < a.Length; i++)
        {
            sum += (a[i] - b[i]) * (a[i] - b[i]);
        }

        return MathF.Sqrt(sum);
    }

    public float Distance(VectorHandle a, VectorHandle b)
    {
        Computations++;
        return Distance(_vectors[a], _vectors[b]);
    }

    /// <summary>Gives a vector a handle for the duration of one request.</summary>
    public async Task<T> UseAsync<T>(float[] vector, Func<VectorHandle, Task<T>> request)
    {
        var handle = new VectorHandle(++_lastId);
        _vectors[handle] = vector;
        try
        {
            return await request(handle);
        }
        finally
        {
            _vectors.Remove(handle);
        }
    }

    public VectorHandle HandleOf(long timestamp)
    {
        if (!_handles.TryGetValue(timestamp, out var handle))
        {
            _timestamps[_handles[timestamp] = handle = new(++_lastId)] = timestamp;
        }

        return handle;
    }

    public long TimestampOf(VectorHandle row) => _timestamps[row];

    public Message Pack(Change change)
    {
        var vector = Convert.ToBase64String(MemoryMarshal.AsBytes<float>(change.Operation == Operation.Insert ? this[change.Vector] : []));
        return new(change.Operation, $"{Uri.EscapeDataString(change.Key)}:{vector}", Timestamp: change.Timestamp);
    }

    public Change Unpack(Message message)
    {
        var (parts, handle) = (message.Key.Split(':'), default(VectorHandle));
        if (message.Operation == Operation.Insert)
        {
            _vectors[handle = HandleOf(message.Timestamp)] = MemoryMarshal.Cast<byte, float>(Convert.FromBase64String(parts[1])).ToArray();
        }

        return new(message.Operation, Uri.UnescapeDataString(parts[0]), handle, message.Timestamp);
    }
}
