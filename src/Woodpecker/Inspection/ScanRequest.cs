using MiniMilvus.Core;

namespace MiniMilvus.Woodpecker.Inspection;

/// <param name="Known">The known confirmed position, exclusive.</param>
/// <param name="IsFinished">The segment has ended, so a missing footer is damage.</param>
/// <param name="Payloads">False reads headers only.</param>
/// <param name="IsKnown">The segment has a metadata record.</param>
/// <param name="SealedAs">The sealed copy named in the metadata, if any.</param>
/// <param name="Replicas">The log stores named in the metadata, if any.</param>
internal readonly record struct ScanRequest(
    LogPosition Known, bool IsFinished, bool Payloads, bool IsKnown, string? SealedAs, string? Replicas = null);
