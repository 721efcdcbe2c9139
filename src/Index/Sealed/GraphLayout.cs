using System.Buffers.Binary;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Index.Sealed;

/// <summary>
/// The header of a sealed graph (docs/formats/graph.md). Section offsets are relative to its start and 64-byte aligned. An absent section
/// has length 0.
/// </summary>
internal sealed record GraphLayout
{
    public const int HeaderBytes = 128;
    public const int Version = 1;
    public const int LevelMax = 30;

    public required MetricType Metric { get; init; }
    public required int Dimension { get; init; }
    public required int Rows { get; init; }
    public required int M { get; init; }
    public required int EfConstruction { get; init; }
    public required int Levels { get; init; }
    public required ulong Seed { get; init; }

    /// <summary>
    /// The entry point, as an index into the top level's records. It is a node number if the graph has no upper levels, and −1 if the graph
    /// is empty.
    /// </summary>
    public required int Entry { get; init; }

    public int VectorBytes => Dimension * sizeof(float);

    /// <summary>Where the links begin in a record.</summary>
    public int LinksOffset => AlignUp(VectorBytes, Layouts.Alignment);

    public int RecordBytes => AlignUp(LinksOffset + (2 * M * sizeof(int)), Layouts.Alignment);

    /// <summary>The number of ints in an upper-level record: the node number, the node's index in the level below, and M links.</summary>
    public int UpperInts => 2 + M;

    public required bool HasDuplicates { get; init; }

    public required long UpperBytes { get; init; }

    public const long RecordsOffset = HeaderBytes;
    public long RowsOffset => Layouts.AlignUp(RecordsOffset + ((long)Rows * RecordBytes));
    public long NormsOffset => Layouts.AlignUp(RowsOffset + (4L * Rows));
    public bool HasNorms => Metric == MetricType.Cosine;
    public long DuplicatesOffset => Layouts.AlignUp(NormsOffset + (HasNorms ? 4L * Rows : 0));
    public long UpperOffset => Layouts.AlignUp(DuplicatesOffset + (HasDuplicates ? 4L * Rows : 0));
    public long TotalBytes => Layouts.AlignUp(UpperOffset + UpperBytes);

    public static ReadOnlySpan<byte> Magic => "MMGRAPH1"u8;

    public void Encode(Span<byte> header)
    {
        header = header[..HeaderBytes];
        header.Clear();
        Magic.CopyTo(header);
        int[] fields =
        [
            Version, 0, Layouts.NumberOf(Metric), Dimension, Rows, M, EfConstruction, Levels, Entry, HasDuplicates ? 1 : 0,
            RecordBytes, LinksOffset,
        ];
        for (int i = 0; i < fields.Length; i++) BinaryPrimitives.WriteInt32LittleEndian(header[(8 + (4 * i))..], fields[i]);
        BinaryPrimitives.WriteUInt64LittleEndian(header[56..], Seed);
        long[] offsets = [RowsOffset, NormsOffset, DuplicatesOffset, UpperOffset, UpperOffset, UpperBytes, TotalBytes];
        for (int i = 0; i < offsets.Length; i++) BinaryPrimitives.WriteInt64LittleEndian(header[(64 + (8 * i))..], offsets[i]);
    }

    /// <summary>Parses a header and verifies its derived fields.</summary>
    public static GraphLayout Parse(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < HeaderBytes || !bytes[..8].SequenceEqual(Magic))
            throw Layouts.Malformed("header", $"{HeaderBytes} bytes that begin with MMGRAPH1", $"{bytes.Length} bytes without it");
        Layouts.CheckRange("version", Version, Version, Layouts.ReadInt32(bytes, 8));
        var layout = new GraphLayout
        {
            Metric = Layouts.MetricOf(Layouts.ReadInt32(bytes, 16)),
            Dimension = Layouts.CheckRange("dimension", 1, Distances.VectorSpace.DimensionMax, Layouts.ReadInt32(bytes, 20)),
            Rows = Layouts.CheckRange("rows", 0, int.MaxValue - 1, Layouts.ReadInt32(bytes, 24)),
            M = Layouts.CheckRange("M", 2, 2048, Layouts.ReadInt32(bytes, 28)),
            EfConstruction = Layouts.CheckRange("efConstruction", 1, 32768, Layouts.ReadInt32(bytes, 32)),
            Levels = Layouts.CheckRange("levels", 0, LevelMax, Layouts.ReadInt32(bytes, 36)),
            Entry = Layouts.ReadInt32(bytes, 40),
            HasDuplicates = Layouts.CheckRange("duplicates flag", 0, 1, Layouts.ReadInt32(bytes, 44)) == 1,
            Seed = BinaryPrimitives.ReadUInt64LittleEndian(bytes[56..]),
            UpperBytes = BinaryPrimitives.ReadInt64LittleEndian(bytes[104..]),
        };
        if (layout.UpperBytes is < 0 or > int.MaxValue) throw Layouts.Malformed("upper bytes", $"0..{int.MaxValue}", layout.UpperBytes);
        if (layout.TotalBytes != bytes.Length) throw Layouts.Malformed("bytes", layout.TotalBytes, bytes.Length);
        Span<byte> reencoded = stackalloc byte[HeaderBytes];
        layout.Encode(reencoded);
        Layouts.CheckHeader(reencoded, bytes);
        return layout;
    }

    private static int AlignUp(int bytes, int alignment) => (bytes + alignment - 1) / alignment * alignment;
}
