using System.Buffers;
using System.Buffers.Binary;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Hnsw;

// The serialized format (version 1, little-endian):
//   header        u8 version, u8 metric (0 L2, 1 IP, 2 cosine), i32 dimension, i32 rows, i32 M, i32 efConstruction, u64 seed,
//                 i32 entry row (−1 if the graph is empty)
//   levels        for each row: u8 top level
//   duplicates    i32 count, then that many pairs: i32 row, i32 next row with the same vector
//   level 0       for each row: its neighbor list
//   upper levels  for each row: its neighbor lists from level 1 to its top level
// A neighbor list is a u16 count followed by that many i32 rows. Vectors and checksums are not part of this format.
public sealed partial class HnswGraph
{
    private const byte FormatVersion = 1;
    private const int HeaderBytes = 1 + 1 + 4 * 4 + 8 + 4;

    /// <summary>Serializes the graph. Must not run during an insert.</summary>
    public override void WriteTo(IBufferWriter<byte> writer)
    {
        using MemoryHandle pin = PinIdleLinks("save");
        int rows = _count;
        Span<byte> header = writer.GetSpan(HeaderBytes);
        header[0] = FormatVersion;
        header[1] = MetricByte(Source.Space.Metric);
        BinaryPrimitives.WriteInt32LittleEndian(header[2..], Source.Space.Dimension);
        BinaryPrimitives.WriteInt32LittleEndian(header[6..], rows);
        BinaryPrimitives.WriteInt32LittleEndian(header[10..], Options.M);
        BinaryPrimitives.WriteInt32LittleEndian(header[14..], Options.EfConstruction);
        BinaryPrimitives.WriteUInt64LittleEndian(header[18..], Options.Seed);
        BinaryPrimitives.WriteInt32LittleEndian(header[26..], _entry);
        writer.Advance(HeaderBytes);
        writer.Write(_links.Levels.AsSpan(0, rows));
        WriteDuplicates(writer, rows);
        for (int row = 0; row < rows; row++) WriteList(writer, _links.List(row, 0));
        for (int row = 0; row < rows; row++)
        {
            for (int level = 1; level <= _links.Levels[row]; level++) WriteList(writer, _links.List(row, level));
        }
    }

    /// <summary>
    /// Reads a graph that covers a prefix of the source. The rest can be added later. Every field is validated, so any input yields either
    /// a graph that is safe to search or an <see cref="InvalidDataException"/>.
    /// </summary>
    public static HnswGraph ReadBegun(ReadOnlySpan<byte> bytes, VectorSource source)
    {
        if (bytes.Length < HeaderBytes) throw Malformed("header bytes", $"{HeaderBytes} or more", bytes.Length);
        Expect("version", FormatVersion, bytes[0]);
        Expect("metric", MetricByte(source.Space.Metric), bytes[1]);
        Expect("dimension", source.Space.Dimension, BinaryPrimitives.ReadInt32LittleEndian(bytes[2..]));
        int rows = CheckRange("rows", 0, source.Count, BinaryPrimitives.ReadInt32LittleEndian(bytes[6..]));
        int m = CheckRange("M", 2, 2048, BinaryPrimitives.ReadInt32LittleEndian(bytes[10..]));
        int efConstruction = CheckRange("efConstruction", 1, 32768, BinaryPrimitives.ReadInt32LittleEndian(bytes[14..]));
        ulong seed = BinaryPrimitives.ReadUInt64LittleEndian(bytes[18..]);
        int entry = BinaryPrimitives.ReadInt32LittleEndian(bytes[26..]);
        if (rows == 0) Expect("entry row", NoEntry, entry);
        else CheckRange("entry row", 0, rows - 1, entry);

        ReadOnlySpan<byte> rest = bytes[HeaderBytes..];
        if (rest.Length < rows) throw Malformed("levels", $"{rows} bytes", rest.Length);
        byte[] levels = rest[..rows].ToArray();
        rest = rest[rows..];
        long lists = rows;
        foreach (byte level in levels) lists += CheckRange("level", 0, HnswLevels.LevelMax, level);
        // Each list takes at least two bytes. Reject input that is too short before allocating memory for the lists.
        if (rest.Length < lists * sizeof(ushort)) throw Malformed("lists", $"{lists * sizeof(ushort)} bytes or more", rest.Length);

        var options = new HnswOptions { M = m, EfConstruction = efConstruction, Seed = seed };
        HnswGraph graph;
        try
        {
            graph = new HnswGraph(source, options, levels);
        }
        catch (ArgumentOutOfRangeException e)
        {
            throw new InvalidDataException($"HNSW graph: too large to load: {e.Message}", e);
        }

        try
        {
            graph.ReadLinks(rest, entry);
            return graph;
        }
        catch
        {
            graph.Free();
            throw;
        }
    }

