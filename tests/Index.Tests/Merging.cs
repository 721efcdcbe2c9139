using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Quantized;
using MiniMilvus.Index.Quantized.Building;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Tests;

internal static class Merging
{
    /// <summary>The graph of a segment that was merged from a third of its rows and the rest.</summary>
    public static async Task<QuantizedGraph> BuildAsync(ContiguousVectors source, HnswOptions options)
    {
        var links = new MergedLinks(source, options);
        int dimension = source.Space.Dimension, third = source.Count / 3;
        foreach ((int from, int end) in new[] { (0, third), (third, source.Count) })
        {
            var input = new ContiguousVectors(source.Space, source.Values[(from * dimension)..(end * dimension)])
            {
                Valid = source.Valid?[from..end],
            };
            ReadOnlyMemory<byte>? made = await QuantizedGraphBuilder.BuildAsync(input, options, null, new Threads(), 1, default);
            using QuantizedGraph graph = QuantizedGraph.Open(made!.Value, input);
            Assert.NotEqual(0, links.Add(graph));
        }

        return QuantizedGraph.Open((await QuantizedGraphBuilder.MergeAsync(links, new Threads(), 2, default))!.Value, source);
    }
}
