using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.InteropServices;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Sealed;

/// <summary>Serializes an <see cref="HnswGraph"/> as a sealed graph, reordering the nodes for locality.</summary>
internal sealed class GraphWriter
{
    /// <summary>Keeps the pieces off the large object heap, which is seldom collected.</summary>
    private const int PieceBytes = 80_000;

    private readonly VectorSource _source;
    private readonly GraphLinks _links;
    private readonly GraphLayout _layout;
    private readonly int[] _rowOf;
    private readonly int[] _nodeOf;

    // The sorted nodes of each upper level, starting at level 1.
    private readonly List<int[]> _levels = [];

    public GraphWriter(VectorSource source, GraphLinks links, HnswOptions options, int rows, int entryRow)
    {
        _source = source;
        _links = links;
        _rowOf = NodeOrder.RowsOf(links, rows);
        _nodeOf = new int[rows];
        for (int node = 0; node < rows; node++) _nodeOf[_rowOf[node]] = node;
        int topLevel = rows == 0 ? 0 : links.Levels[entryRow];
        for (int level = 1; level <= topLevel; level++)
            _levels.Add(
            [
                .. Enumerable.Range(0, rows)
                    .Where(node => links.Levels[_rowOf[node]] >= level && IsLinked(_rowOf[node], entryRow, level)),
            ]);
        int entry = rows == 0 ? -1 : topLevel == 0 ? _nodeOf[entryRow] : IndexInLevel(topLevel, _nodeOf[entryRow]);
        _layout = new GraphLayout
        {
            Metric = source.Space.Metric,
            Dimension = source.Space.Dimension,
            Rows = rows,
            M = options.M,
            EfConstruction = options.EfConstruction,
            Levels = topLevel,
            Seed = options.Seed,
            Entry = entry,
            HasDuplicates = links.DuplicateCount > 0,
            UpperBytes = (4L * topLevel) + _levels.Sum(l => 4L * l.Length * (2 + options.M)),
        };
        if (_layout.TotalBytes > Array.MaxLength)
            throw new InvalidOperationException($"expected a graph of at most {Array.MaxLength} bytes, found {_layout.TotalBytes}");
    }

    /// <summary>The offset of the small sections that follow the records.</summary>
    private int TailOffset => (int)GraphLayout.RecordsOffset + (_rowOf.Length * _layout.RecordBytes);

    public byte[] Write()
    {
        var bytes = new byte[_layout.TotalBytes];
        _layout.Encode(bytes);
        WriteRecords(0, bytes.AsSpan((int)GraphLayout.RecordsOffset..TailOffset));
        WriteTail(bytes.AsSpan(TailOffset));
        return bytes;
    }

    /// <summary>The bytes of <see cref="Write"/>. Reading a piece reads the source and the links, which must not change.</summary>
    public ReadOnlyMemory<byte>[] WriteLazily()
    {
        (byte[] header, byte[] tail) = (new byte[GraphLayout.RecordsOffset], new byte[_layout.TotalBytes - TailOffset]);
        _layout.Encode(header);
        WriteTail(tail);
        (var pieces, int step) = (new LazyPieces(), Math.Max(1, PieceBytes / _layout.RecordBytes));
        return [header, .. Enumerable.Range(0, (_rowOf.Length + step - 1) / step).Select(i => RecordsFrom(i * step)), tail];

        ReadOnlyMemory<byte> RecordsFrom(int node) =>
            pieces.Create(Math.Min(step, _rowOf.Length - node) * _layout.RecordBytes, bytes => WriteRecords(node, bytes));
    }

    private void WriteRecords(int firstNode, Span<byte> to)
    {
        using MemoryHandle pin = _links.Memory.Pin();
        for (int node = firstNode; !to.IsEmpty; node++, to = to[_layout.RecordBytes..])
        {
            MemoryMarshal.AsBytes(_source.Row(_rowOf[node])).CopyTo(to);
            WriteLinks(_links.List(_rowOf[node], 0), 0, to.Slice(_layout.LinksOffset, 2 * _layout.M * sizeof(int)));
        }
    }

    private void WriteTail(Span<byte> bytes)
    {
        for (int node = 0; node < _rowOf.Length; node++)
        {
            WriteInt32(bytes, _layout.RowsOffset, node, _rowOf[node]);
            if (_layout.HasNorms)
                WriteInt32(bytes, _layout.NormsOffset, node, BitConverter.SingleToInt32Bits(_source.InverseNorms[_rowOf[node]]));
            if (_layout.HasDuplicates)
                WriteInt32(bytes, _layout.DuplicatesOffset, node,
                    _links.NextDuplicate(_rowOf[node]) is >= 0 and var next ? _nodeOf[next] : GraphLinks.End);
        }

        WriteUpperLevels(bytes);
    }

    // Whether the row belongs in an upper level. A row that duplicates another's vector may be assigned the level, but has no links there.
    private bool IsLinked(int row, int entryRow, int level) => row == entryRow || _links.List(row, level)[0] >= 0;

    private void WriteUpperLevels(Span<byte> bytes)
    {
        int at = 0;
        foreach (int[] nodes in _levels) WriteInt32(bytes, _layout.UpperOffset, at++, nodes.Length);
        for (int level = 1; level <= _levels.Count; level++)
        {
            foreach (int node in _levels[level - 1])
            {
                WriteInt32(bytes, _layout.UpperOffset, at, node);
                WriteInt32(bytes, _layout.UpperOffset, at + 1, level == 1 ? node : IndexInLevel(level - 1, node));
                WriteLinks(_links.List(_rowOf[node], level), level, Int32At(bytes, _layout.UpperOffset, at + 2));
                at += _layout.UpperInts;
            }
        }
    }

    private void WriteLinks(ReadOnlySpan<int> list, int level, Span<byte> to)
    {
        int count = GraphLinks.CountOf(list);
        for (int i = 0; i < list.Length; i++)
        {
            int link = i >= count ? GraphLinks.End : level == 0 ? _nodeOf[list[i]] : IndexInLevel(level, _nodeOf[list[i]]);
            BinaryPrimitives.WriteInt32LittleEndian(to[(4 * i)..], link);
        }
    }

    private int IndexInLevel(int level, int node) => Array.BinarySearch(_levels[level - 1], node);

    private Span<byte> Int32At(Span<byte> tail, long section, int index) => tail[(int)(section - TailOffset + (4L * index))..];

    private void WriteInt32(Span<byte> tail, long section, int index, int value) =>
        BinaryPrimitives.WriteInt32LittleEndian(Int32At(tail, section, index), value);
}
