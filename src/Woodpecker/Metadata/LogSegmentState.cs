using System.Text.Json.Serialization;

namespace MiniMilvus.Woodpecker.Metadata;

/// <summary>
/// The lifecycle of a segment, which only advances in the order listed (W8). Sealed means compacted; segments on a local disk need no
/// compaction and skip that state.
/// </summary>
[JsonConverter(typeof(JsonStringEnumConverter<LogSegmentState>))]
internal enum LogSegmentState
{
    Active,
    Completed,
    Sealed,
    Truncated,
}
