using System.Collections.Concurrent;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Texts;
using MiniMilvus.Index;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Formats;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Ivf;
using MiniMilvus.Index.Postings;
using MiniMilvus.Index.Quantized.Building;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>The content of an index file of each format, and searches that take each path through it.</summary>
internal sealed record SampleIndex(IndexFormat Format, ReadOnlyMemory<byte> Content, VectorSource? Vectors = null)
{
    public const int Rows = 1500, Searches = 12;
    private const int Dimension = 64;
    private static readonly TextAnalyzer s_analyzer = new(text => text.Split(' ').Select((word, i) => new TextToken(word, i, 0, 0)));
    private static readonly ConcurrentDictionary<string, Task<SampleIndex>> s_built = [];

    public static TheoryData<string> Kinds => ["graph", "graph by inner product", "full-precision graph", "lists", "sparse", "text"];

    public static Task<SampleIndex> OfAsync(string kind) => s_built.GetOrAdd(kind, BuildAsync);

    /// <summary>The answer includes the work that was done, which changes when a walk reads a wrong byte and still finds its way.</summary>
    public static string Search(OpenedIndex index, int number)
    {
        var random = new Random(number);
        if (index.Text is { } text)
        {
            var words = string.Join(' ', Terms(random, 3));
            var phrase = TextQuery.Phrase(s_analyzer, $"3 {number / 2}", 4);
            var found = text.Find(number % 2 == 0 ? TextQuery.AnyOf(s_analyzer, words, 1) : phrase);
            return string.Join(',', Enumerable.Range(0, Rows).Where(found.Get));
        }

        if (index.Sparse is [var block])
        {
            var (query, rows) = (Terms(random, 3).Select(term => new QueryTerm(term, 1)).ToArray(), new Candidates());
            BlockMaxSearch.Run(block, query, new Saturation(1, 0.1f), rows, long.MaxValue);
            return $"{string.Join(',', rows)} {block.TotalLength} {block.CountRows(query[0].Term)}";
        }

        // A third of the searches have no filter, a third walk with one, and a third scan the int8 vectors.
        var (allowed, results, stats) = (new BitSet(Rows), new Neighbor[5], default(SearchStats));
        Enumerable.Range(0, Rows).ToList().ForEach(row => allowed.Set(row, number % 3 == 1 ? row % 2 == 0 : row is >= 500 and < 800));
        var search = new IndexSearch(results.Length, 8)
        {
            Allowed = number % 3 == 0 ? null : allowed,
            Path = number % 3 == 1 ? SearchPath.Walk : SearchPath.Auto,
        };
        index.Dense!.Search(Floats(random, Dimension), search, new(), results, ref stats);
        return $"{string.Join(',', results)} {stats.Hops} {stats.DistanceComputations} {stats.ExactScans}";
    }

    private static async Task<SampleIndex> BuildAsync(string kind)
    {
        var (random, pool, options) = (new Random(-100), new TestPool(), new HnswOptions { EfConstruction = 24 });
        var (terms, floats) = (Enumerable.Range(0, Rows).Select(_ => Terms(random, 16)).ToArray(), Floats(random, Rows * Dimension));
        Array.Copy(floats, 0, floats, 700 * Dimension, Dimension); // A duplicate adds a section to a graph.
        var source = new ContiguousVectors(new VectorSpace(kind.Contains("inner") ? MetricType.IP : MetricType.L2, Dimension), floats);
        return kind switch
        {
            "text" => new(IndexFormat.Text, await TextPostingsWriter.BuildAsync(
                new StringColumn(default, Array.ConvertAll(terms, row => string.Join(' ', row))), s_analyzer, pool, default)),
            "sparse" => new(IndexFormat.Sparse, await PostingFile.BuildAsync(
                Array.ConvertAll(terms, row => SparseVector.Encode(row.ToDictionary(term => term, _ => 1f))), pool, default)),
            "lists" => new(IndexFormat.Lists, await ListsBuilder.BuildAsync(source, new IvfOptions(), pool, 1, default), source),
            "full-precision graph" => new(IndexFormat.Graph, HnswGraph.Build(source, options, default).Seal(), source),
            _ => new(IndexFormat.Graph, (await QuantizedGraphBuilder.BuildAsync(source, options, null, pool, 1, default))!.Value, source),
        };
    }

    /// <summary>Low numbers are frequent, so both dense and chunked lists occur.</summary>
    private static uint[] Terms(Random random, int count) =>
        [.. Enumerable.Range(0, count).Select(_ => (uint)random.Next(1 << random.Next(4, 15))).Distinct().Order()];

    private static float[] Floats(Random random, int count) => [.. Enumerable.Range(0, count).Select(_ => random.NextSingle() - 0.5f)];

    private sealed class Candidates : List<int>, ICandidates
    {
        public float Least => 0;

        public void Offer(int row) => Add(row);
    }
}
