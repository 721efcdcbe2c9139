using System.Buffers.Binary;
using System.Numerics.Tensors;
using System.Runtime.InteropServices;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Sealed;
using MiniMilvus.Storage.Checksums;

namespace MiniMilvus.Index.Cold;

/// <summary>The header and section offsets of a cold index (docs/formats/cold-index.md).</summary>
internal readonly record struct ColdLayout(VectorSpace Space, int Rows, int Lists, uint ColumnChecksum)
{
    public const int ListsMax = 256;
    public const int HeaderBytes = 36;
    private const int Version = 1;
    private const int ChecksumOffset = 12;
    private const int EntryBytes = 12;

    private static ReadOnlySpan<byte> Magic => "MMCOLDIX"u8;

    /// <summary>The number of bits in a quantized vector: one per dimension, rounded up to a multiple of 64.</summary>
    public int Bits => (Space.Dimension + 63) / 64 * 64;

    public int RecordBytes => ResidualCode.PrefixBytes + (Bits / 8);

    public int OriginOffset => HeaderBytes + (Lists * EntryBytes);

    /// <summary>The size of the head, which is everything before the lists: header, directory, origin and centroids.</summary>
    public int HeadBytes => CentroidOffset(Lists);

    public int CentroidOffset(int list) => OriginOffset + (Bits * sizeof(float)) + (list * Bits * sizeof(ushort));

    /// <summary>
    /// Stores a centroid in bfloat16, as its difference from a reference vector (the origin). Storing the difference preserves precision
    /// when all vectors are far from zero.
    /// </summary>
    public void WriteCentroid(Span<byte> head, int list, ReadOnlySpan<float> centroid)
    {
        ReadOnlySpan<float> origin = MemoryMarshal.Cast<byte, float>(head[OriginOffset..]);
        Span<ushort> deltas = MemoryMarshal.Cast<byte, ushort>(head[CentroidOffset(list)..]);
        for (int i = 0; i < centroid.Length; i++) deltas[i] = (ushort)(BitConverter.SingleToUInt32Bits(centroid[i] - origin[i]) >> 16);
    }

    public void ReadCentroid(ReadOnlySpan<byte> head, int list, Span<float> centroid)
    {
        ReadOnlySpan<float> origin = MemoryMarshal.Cast<byte, float>(head[OriginOffset..]);
        ReadOnlySpan<ushort> deltas = MemoryMarshal.Cast<byte, ushort>(head[CentroidOffset(list)..]);
        Span<uint> bits = MemoryMarshal.Cast<float, uint>(centroid);
        TensorPrimitives.ConvertTruncating(deltas[..bits.Length], bits);
        TensorPrimitives.ShiftLeft<uint>(bits, 16, bits);
        TensorPrimitives.Add(origin[..bits.Length], centroid, centroid);
    }

    /// <summary>
    /// Completes the file by writing the header, the directory and two checksums. One covers the head; the other covers the whole file and
    /// is verified by storage scrubs.
    /// </summary>
    public void Seal(Span<byte> file, ReadOnlySpan<Entry> directory)
    {
        ReadOnlySpan<int> header = [Version, 0, Layouts.NumberOf(Space.Metric), Space.Dimension, Rows, Lists, (int)ColumnChecksum];
        Magic.CopyTo(file);
        MemoryMarshal.AsBytes(header).CopyTo(file[Magic.Length..]);
        MemoryMarshal.AsBytes(directory).CopyTo(file[HeaderBytes..]);
        BinaryPrimitives.WriteUInt32LittleEndian(file[ChecksumOffset..], Crc32C.Of(file[(ChecksumOffset + sizeof(uint))..HeadBytes]));
        BinaryPrimitives.WriteUInt32LittleEndian(file[^sizeof(uint)..], Crc32C.Of(file[..^sizeof(uint)]));
    }

    /// <summary>Parses and verifies the head at the start of the bytes.</summary>
    public static ColdLayout Parse(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < HeaderBytes || !bytes.StartsWith(Magic))
            throw Layouts.Malformed("header", $"{HeaderBytes} bytes that begin with MMCOLDIX", $"{bytes.Length} other bytes");
        Layouts.CheckRange("version", Version, Version, Layouts.ReadInt32(bytes, 8));
        int dimension = Layouts.CheckRange("dimension", 1, VectorSpace.DimensionMax, Layouts.ReadInt32(bytes, 20));
        var layout = new ColdLayout(
            new VectorSpace(Layouts.MetricOf(Layouts.ReadInt32(bytes, 16)), dimension),
            Layouts.ReadInt32(bytes, 24),
            Layouts.CheckRange("lists", 0, ListsMax, Layouts.ReadInt32(bytes, 28)),
            (uint)Layouts.ReadInt32(bytes, 32));
        if (bytes.Length < layout.HeadBytes) throw Layouts.Malformed("head bytes", layout.HeadBytes, bytes.Length);
        Verify("the head", bytes[(ChecksumOffset + sizeof(uint))..layout.HeadBytes], (uint)Layouts.ReadInt32(bytes, ChecksumOffset));
        return layout;
    }

    public static void Verify(string what, ReadOnlySpan<byte> bytes, uint expected)
    {
        uint found = Crc32C.Of(bytes);
        if (found != expected) throw Layouts.Malformed($"checksum of {what}", $"{expected:x8}", $"{found:x8}");
    }

    /// <summary>A list's directory entry. Norm is the mean norm of its vectors.</summary>
    [StructLayout(LayoutKind.Sequential)]
    public readonly record struct Entry(int Rows, uint Checksum, float Norm);
}
