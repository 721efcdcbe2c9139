using MiniMilvus.Segments;

namespace MiniMilvus.Maintenance.Recovery;

/// <summary>What is left of a damaged segment.</summary>
/// <param name="Rows">Null if no row is left.</param>
/// <param name="LostRows">An upper bound, because it includes deleted rows.</param>
/// <param name="SchemaVersion">The version whose fields the rows have.</param>
internal sealed record RecoveredSegment(CommittedRows? Rows, long LostRows, int SchemaVersion)
{
    /// <summary>Whether these are the segment's rows in their original order, so that its indexes remain valid.</summary>
    public bool IsIdentical { get; init; }
}
