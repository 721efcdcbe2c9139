using System.Buffers.Binary;
using System.Runtime.InteropServices;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Sealed;
using MiniMilvus.Storage.Checksums;

namespace MiniMilvus.Index.Ivf;

/// <summary>The header and 64-byte-aligned section offsets of an IVF index (docs/formats/lists.md).</summary>
internal sealed record ListsLayout(MetricType Metric, int Dimension, int Rows, int Lists)
{
    public const int HeaderBytes = 64;
    public const int Version = 1;

    public const long CentroidsAt = HeaderBytes;
    public long StartsAt => Layouts.AlignUp(CentroidsAt + (4L * Lists * Dimension));
    public long RowsAt => Layouts.AlignUp(StartsAt + (4L * (Lists + 1)));
    public long NormsAt => Layouts.AlignUp(RowsAt + (4L * Rows));
    public bool HasNorms => Metric == MetricType.Cosine;
    public long VectorsAt => Layouts.AlignUp(NormsAt + (HasNorms ? 4L * Rows : 0));
    public long TotalBytes => Layouts.AlignUp(VectorsAt + (4L * Rows * Dimension));

    public static ReadOnlySpan<byte> Magic => "MMLISTS1"u8;

    public void Encode(Span<byte> header)
    {
        header = header[..HeaderBytes];
        header.Clear();
        Magic.CopyTo(header);
        int[] fields = [Version, Layouts.NumberOf(Metric), Dimension, Rows, Lists];
        for (int i = 0; i < fields.Length; i++) BinaryPrimitives.WriteInt32LittleEndian(header[(8 + (4 * i))..], fields[i]);
        BinaryPrimitives.WriteInt64LittleEndian(header[32..], TotalBytes);
    }

    /// <summary>Parses the header and validates all list offsets and row numbers, so that searches can skip bounds checks.</summary>
    public static ListsLayout Parse(ReadOnlySpan<byte> bytes, BlockVerifier? verifier = null)
    {
        if (bytes.Length < HeaderBytes || !bytes.StartsWith(Magic))
            throw Layouts.Malformed("header", $"{HeaderBytes} bytes that begin with MMLISTS1", $"{bytes.Length} bytes without it");
        Layouts.CheckRange("version", Version, Version, Layouts.ReadInt32(bytes, 8));
        var layout = new ListsLayout(
            Layouts.MetricOf(Layouts.ReadInt32(bytes, 12)),
            Layouts.CheckRange("dimension", 1, VectorSpace.DimensionMax, Layouts.ReadInt32(bytes, 16)),
            Layouts.CheckRange("rows", 0, int.MaxValue - 1, Layouts.ReadInt32(bytes, 20)),
            Layouts.CheckRange("lists", 1, IvfOptions.ListsMax, Layouts.ReadInt32(bytes, 24)));
        if (layout.TotalBytes != bytes.Length) throw Layouts.Malformed("bytes", layout.TotalBytes, bytes.Length);
        Span<byte> expectedHeader = stackalloc byte[HeaderBytes];
        layout.Encode(expectedHeader);
        Layouts.CheckHeader(expectedHeader, bytes);
        verifier?.Verify(bytes[..(int)layout.VectorsAt]);
        layout.ValidateLists(bytes);
        return layout;
    }

    public static ReadOnlySpan<T> Section<T>(ReadOnlySpan<byte> bytes, long at, int count)
        where T : struct =>
        MemoryMarshal.Cast<byte, T>(bytes[(int)at..])[..count];

    public static Span<T> Section<T>(Span<byte> bytes, long at, int count)
        where T : struct =>
        MemoryMarshal.Cast<byte, T>(bytes[(int)at..])[..count];

    private void ValidateLists(ReadOnlySpan<byte> bytes)
    {
        ReadOnlySpan<int> starts = Section<int>(bytes, StartsAt, Lists + 1), rows = Section<int>(bytes, RowsAt, Rows);
        Layouts.CheckRange("start of list 0", 0, 0, starts[0]);
        Layouts.CheckRange("end of the last list", Rows, Rows, starts[^1]);
        for (int list = 1; list < Lists; list++) Layouts.CheckRange("start of list", list, starts[list - 1], Rows, starts[list]);
        var seen = new BitSet(Rows);
        for (int at = 0; at < Rows; at++)
        {
            int row = Layouts.CheckRange("row at position", at, 0, Rows - 1, rows[at]);
            if (seen[row]) throw Layouts.Malformed($"row at position {at}", "each row once", $"row {row} again");
            seen[row] = true;
        }
    }
}
