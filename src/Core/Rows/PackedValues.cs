using System.Buffers;
using System.Runtime.InteropServices;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Core.Rows;

/// <summary>
/// Variable-length values in the layout of log messages and column files, without an object per row. The bytes may be in an array, a mapped
/// file, or the native chunks of a growing segment. No value spans two chunks.
/// <code>
/// offsets  0     3 3       7
/// bytes    r e d   b l u e      "red", "", "blue"
/// </code>
/// </summary>
/// <param name="offsets">One more 32-bit offset than there are values.</param>
/// <param name="chunks">Each chunk with the offset of its first byte, ascending from 0.</param>
internal sealed class PackedValues(ReadOnlyMemory<byte> offsets, (int Start, ReadOnlyMemory<byte> Bytes)[] chunks)
{
    public int Count => (offsets.Length / sizeof(int)) - 1;

    public RowVerifier? Verifier { get; set; }

    public ReadOnlySpan<int> Offsets
    {
        get
        {
            Verifier?.VerifyAll();
            return MemoryMarshal.Cast<byte, int>(offsets.Span);
        }
    }

    /// <summary>The encoded size. It stays available after the memory is freed.</summary>
    public long Bytes { get; } = (long)offsets.Length + MemoryMarshal.Read<int>(offsets.Span[^sizeof(int)..]);

    public ReadOnlyMemory<byte> this[int row]
    {
        get
        {
            Verifier?.Verify(row);
            var (bounds, chunk) = (MemoryMarshal.Read<long>(offsets.Span[(row * sizeof(int))..]), chunks.Length - 1);
            var (start, end) = ((int)bounds, (int)(bounds >> 32));
            while (chunks[chunk].Start > start)
            {
                chunk--;
            }

            return chunks[chunk].Bytes.Slice(start - chunks[chunk].Start, end - start);
        }
    }

    /// <summary>The bytes of consecutive values, in place. There are fewer values if their chunk ends, but at least one.</summary>
    /// <param name="bounds">The offsets of these values, and the end of the last.</param>
    public ReadOnlySpan<byte> Read(int first, int count, out ReadOnlySpan<int> bounds)
    {
        Verifier?.Verify(first, count);
        bounds = MemoryMarshal.Cast<byte, int>(offsets.Span).Slice(first, count + 1);
        var chunk = chunks.Length - 1;
        for (; chunks[chunk].Start > bounds[0]; chunk--)
        {
            while (bounds[^1] > chunks[chunk].Start)
            {
                bounds = bounds[..^1];
            }
        }

        return chunks[chunk].Bytes.Span.Slice(bounds[0] - chunks[chunk].Start, bounds[^1] - bounds[0]);
    }

    /// <summary>Packs values into a new array.</summary>
    public static PackedValues Of(int count, Func<int, int> lengthOf, SpanAction<byte, int> write)
    {
        var header = new byte[sizeof(int) * (count + 1)];
        var ends = MemoryMarshal.Cast<byte, int>(header.AsSpan());
        for (var row = 0; row < count; row++)
        {
            ends[row + 1] = checked(ends[row] + lengthOf(row));
        }

        var bytes = GC.AllocateUninitializedArray<byte>(ends[count]);
        for (var row = 0; row < count; row++)
        {
            write(bytes.AsSpan(ends[row]..ends[row + 1]), row);
        }

        return new PackedValues(header, [(0, bytes)]);
    }

    public static PackedValues Of(int count, Func<int, ReadOnlyMemory<byte>> valueOf) =>
        Of(count, row => valueOf(row).Length, (to, row) => valueOf(row).Span.CopyTo(to));

    /// <summary>A view of encoded values. Throws Corrupted unless the offsets rise from 0 to the end of the bytes.</summary>
    public static PackedValues Decode(FieldId field, ReadOnlyMemory<byte> values, int count)
    {
        var expected = values.Length - (sizeof(int) * (count + 1L));
        if (expected < 0)
        {
            throw MiniMilvusException.Corrupted($"column {field}: {count} offsets do not fit in {values.Length} bytes");
        }

        var (packed, previous) = (new PackedValues(values[..^(int)expected], [(0, values[^(int)expected..])]), 0);
        foreach (var offset in packed.Offsets)
        {
            previous = offset >= previous
                ? offset
                : throw MiniMilvusException.Corrupted($"column {field}: offset {offset} follows {previous}");
        }

        return packed.Offsets[0] == 0 && previous == expected ? packed : throw MiniMilvusException.Corrupted(
            $"column {field}: expected {expected} bytes of values, offsets say {packed.Offsets[0]}..{previous}");
    }

    public void Encode(IBufferWriter<byte> to)
    {
        to.Write(MemoryMarshal.AsBytes(Offsets));
        foreach (var piece in PiecesOf(0, Count))
        {
            to.Write(piece.Span);
        }
    }

    /// <summary>The bytes of consecutive values, in place.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> PiecesOf(int first, int count)
    {
        for (var i = 0; i < chunks.Length; i++)
        {
            var start = Math.Max(Offsets[first], chunks[i].Start);
            var end = Math.Min(Offsets[first + count], i + 1 < chunks.Length ? chunks[i + 1].Start : int.MaxValue);
            if (start < end)
            {
                yield return chunks[i].Bytes.Slice(start - chunks[i].Start, end - start);
            }
        }
    }
}
