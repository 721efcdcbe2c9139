using System.Buffers;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;

namespace MiniMilvus.Core.Rows;

/// <summary>Values of one size as bytes: as they lie in memory, one after the other.</summary>
internal static class FixedValues
{
    public static void Encode<T>(ReadOnlySpan<T> values, IBufferWriter<byte> to)
        where T : unmanaged => to.Write(MemoryMarshal.AsBytes(values));

    /// <summary>A view: nothing is copied.</summary>
    public static ReadOnlyMemory<T> Decode<T>(FieldId field, ReadOnlyMemory<byte> values, long count)
        where T : unmanaged => values.Length == count * Unsafe.SizeOf<T>()
            ? ByteView<T>.Of(values)
            : throw MiniMilvusException.Corrupted(
                $"column {field}: expected {count * Unsafe.SizeOf<T>()} value bytes, found {values.Length}");

    public static Memory<T> Allocate<T>(int length, List<IDisposable> chunks)
        where T : unmanaged
    {
        var chunk = new NativeChunk<T>(length);
        chunks.Add(chunk);
        return chunk.Memory;
    }

    public static bool AreSame<T>(ReadOnlySpan<T> values, ReadOnlySpan<T> others)
        where T : unmanaged => MemoryMarshal.AsBytes(values).SequenceEqual(MemoryMarshal.AsBytes(others));
}
