using System.Buffers;
using System.Runtime.InteropServices;

namespace MiniMilvus.Core.Memory;

/// <summary>
/// A large buffer that is reused once all its owners have released it. Large arrays are freed only by full collections, so one array for
/// each block would make a replay collect constantly. An owner that keeps the bytes does not release them, and leaves the buffer to the
/// garbage collector. Every use after the last release throws.
/// </summary>
internal sealed class PooledBytes : MemoryManager<byte>
{
    /// <summary>Smaller arrays are allocated in the youngest generation, where they are cheap.</summary>
    private const int BytesMin = 80_000;

    private const int FreeMax = 16;

    /// <summary>The references are weak, so that an idle pool holds no memory.</summary>
    private static readonly List<WeakReference<byte[]>> s_free = [];

    private byte[]? _array;
    private int _owners;

    private PooledBytes(byte[] array, int owners) => (_array, _owners) = (array, owners);

    private byte[] Array => _array ?? throw new ObjectDisposedException(nameof(PooledBytes));

    /// <summary>Returns uninitialized memory.</summary>
    public static Memory<byte> Rent(int bytes, int owners) => bytes < BytesMin
        ? GC.AllocateUninitializedArray<byte>(bytes)
        : new PooledBytes(TryTake(bytes) ?? GC.AllocateUninitializedArray<byte>(bytes), owners).CreateMemory(bytes);

    /// <summary>The buffer that contains the bytes, or null if they are not pooled.</summary>
    public static PooledBytes? Of(ReadOnlyMemory<byte> bytes) =>
        MemoryMarshal.TryGetMemoryManager(bytes, out PooledBytes? buffer) ? buffer : null;

    public void Release()
    {
        if (Interlocked.Decrement(ref _owners) == 0)
        {
            Dispose(disposing: true);
        }
    }

    public override Span<byte> GetSpan() => Array;

    public override MemoryHandle Pin(int elementIndex = 0) => Array.AsMemory(elementIndex).Pin();

    public override void Unpin()
    {
    }

    protected override bool TryGetArray(out ArraySegment<byte> segment)
    {
        segment = Array;
        return true;
    }

    protected override void Dispose(bool disposing)
    {
        var array = Array;
        _array = null;
        if (NativePages.Poisons)
        {
            array.AsSpan().Fill(0xDD); // Reveals a span that outlives the release.
        }

        lock (s_free)
        {
            s_free.RemoveRange(0, s_free.Count / FreeMax);
            s_free.Add(new(array));
        }
    }

    private static byte[]? TryTake(int bytes)
    {
        lock (s_free)
        {
            for (var i = s_free.Count - 1; i >= 0; i--)
            {
                if (s_free[i].TryGetTarget(out var array) && array.Length >= bytes && array.Length - bytes <= bytes / 2)
                {
                    s_free.RemoveAt(i);
                    return array;
                }
            }

            return null;
        }
    }
}
