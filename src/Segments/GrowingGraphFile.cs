using System.Buffers;
using System.Buffers.Binary;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Segments;

/// <summary>
/// The graph that a query node saves of a segment while it grows, in the frame of <see cref="SealedFile"/> (magic "MMGROWTH", subject = the
/// segment). It saves work and nothing else: whoever cannot use it links the rows again.
/// </summary>
public static class GrowingGraphFile
{
    public const int FormatVersion = 1;
    private const int NoteBytes = 20;
    private static ReadOnlySpan<byte> Magic => "MMGROWTH"u8;

    /// <summary>The file around the links, which are not copied.</summary>
    public static ReadOnlySequence<byte> Encode(SegmentId segment, GraphKind kind, GrowingGraph graph)
    {
        Span<byte> note = stackalloc byte[NoteBytes];
        BinaryPrimitives.WriteInt32LittleEndian(note, graph.Rows);
        BinaryPrimitives.WriteUInt32LittleEndian(note[4..], graph.Checksum);
        BinaryPrimitives.WriteInt32LittleEndian(note[8..], (int)kind.Metric);
        BinaryPrimitives.WriteInt32LittleEndian(note[12..], kind.M);
        BinaryPrimitives.WriteInt32LittleEndian(note[16..], kind.EfConstruction);
        return SealedFile.Around([graph.Links], Magic, FormatVersion, segment.Value, note);
    }

    /// <summary>Throws Corrupted with the name where the file is damaged or of another segment.</summary>
    public static (GraphKind Kind, GrowingGraph Graph) Decode(ReadOnlyMemory<byte> file, SegmentId segment, string name)
    {
        var links = SealedFile.Open(file, Magic, FormatVersion, segment.Value, name);
        var note = file.Span.Slice(SealedFile.NoteAt, NoteBytes);
        var kind = new GraphKind(
            (MetricType)BinaryPrimitives.ReadInt32LittleEndian(note[8..]), BinaryPrimitives.ReadInt32LittleEndian(note[12..]),
            BinaryPrimitives.ReadInt32LittleEndian(note[16..]));
        var rows = BinaryPrimitives.ReadInt32LittleEndian(note);
        return rows >= 0
            ? (kind, new GrowingGraph(rows, BinaryPrimitives.ReadUInt32LittleEndian(note[4..]), links))
            : throw MiniMilvusException.Corrupted($"{name}: expected rows ≥ 0, found {rows}");
    }
}
