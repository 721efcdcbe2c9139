using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Query;

namespace MiniMilvus.DataNode.Tests.Support;

/// <summary>A deployment in which no query node offers a graph.</summary>
internal sealed class NoGrowingGraphs : IGrowingGraphs
{
    public static NoGrowingGraphs Instance { get; } = new();

    public ValueTask<GrowingGraph?> ExportAsync(SegmentRecord segment, IndexRecord index, CancellationToken ct) =>
        ValueTask.FromResult<GrowingGraph?>(null);
}
