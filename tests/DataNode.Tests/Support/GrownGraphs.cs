using System.Buffers;
using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Query;
using MiniMilvus.Index;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Quantized.Building;
using MiniMilvus.Index.Vectors;
using MiniMilvus.Storage.Checksums;

namespace MiniMilvus.DataNode.Tests.Support;

/// <summary>A query node that has linked all rows of some segments.</summary>
internal sealed class GrownGraphs : IGrowingGraphs
{
    private readonly ConcurrentDictionary<SegmentId, GrowingGraph?> _graphs = [];

    public LinkedRows Grow(SegmentId segment, ContiguousVectors rows, HnswOptions options)
    {
        var graph = GrowingIndex.Create(rows, options);
        graph.AddUpTo(rows.Count, rowsPerYield: 64, default);
        var links = new ArrayBufferWriter<byte>();
        graph.WriteTo(links);
        _graphs[segment] = new GrowingGraph(rows.Count, Crc32C.Of(MemoryMarshal.AsBytes(rows.Values.Span)), links.WrittenMemory);
        return LinkedRows.Read(links.WrittenSpan, rows, options);
    }

    public ValueTask<GrowingGraph?> ExportAsync(SegmentRecord segment, IndexRecord index, CancellationToken ct) =>
        ValueTask.FromResult(_graphs.GetValueOrDefault(segment.Id));
}
