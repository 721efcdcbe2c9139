using System.Buffers;

namespace MiniMilvus.Core.Memory;

/// <summary>
/// Zeroed memory outside the managed heap, aligned to a cache line. Disposal returns it to the operating system, as soon as no
/// <see cref="Pin"/> is left. Spans and pointers do not keep it alive: a reader needs a pin, or a reference count on the chunk's owner.
/// A chunk that is never disposed is freed once it is unreachable.
/// </summary>
/// <param name="reserveOnly">
/// Allocates only addresses, which are inaccessible until <see cref="Commit"/>. The content can then grow without moving.
/// </param>
internal sealed unsafe class NativeChunk<T>(int length, bool reserveOnly = false) : MemoryManager<T>
    where T : unmanaged
{
    private readonly NativePages _pages = new((long)length * sizeof(T), reserveOnly);

    public int Length => length;

    public long Bytes => (long)length * sizeof(T);

    /// <summary>Throws <see cref="ObjectDisposedException"/> once the memory is freed.</summary>
    public T* Pointer => (T*)_pages.Start;

    public override Span<T> GetSpan() => new(Pointer, length);

    /// <summary>Makes a range of a reserved chunk usable. Neither the calls nor their ranges may overlap.</summary>
    public void Commit(long start, long count) => _pages.Commit(start * sizeof(T), count * sizeof(T));

    /// <summary>Speeds up random access on Linux. A first write may then allocate a huge page, but never uncommitted memory.</summary>
    public void PreferHugePages() => _pages.PreferHugePages();

    public override MemoryHandle Pin(int elementIndex = 0)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan((uint)elementIndex, (uint)length, nameof(elementIndex));
        var counted = false;
        _pages.DangerousAddRef(ref counted);
        return new MemoryHandle(Pointer + elementIndex, default, this);
    }

    /// <summary>Pins the chunk, or returns null if it has been freed.</summary>
    public MemoryHandle? TryPin()
    {
        try
        {
            return _pages.IsClosed ? null : Pin();
        }
        catch (ObjectDisposedException)
        {
            return null;
        }
    }

    public override void Unpin() => _pages.DangerousRelease();

    public void Dispose() => Dispose(disposing: true);

    protected override void Dispose(bool disposing) => _pages.Dispose();
}
