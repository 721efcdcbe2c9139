using System.Text.Json.Serialization;

namespace MiniMilvus.Core.Catalog;

/// <summary>An index file built for a segment.</summary>
public sealed record SegmentIndexRecord(long IndexId, FieldId Field, string Path, long Bytes)
{
    /// <summary>The length of the head of the accompanying cold index; 0 if there is none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int ColdHeadBytes { get; init; }

    /// <summary>The length of the whole cold index; 0 if there is none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long ColdBytes { get; init; }

    /// <summary>The file was moved from a folder to a bucket, and no data node has added its cold index yet.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool AwaitsCold { get; init; }
}
