using Microsoft.Extensions.Configuration;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Segments.Compaction;

/// <summary>What holds for every role (configuration section <c>Common</c>).</summary>
public sealed record RetentionOptions
{
    /// <summary>
    /// Rows that were deleted this long ago may be left out by a compaction; reads of an earlier time are refused from then on (Q7).
    /// </summary>
    [TimeRange("00:00:00", "365.00:00:00")]
    public TimeSpan RetentionDuration { get; init; } = TimeSpan.FromSeconds(10);
}
