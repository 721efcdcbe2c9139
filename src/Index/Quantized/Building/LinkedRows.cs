using System.Buffers;
using System.Runtime.InteropServices;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Sealed;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Quantized.Building;

/// <summary>
/// The saved neighbor lists of a partly built graph, from which a later build can resume. Quantized vectors are not saved; that build
/// recomputes them.
/// </summary>
// Format (little-endian):
//   8 bytes             magic
//   i32 × 4             rows, slots per row, dimension, EntryRows
//   f32 × 3             spread, median norm, largest squared norm (see RowStatistics); with MMLINKS4, the shift replaces the spread
//   f32 × dimension     centroid
//   u64 × rows          Selected: masks of the slots whose neighbors were selected for diversity (see NodeLinker)
//   u64 × rows          Permanent: masks of the slots that are never pruned
//   i32 × rows × slots  neighbors; −1 marks a free slot
public sealed class LinkedRows
{
    private const int HeaderBytes = 36;
    private readonly Memory<byte> _links;

    internal LinkedRows(int rows, int slots, int entryRows, RowStatistics statistics, Memory<byte>? links = null)
    {
        (Rows, Slots, EntryRows, Statistics) = (rows, slots, entryRows, statistics);
        _links = links ?? new byte[(long)rows * slots * sizeof(int)];
        (Selected, Permanent) = (new ulong[rows], new ulong[rows]);
    }

    /// <summary>The number of rows that were inserted into the graph.</summary>
    public int Rows { get; }

    internal int Slots { get; }

    /// <summary>The row count when entry points were last chosen; 0 if never.</summary>
    internal int EntryRows { get; }

    /// <summary>The statistics used for quantization. They are saved so that a restored graph returns the same results.</summary>
    internal RowStatistics Statistics { get; }

    internal ulong[] Selected { get; }

    internal ulong[] Permanent { get; }

    private Span<int> Links => MemoryMarshal.Cast<byte, int>(_links.Span);

    private static ReadOnlySpan<byte> Magic => "MMLINKS3"u8;

    private static ReadOnlySpan<byte> ShiftedMagic => "MMLINKS4"u8;

    /// <summary>Whether bytes were written by <see cref="WriteTo"/>.</summary>
    public static bool IsLinkedRows(ReadOnlySpan<byte> bytes) => bytes.StartsWith(Magic) || bytes.StartsWith(ShiftedMagic);

    /// <summary>Reads links and validates them against the source and M, or throws <see cref="InvalidDataException"/>.</summary>
    public static LinkedRows Read(ReadOnlySpan<byte> bytes, VectorSource source, HnswOptions options) =>
        View(bytes.ToArray(), source, options);

    /// <summary>Like <see cref="Read"/>, but without copying the neighbor lists. The memory must not change afterward.</summary>
    internal static LinkedRows View(ReadOnlyMemory<byte> memory, VectorSource source, HnswOptions options)
    {
        ReadOnlySpan<byte> bytes = memory.Span;
        if (bytes.Length < HeaderBytes || !IsLinkedRows(bytes))
            throw Layouts.Malformed("links", "a header", $"{bytes.Length} bytes without it");
        int expectedSlots = QuantizedLayout.Of(source.Space, options, rows: 1).Slots;
        int slots = Layouts.CheckRange("slots", expectedSlots, expectedSlots, MemoryMarshal.Read<int>(bytes[12..]));
        int rows = Layouts.CheckRange("indexed rows", 0, source.Count, MemoryMarshal.Read<int>(bytes[8..]));
        int dimension =
            Layouts.CheckRange("dimension", source.Space.Dimension, source.Space.Dimension, MemoryMarshal.Read<int>(bytes[16..]));
        long expected = HeaderBytes + (sizeof(float) * dimension) + (rows * ((2L * sizeof(ulong)) + (sizeof(int) * slots)));
        if (bytes.Length != expected) throw Layouts.Malformed("bytes of links", expected, bytes.Length);
        int entryRows = Layouts.CheckRange("rows sampled for entry points", 0, rows, MemoryMarshal.Read<int>(bytes[20..]));
        (float[] centroid, float[] numbers) = (new float[dimension], new float[3]);
        bool isShifted = bytes.StartsWith(ShiftedMagic);
        bytes = ReadInto(ReadInto(bytes[24..], numbers), centroid);
        if (centroid.Concat(numbers).Any(value => !float.IsFinite(value)))
            throw Layouts.Malformed("statistics", "finite numbers", "NaN or infinity");
        (float spread, float shift) = isShifted ? (0f, numbers[0]) : (numbers[0], 0f);
        Memory<byte> lists = MemoryMarshal.AsMemory(memory[^(rows * slots * sizeof(int))..]);
        var result = new LinkedRows(rows, slots, entryRows, new RowStatistics(centroid, spread, numbers[1], numbers[2], shift), lists);
        ReadInto(ReadInto(bytes, result.Selected), result.Permanent);
        ReadOnlySpan<int> links = result.Links;
        for (int i = 0; i < links.Length; i++)
        {
            int neighbor = links[i], row = i / slots;
            if (neighbor < -1 || neighbor >= rows || neighbor == row)
                throw Layouts.Malformed($"link of row {row}", $"another row below {rows}, or -1", neighbor);
        }

        return result;
    }

    /// <summary>Serializes the links.</summary>
    public void WriteTo(IBufferWriter<byte> writer)
    {
        WritePreamble(writer, Slots, EntryRows, Statistics, Selected, Permanent);
        writer.Write(_links.Span);
    }

    /// <summary>Writes everything before the neighbor lists, which the caller appends.</summary>
    internal static void WritePreamble(
        IBufferWriter<byte> writer, int slots, int entryRows, RowStatistics statistics, ReadOnlySpan<ulong> selected,
        ReadOnlySpan<ulong> permanent)
    {
        writer.Write(statistics.Shift > 0 ? ShiftedMagic : Magic);
        writer.Write(MemoryMarshal.AsBytes<int>([selected.Length, slots, statistics.Centroid.Length, entryRows]));
        float first = statistics.Shift > 0 ? statistics.Shift : statistics.Spread;
        writer.Write(MemoryMarshal.AsBytes<float>([first, statistics.Length, statistics.SquaredLengthMax]));
        writer.Write(MemoryMarshal.AsBytes(statistics.Centroid.AsSpan()));
        writer.Write(MemoryMarshal.AsBytes(selected));
        writer.Write(MemoryMarshal.AsBytes(permanent));
    }

    /// <summary>Earlier releases missed some duplicates. Without the links through those, other rows would be unreachable.</summary>
    internal bool LinksToDuplicates(EqualRows equal)
    {
        foreach (int row in Links)
        {
            if (row >= 0 && equal.First[row] != row) return true;
        }

        return false;
    }

    internal Span<int> Of(int row) => Links.Slice(row * Slots, Slots);

    /// <summary>Fills the array from the start of the bytes and returns the remaining bytes.</summary>
    private static ReadOnlySpan<byte> ReadInto<T>(ReadOnlySpan<byte> from, T[] to)
        where T : unmanaged
    {
        Span<byte> bytes = MemoryMarshal.AsBytes(to.AsSpan());
        from[..bytes.Length].CopyTo(bytes);
        return from[bytes.Length..];
    }
}
