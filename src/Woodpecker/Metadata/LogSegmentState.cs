using System.Text.Json.Serialization;

namespace MiniMilvus.Woodpecker.Metadata;

/// <summary>States only move down this list (W8). Local segments need no compaction and skip Sealed.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<LogSegmentState>))]
internal enum LogSegmentState
{
    Active,
    Completed,
    Sealed,
    Truncated,
}
