using MiniMilvus.Core;

namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>Read-only access to log storage (a folder or a bucket) for inspection. Throws Unavailable.</summary>
internal interface ILogPlace
{
    /// <summary>The storage unit of a segment, for messages: "a file".</summary>
    string Kept { get; }

    /// <summary>Lists the logs that have stored data.</summary>
    ValueTask<IReadOnlyCollection<string>> ListAsync(CancellationToken ct);

    /// <summary>Returns the stored size by segment number, or null if the log has no stored data.</summary>
    ValueTask<SortedDictionary<long, long>?> SegmentsAsync(string log, CancellationToken ct);

    /// <summary>Returns the size of a replicated segment, or null if no log store responds.</summary>
    ValueTask<long?> SizeAsync(string log, long segment, string replicas, CancellationToken ct) => default;

    /// <summary>Returns null if the segment has no stored data.</summary>
    ValueTask<ISegmentScan?> OpenAsync(string log, long segment, ScanRequest request, CancellationToken ct);

    /// <summary>The highest confirmed position recorded in the segment's blocks, or Beginning.</summary>
    ValueTask<LogPosition> ClaimAsync(string log, long segment, CancellationToken ct);

    /// <summary>Describes any damage to the log's epoch file; null if there is none.</summary>
    ValueTask<string?> FindFenceProblemAsync(string log, CancellationToken ct);
}
