using System.Buffers.Binary;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Sealed;

namespace MiniMilvus.Index.Quantized;

/// <summary>The header and 64-byte-aligned section offsets of a quantized graph (docs/formats/graph-3.md).</summary>
internal sealed record QuantizedLayout
{
    public const int HeaderBytes = 128;
    public const int Version = 3;

    /// <summary>Below this dimension, quantization saves no space.</summary>
    public const int DimensionMin = 16;

    /// <summary>The largest supported M. A node has up to 2M neighbor slots, which the builder tracks in 64-bit masks.</summary>
    public const int MMax = 32;

    /// <summary>
    /// The search cost per unit of ef, expressed as the number of floats that a scan reads in the same time (about 0.5 µs). It does not
    /// depend on the dimension.
    /// </summary>
    public const int FloatsPerEf = 2048;

    private const int EntriesMax = 512;

    public required MetricType Metric { get; init; }
    public required int Dimension { get; init; }
    public required int Rows { get; init; }
    public required int M { get; init; }
    public required int EfConstruction { get; init; }
    public required ulong Seed { get; init; }

    /// <summary>The typical row norm, to which IP queries are scaled. 1 for COSINE; unused for L2.</summary>
    public required float QueryLength { get; init; }

    /// <summary>For IP, norms are measured from this multiple of the centroid.</summary>
    public float Shift { get; init; }

    public required bool HasDuplicates { get; init; }

    /// <summary>The dimension, rounded up to a multiple of 64.</summary>
    public int Padded => (Dimension + 63) / 64 * 64;

    /// <summary>The number of neighbor slots per node.</summary>
    public int Slots => M <= 16 ? 32 : 64;

    public int CodeBytes => Padded + NodeMetadata.Bytes;
    public int SignBytes => (Padded / 8) + SignFactors.Bytes;
    public int ListBytes => Slots * sizeof(int);

    /// <summary>The size of a row in all sections, including that of duplicates.</summary>
    public int RowBytes => CodeBytes + SignBytes + ListBytes + sizeof(int);

    /// <summary>The number of entry points: half the row count, rounded down to a multiple of 32 and clamped to 32..512.</summary>
    public int Entries => EntriesOf(Rows);

    public const long CodesOffset = HeaderBytes;
    public long ListsOffset => Layouts.AlignUp(CodesOffset + ((long)Rows * CodeBytes));
    public long CentroidOffset => ListsOffset + ((long)Rows * ListBytes);
    public long EntriesOffset => Layouts.AlignUp(CentroidOffset + (4L * Dimension));
    public long SignsOffset => EntriesOffset + (4L * Entries);
    public long DuplicatesOffset => Layouts.AlignUp(SignsOffset + ((long)Rows * SignBytes));
    public long TotalBytes => Layouts.AlignUp(DuplicatesOffset + (HasDuplicates ? 4L * Rows : 0));

    public static ReadOnlySpan<byte> Magic => "MMGRAPH2"u8;

    /// <summary>Whether a quantized graph supports this dimension and M, and would fit in one byte array.</summary>
    /// <remarks>IP always prefers it, because full-precision HNSW cannot remove an offset that all rows share.</remarks>
    public static bool Serves(VectorSpace space, HnswOptions options, int rows) =>
        (space.Metric == MetricType.IP || (space.Dimension >= DimensionMin && options.M <= MMax)) && rows > 0
        && Of(space, options, rows).TotalBytes <= Array.MaxLength - Layouts.Alignment;

    public static QuantizedLayout Of(VectorSpace space, HnswOptions options, int rows) => new()
    {
        Metric = space.Metric,
        Dimension = space.Dimension,
        Rows = rows,
        M = Math.Min(options.M, MMax),
        EfConstruction = options.EfConstruction,
        Seed = options.Seed,
        QueryLength = 1,
        HasDuplicates = true,
    };

    public static int EntriesOf(int rows) => Math.Clamp(rows / 64 * 32, 32, EntriesMax);

    public void Encode(Span<byte> header)
    {
        header = header[..HeaderBytes];
        header.Clear();
        Magic.CopyTo(header);
        int[] fields =
        [
            Version, Layouts.NumberOf(Metric), Dimension, Rows, M, EfConstruction, HasDuplicates ? 1 : 0, CodeBytes, ListBytes,
            Padded, Slots, Entries,
        ];
        for (int i = 0; i < fields.Length; i++) BinaryPrimitives.WriteInt32LittleEndian(header[(8 + (4 * i))..], fields[i]);
        BinaryPrimitives.WriteUInt64LittleEndian(header[56..], Seed);
        long[] offsets = [ListsOffset, CentroidOffset, EntriesOffset, SignsOffset, DuplicatesOffset, TotalBytes];
        for (int i = 0; i < offsets.Length; i++) BinaryPrimitives.WriteInt64LittleEndian(header[(64 + (8 * i))..], offsets[i]);
        BinaryPrimitives.WriteSingleLittleEndian(header[112..], QueryLength);
        BinaryPrimitives.WriteSingleLittleEndian(header[116..], Shift);
    }

    /// <summary>Parses a header and verifies its derived fields.</summary>
    public static QuantizedLayout Parse(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < HeaderBytes || !bytes[..8].SequenceEqual(Magic))
            throw Layouts.Malformed("header", $"{HeaderBytes} bytes that begin with MMGRAPH2", $"{bytes.Length} bytes without it");
        Layouts.CheckRange("version", Version, Version, Layouts.ReadInt32(bytes, 8));
        var layout = new QuantizedLayout
        {
            Metric = Layouts.MetricOf(Layouts.ReadInt32(bytes, 12)),
            Dimension = Layouts.CheckRange("dimension", 1, VectorSpace.DimensionMax, Layouts.ReadInt32(bytes, 16)),
            Rows = Layouts.CheckRange("rows", 1, int.MaxValue - 1, Layouts.ReadInt32(bytes, 20)),
            M = Layouts.CheckRange("M", 2, MMax, Layouts.ReadInt32(bytes, 24)),
            EfConstruction = Layouts.CheckRange("efConstruction", 1, HnswOptions.EfConstructionMax, Layouts.ReadInt32(bytes, 28)),
            HasDuplicates = Layouts.CheckRange("duplicates flag", 0, 1, Layouts.ReadInt32(bytes, 32)) == 1,
            Seed = BinaryPrimitives.ReadUInt64LittleEndian(bytes[56..]),
            QueryLength = BinaryPrimitives.ReadSingleLittleEndian(bytes[112..]),
            Shift = BinaryPrimitives.ReadSingleLittleEndian(bytes[116..]),
        };
        if (layout.TotalBytes != bytes.Length) throw Layouts.Malformed("bytes", layout.TotalBytes, bytes.Length);
        if (!float.IsFinite(layout.QueryLength)) throw Layouts.Malformed("query norm", "a finite number", layout.QueryLength);
        if (layout.Shift is not (>= 0 and <= 1)) throw Layouts.Malformed("shift", "0..1", layout.Shift);
        Span<byte> reencoded = stackalloc byte[HeaderBytes];
        layout.Encode(reencoded);
        Layouts.CheckHeader(reencoded, bytes);
        return layout;
    }
}
