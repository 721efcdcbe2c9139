using System.Text.Json.Serialization;
using MiniMilvus.Core;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Segments;

/// <summary>One column file of a segment. <see cref="Checksum"/> is the CRC32C of the whole object.</summary>
public sealed record SegmentFile(FieldId Field, DataType Type, string Path, long Bytes, uint Checksum)
{
    /// <summary>The encoded block table (docs/formats/blocks.md). Empty if the file can only be read whole.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public ReadOnlyMemory<byte> Blocks { get; init; }

    /// <summary>Whether the file is stored in its manifest's object, which <see cref="Path"/> then names.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsEmbedded { get; init; }

    /// <summary>Compares block tables by content.</summary>
    public bool Equals(SegmentFile? other) => other is not null && Blocks.Span.SequenceEqual(other.Blocks.Span)
        && (Field, Type, Path, Bytes) == (other.Field, other.Type, other.Path, other.Bytes)
        && (Checksum, IsEmbedded) == (other.Checksum, other.IsEmbedded);

    public override int GetHashCode() => (int)Checksum;
}
