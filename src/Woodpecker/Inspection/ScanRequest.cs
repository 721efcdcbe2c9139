using MiniMilvus.Core;

namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>The options for scanning a segment, and what is already known about that segment.</summary>
/// <param name="Confirmed">All entries before this position are known to be confirmed.</param>
/// <param name="IsFinished">The segment has ended, so a missing footer is damage.</param>
/// <param name="ReadPayloads">Whether to read and verify payloads as well as headers.</param>
/// <param name="HasMetadata">The segment has a metadata record.</param>
/// <param name="SealedAs">The sealed copy named in the metadata, if any.</param>
/// <param name="Replicas">The log stores named in the metadata, if any.</param>
internal readonly record struct ScanRequest(
    LogPosition Confirmed, bool IsFinished, bool ReadPayloads, bool HasMetadata, string? SealedAs, string? Replicas = null);
