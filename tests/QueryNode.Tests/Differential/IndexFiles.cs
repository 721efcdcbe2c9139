using System.Buffers;
using System.Collections.Concurrent;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Texts;
using MiniMilvus.Index.Cold;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Ivf;
using MiniMilvus.Index.Postings;
using MiniMilvus.Index.Quantized.Building;
using MiniMilvus.Index.Vectors;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.QueryNode.Tests.Differential;

/// <summary>Writes index files as a data node does, in the format that a state calls for.</summary>
internal static class IndexFiles
{
    private static readonly ConcurrentDictionary<(SegmentId, FieldId, State), Task<ReadOnlyMemory<byte>>> s_built = [];

    public static async Task<SegmentIndexRecord> WriteAsync(World world, SegmentRecord segment, IndexRecord index, State state)
    {
        var reader = await SegmentReader.OpenAsync(world.Objects, segment.ManifestPath, default);
        var (column, indexed) = (await reader.ReadColumnAsync(index.Field, default), reader.Indexed(index.Field));
        var format = state == State.ColdLists ? State.Lists : state > State.Lists ? State.Graph : state;
        var content = await s_built.GetOrAdd((segment.Id, index.Field, format), _ => BuildAsync(column, index, format, world.Pool));
        var path = ObjectPaths.IndexFile(segment.Collection, segment.Partition, segment.Id, index.Id, 1);
        var record = new SegmentIndexRecord(
            index.Id, index.Field, path, await IndexFile.WriteAsync(world.Objects, path, index.Id, indexed, content, default));
        if (state < State.ColdIndex || (column is SparseVectorColumn && index.Metric != MetricType.BM25))
        {
            return record;
        }

        var (file, head) = column is FloatVectorColumn
            ? await ColdIndexBuilder.BuildAsync(ContiguousVectors.Of(index.Metric, column), indexed.Checksum, world.Pool, 1, default)
            : await ColdPostingsWriter.BuildAsync(column, content, indexed.Checksum, world.Pool, default);
        await world.Objects.PutAsync(ObjectPaths.ColdIndexOf(path), new ReadOnlySequence<byte>(file), PutCondition.Always, default);
        return record with { ColdHeadBytes = head, ColdBytes = file.Length };
    }

    private static async Task<ReadOnlyMemory<byte>> BuildAsync(Column column, IndexRecord index, State format, TestPool pool)
    {
        return (column, format) switch
        {
            (SparseVectorColumn sparse, _) => await PostingFile.BuildAsync(sparse.Values, pool, default),
            (StringColumn texts, _) =>
                await TextPostingsWriter.BuildAsync(texts, TextAnalyzer.Of(Dataset.Schema.Find(index.Field)!), pool, default),
            (_, State.Lists) => await ListsBuilder.BuildAsync(Source(), new IvfOptions(), pool, 1, default),
            (_, State.QuantizedGraph) =>
                Assert.NotNull(await QuantizedGraphBuilder.BuildAsync(Source(), new HnswOptions(), null, pool, 1, default)),
            _ => HnswGraph.Build(Source(), new HnswOptions(), default).Seal(),
        };

        ContiguousVectors Source() => ContiguousVectors.Of(index.Metric, column);
    }
}
