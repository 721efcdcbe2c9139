using System.Text.Json.Serialization;
using MiniMilvus.Core;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Segments.Backups;

/// <summary>Rows of one partition of one shard, in the order of their ticks.</summary>
/// <param name="ManifestPath">Of a segment as a data folder has it (docs/formats/segment.md).</param>
/// <param name="Checksum">CRC32C of that manifest, so that files of two backups do not mix.</param>
public sealed record BackupSegment(
    string ManifestPath, uint Checksum, VChannel Channel, PartitionId Partition, int Rows, Timestamp MinTick, Timestamp MaxTick)
{
    /// <summary>The total size of the columns, which shows without the manifest that none is lost. Zero before 0.9.0.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long Bytes { get; init; }
}
