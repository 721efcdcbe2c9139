using MiniMilvus.Core;

namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>The options for scanning a segment, and what is already known about that segment.</summary>
/// <param name="Confirmed">All entries before this position are known to be confirmed.</param>
/// <param name="IsFinished">The segment has ended, so a missing footer is damage.</param>
/// <param name="ReadPayloads">Whether to read and verify payloads as well as headers.</param>
/// <param name="Segment">Says where the segment is stored. Only a scan of a file can do without it.</param>
internal readonly record struct ScanRequest(LogPosition Confirmed, bool IsFinished, bool ReadPayloads, SegmentInspection? Segment = null);
