using System.Buffers;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Quantized;
using MiniMilvus.Index.Quantized.Building;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Tests;

/// <summary>Short documents are stored beside a large corpus on another subject, whose rows rarely link to them.</summary>
public sealed class SmallGroupTests
{
    private const int Documents = 20, RowsPerDocument = 5;

    public static TheoryData<MetricType, int, int, int> Cases()
    {
        TheoryData<MetricType, int, int, int> cases = new()
        {
            { MetricType.Cosine, 64, 6000, 0 }, { MetricType.L2, 32, 6000, 3000 }, { MetricType.IP, 100, 6000, 6000 },
        };
        if (Environment.GetEnvironmentVariable("MINIMILVUS_LONG") != "1") return cases;
        (MetricType[] metrics, int[] dimensions) = ([MetricType.L2, MetricType.IP, MetricType.Cosine], [24, 64, 256]);
        for (int i = 0; i < 9; i++) cases.Add(metrics[i / 3], dimensions[(i + (i / 3)) % 3], 36_000, i % 3 * 18_000);
        return cases;
    }

    [Theory, MemberData(nameof(Cases))]
    [Trait("Speed", "Slow")]
    public async Task Small_groups_are_found_in_every_form_of_the_graph(MetricType metric, int dimension, int corpusRows, int position)
    {
        var random = new Random(dimension + position);
        float[] origin = new float[dimension], subject = Around(origin, 1);
        float[][] topics = Many(60, _ => Around(subject, 0.6f)), documents = Many(Documents, _ => Around(origin, 1));
        float[][] corpus = Many(corpusRows, _ => Around(topics[random.Next(topics.Length)], 0.5f));
        float[][] groups = Many(Documents * RowsPerDocument, i => Around(documents[i / RowsPerDocument], 0.3f));
        float[] queries = [.. Many(3 * Documents, i => Around(documents[i % Documents], 0.6f)).SelectMany(row => row)];
        float[][] rows = [.. corpus[..position], .. groups, .. corpus[position..]];
        ContiguousVectors source = Data.Flat(metric, dimension, [.. rows.SelectMany(row => row)]);
        var options = new HnswOptions();

        GrowingIndex growing = GrowingIndex.Create(source, options);
        for (int part = 1; part <= 8; part++) growing.AddUpTo(source.Count * part / 8, 256, default);
        var saved = new ArrayBufferWriter<byte>();
        growing.WriteTo(saved);
        GrowingIndex restored = GrowingIndex.Continue(saved.WrittenSpan, source, options);
        restored.AddUpTo(source.Count, 256, default);
        LinkedRows links = LinkedRows.Read(saved.WrittenSpan, source, options);
        ReadOnlyMemory<byte>? file = await QuantizedGraphBuilder.BuildAsync(source, options, links, new Threads(), 1, default);
        using QuantizedGraph finished = QuantizedGraph.Open(file!.Value, source), merged = await Merging.BuildAsync(source, options);

        Assert.All<VectorIndex>([growing, restored, finished, merged], graph =>
        {
            var stats = default(SearchStats);
            Assert.InRange(Data.Recall(graph, queries, new IndexSearch(RowsPerDocument, 16), ref stats), 0.95, 1);
            Assert.Equal(0, stats.ExactScans);
        });

        // Lengths vary, so that the metrics rank differently.
        float[] Around(float[] center, float distance)
        {
            float[] row = [.. center.Select(value => value + (distance * (random.NextSingle() - 0.5f) * MathF.Sqrt(12f / dimension)))];
            float factor = InnerProduct.InverseNorm(row) * (0.9f + (0.2f * random.NextSingle()));
            return [.. row.Select(value => value * factor)];
        }
    }

    private static float[][] Many(int count, Func<int, float[]> row) => [.. Enumerable.Range(0, count).Select(row)];
}