    private void ReadLinks(ReadOnlySpan<byte> rest, int entry)
    {
        (byte[] levels, int rows) = (_links.Levels, _links.Capacity);
        BitSet duplicates = ReadDuplicates(ref rest);
        if (rows > 0 && duplicates[entry]) throw Malformed("entry row", "a graph node", $"duplicate row {entry}");
        for (int row = 0; row < rows; row++) ReadList(ref rest, duplicates, levels, row, 0, _links.List(row, 0));
        for (int row = 0; row < rows; row++)
        {
            for (int level = 1; level <= levels[row]; level++)
                ReadList(ref rest, duplicates, levels, row, level, _links.List(row, level));
        }

        Expect("bytes after the lists", 0, rest.Length);
        _entry = entry;
        Volatile.Write(ref _count, rows);
    }

    private static void WriteList(IBufferWriter<byte> writer, ReadOnlySpan<int> list)
    {
        int count = GraphLinks.CountOf(list), bytes = sizeof(ushort) + count * sizeof(int);
        Span<byte> target = writer.GetSpan(bytes);
        BinaryPrimitives.WriteUInt16LittleEndian(target, (ushort)count);
        for (int i = 0; i < count; i++) BinaryPrimitives.WriteInt32LittleEndian(target[(sizeof(ushort) + i * sizeof(int))..], list[i]);
        writer.Advance(bytes);
    }

    private void WriteDuplicates(IBufferWriter<byte> writer, int rows)
    {
        BinaryPrimitives.WriteInt32LittleEndian(writer.GetSpan(sizeof(int)), _links.DuplicateCount);
        writer.Advance(sizeof(int));
        for (int row = 0; row < rows; row++)
        {
            if (_links.NextDuplicate(row) < 0) continue;
            Span<byte> pair = writer.GetSpan(2 * sizeof(int));
            BinaryPrimitives.WriteInt32LittleEndian(pair, row);
            BinaryPrimitives.WriteInt32LittleEndian(pair[sizeof(int)..], _links.NextDuplicate(row));
            writer.Advance(2 * sizeof(int));
        }
    }

    private BitSet ReadDuplicates(ref ReadOnlySpan<byte> rest)
    {
        var duplicates = new BitSet(_links.Capacity);
        if (rest.Length < sizeof(int)) throw Malformed("duplicates", "a count", $"{rest.Length} bytes");
        int count = CheckRange("duplicates", 0, Math.Max(0, _links.Capacity - 1), BinaryPrimitives.ReadInt32LittleEndian(rest));
        rest = rest[sizeof(int)..];
        if (rest.Length < count * 2L * sizeof(int)) throw Malformed("duplicates", $"{count} pairs", $"{rest.Length} bytes");
        int previous = -1;
        for (int i = 0; i < count; i++, rest = rest[(2 * sizeof(int))..])
        {
            int row = CheckRange("duplicated row", previous + 1, _links.Capacity - 1, BinaryPrimitives.ReadInt32LittleEndian(rest));
            // The rows of a duplicate chain must ascend, which rules out cycles. They must also have equal vectors and belong to no other
            // chain; otherwise, a search would return wrong distances or the same row twice.
            int next = CheckRange(
                $"duplicate of row {row}", row + 1, _links.Capacity - 1, BinaryPrimitives.ReadInt32LittleEndian(rest[sizeof(int)..]));
            if (duplicates[next] || !Source.Row(row).SequenceEqual(Source.Row(next)))
                throw Malformed($"duplicate of row {row}", "a row with the same vector not chained to another", $"row {next}");
            duplicates[next] = true;
            _links.AddDuplicate(row, next);
            previous = row;
        }

        return duplicates;
    }

    private static void ReadList(ref ReadOnlySpan<byte> rest, BitSet duplicates, byte[] levels, int row, int level, Span<int> slots)
    {
        if (rest.Length < sizeof(ushort)) throw Malformed("list", "a count", $"{rest.Length} bytes");
        int count = CheckRange("list length", 0, slots.Length, BinaryPrimitives.ReadUInt16LittleEndian(rest));
        rest = rest[sizeof(ushort)..];
        if (rest.Length < count * sizeof(int)) throw Malformed("list", $"{count} rows", $"{rest.Length} bytes");
        for (int i = 0; i < count; i++)
        {
            int neighbor = CheckRange("neighbor", 0, levels.Length - 1, BinaryPrimitives.ReadInt32LittleEndian(rest[(i * sizeof(int))..]));
            if (neighbor == row || levels[neighbor] < level || duplicates[neighbor])
                throw Malformed(
                    $"neighbor of row {row}", $"another graph node of level {level} or above",
                    $"row {neighbor} of level {levels[neighbor]}");
            slots[i] = neighbor;
        }

        rest = rest[(count * sizeof(int))..];
    }

    private static byte MetricByte(MetricType metric) => metric switch
    {
        MetricType.L2 => 0,
        MetricType.IP => 1,
        _ => 2,
    };

    private static void Expect(string what, int expected, int found)
    {
        if (expected != found) throw Malformed(what, expected, found);
    }

    private static int CheckRange(string what, int low, int high, int found) =>
        found >= low && found <= high ? found : throw Malformed(what, low == high ? low : $"{low}..{high}", found);

    private static InvalidDataException Malformed(string what, object expected, object found) =>
        new($"HNSW graph: {what}: expected {expected}, found {found}");
}
