using MiniMilvus.Core.Catalog;

namespace MiniMilvus.Core.Query;

/// <summary>
/// The graphs that query nodes have built over segments while these grew. The data node that builds a segment's index goes on from there,
/// so that a row is linked once in its life. Text indexes are handed over in the same way, so that a text is not analyzed again.
/// </summary>
public interface IGrowingGraphs
{
    /// <summary>Takes the graph over: the query node links no further row of the segment.</summary>
    /// <returns>Null where there is none that is as good as the index asks for; then it is built from the first row on.</returns>
    ValueTask<GrowingGraph?> ExportAsync(SegmentRecord segment, IndexRecord index, CancellationToken ct);
}
