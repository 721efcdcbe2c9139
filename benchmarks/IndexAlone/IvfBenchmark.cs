using System.Diagnostics;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Core.Schema;
using MiniMilvus.Engine.Wiring;
using MiniMilvus.Index;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Ivf;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Benchmarks.IndexAlone;

/// <summary>
/// Inverted lists alone, in process, on one thread, beside IVF_FLAT of faiss on the same bytes with as many lists, at the least nprobe that
/// reaches the recall, in turn.
/// </summary>
internal static class IvfBenchmark
{
    private const int Lists = 1_024;
    private const int Rounds = 7;
    private const int Builds = 3;

    public static async Task RunAsync(Report report, int rows)
    {
        var data = IndexData.Open(rows);
        using var peer = NativePeer.FaissLists(data, Lists, out var problem);
        if (peer is null)
        {
            report.Note($"faiss is left out: {problem}");
        }

        var source = new ContiguousVectors(new VectorSpace(MetricType.L2, IndexData.Dimension), data.ReadRows());
        using var pool = new ThreadComputePool("bench", 1);
        var options = new IvfOptions { Lists = Lists };
        await ListsBuilder.BuildAsync(
            new ContiguousVectors(source.Space, source.Values[..(4_000 * IndexData.Dimension)]), options, pool, 1, default);
        byte[] bytes = [];
        List<double> ours = [], theirs = [];
        for (var build = 0; build < Builds; build++)
        {
            var began = Stopwatch.GetTimestamp();
            bytes = await ListsBuilder.BuildAsync(source, options, pool, 1, default);
            ours.Add(rows / Stopwatch.GetElapsedTime(began).TotalSeconds);
            if (peer is not null)
            {
                theirs.Add(rows / peer.Add(0, rows));
            }
        }

        Add(report, $"build of {Lists} lists: rows/s, {rows:N0} x {IndexData.Dimension}", "rows/s", ours, theirs);
        var searcher = new IndexSearcher(InvertedLists.Open(bytes, source), data,
            probes => new IndexSearch(IndexData.TopK, 1) { Probes = probes, Path = SearchPath.Walk });
        foreach (var recall in (double[])[0.95, 0.99])
        {
            Compare(report, searcher, peer, recall);
        }
    }

    private static void Compare(Report report, IndexSearcher lists, NativePeer? peer, double recall)
    {
        int ours = IndexSearcher.Least(lists.Search, recall, 1, Lists), theirs = peer is null
            ? 0
            : IndexSearcher.Least(peer.Search, recall, 1, Lists);
        List<double> mine = [], others = [];
        for (var round = 0; round < Rounds; round++)
        {
            mine.Add(IndexData.Queries / lists.Search(ours).Seconds);
            if (peer is not null)
            {
                others.Add(IndexData.Queries / peer.Search(theirs).Seconds);
            }
        }

        report.Note(
            $"recall {recall}: nprobe {ours} ({lists.Search(ours).Recall:0.0000}, {lists.DistancesPerQuery:N0} distances a query), "
            + $"faiss nprobe {theirs}");
        Add(report, $"search of lists: QPS at recall@10 {recall:0.00}", "QPS", mine, others);
    }

    private static void Add(Report report, string name, string unit, List<double> ours, List<double> theirs) => report.Add(theirs.Count == 0
        ? Measurement.Info(name, Bench.Median(ours), unit)
        : Measurement.RatioAtLeast(name, Bench.Median(ours), unit, 1, Bench.Median(theirs), "faiss"));
}
