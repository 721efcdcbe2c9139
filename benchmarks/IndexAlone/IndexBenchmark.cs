using System.Diagnostics;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Core.Schema;
using MiniMilvus.Engine.Machine;
using MiniMilvus.Index;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Quantized;
using MiniMilvus.Index.Quantized.Building;
using MiniMilvus.Index.Sealed;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Benchmarks.IndexAlone;

/// <summary>
/// The graphs alone, in process, on one thread, beside those of other libraries on the same bytes: they build in turns, then each is
/// searched in turns at the least ef that reaches the recall. L2, M = 16, efConstruction = 200, k = 10.
/// </summary>
internal static class IndexBenchmark
{
    private const string Main = "hnswlib";
    private const int M = 16;
    private const int EfConstruction = 200;
    private const int Builds = 3;
    private const int Rounds = 7;
    private static readonly HnswOptions s_options = new() { M = M, EfConstruction = EfConstruction };

    public static async Task RunAsync(Report report, IndexData data)
    {
        var peers = await NativePeer.GraphsAsync(data, M, EfConstruction, report.Note);
        try
        {
            await RunAsync(report, data, peers);
        }
        finally
        {
            foreach (var peer in peers)
            {
                peer.Dispose();
            }
        }
    }

    private static async Task RunAsync(Report report, IndexData data, IReadOnlyList<NativePeer> peers)
    {
        var hnswlib = peers.FirstOrDefault(p => p.Name == Main);
        var source = new ContiguousVectors(new VectorSpace(MetricType.L2, data.Floats), data.ReadRows());
        using var graph = await BuildAsync(report, source, peers);
        await ParallelAsync(report, source);
        var vectors = (long)sizeof(float) * source.Count * source.Space.Dimension;
        report.Add(Measurement.Info(
            "memory of graph and vectors", (graph.MemoryBytes + vectors) / 1e6, "MB", hnswlib?.MemoryBytes() / 1e6, Main));
        var whole = Whole(report, source);
        (string Name, IndexSearcher Searcher)[] ours =
        [
            ("codes", IndexSearcher.OfGraph(graph, data).WarmUp()),
            ("whole vectors", IndexSearcher.OfGraph(SealedGraph.Open(whole.Seal(), source), data).WarmUp()),
        ];
        foreach (var recall in (double[])[0.95, 0.99])
        {
            Compare(report, ours, peers, recall, TargetOf(data.Floats).Search);
        }

        if (hnswlib is not null)
        {
            FilterBenchmark.Run(report, graph, data, hnswlib);
        }
    }

    private static (double Build, double Search) TargetOf(int floats) => (floats < 256 ? 4 : floats < 512 ? 5 : 6, 3);

    private static async Task<QuantizedGraph> BuildAsync(Report report, ContiguousVectors source, IReadOnlyList<NativePeer> peers)
    {
        // .NET has compiled it for the last time before the clock runs, as peers are compiled before.
        using var pool = new ThreadComputePool("bench", 1);
        var few = new ContiguousVectors(source.Space, source.Values[..(4_000 * source.Space.Dimension)]);
        for (var warming = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(warming) < IndexSearcher.WarmUpTime;)
        {
            await QuantizedGraphBuilder.BuildAsync(few, s_options, null, pool, 1, default);
        }

        ReadOnlyMemory<byte>? made = null;
        List<double> ours = [];
        var theirs = new double[peers.Count];
        for (var build = 0; build < Builds; build++)
        {
            var began = Stopwatch.GetTimestamp();
            made = await QuantizedGraphBuilder.BuildAsync(source, s_options, null, pool, 1, default);
            ours.Add(source.Count / Stopwatch.GetElapsedTime(began).TotalSeconds);
            for (var i = 0; i < peers.Count; i++)
            {
                theirs[i] += peers[i].Add((int)((long)source.Count * build / Builds), (int)((long)source.Count * (build + 1) / Builds));
            }
        }

        Add(report, $"build: rows/s, {source.Count:N0} x {source.Space.Dimension}", "rows/s", Bench.Median(ours),
            [.. peers.Zip(theirs, (peer, seconds) => (peer.Name, source.Count / seconds))], TargetOf(source.Space.Dimension).Build);
        return QuantizedGraph.Open(made ?? throw new InvalidOperationException("expected rows that codes serve, found others"), source);
    }

    /// <summary>As the data node builds a sealed segment's index: on every processor.</summary>
    private static async Task ParallelAsync(Report report, ContiguousVectors source)
    {
        using var pool = new ThreadComputePool("bench", Environment.ProcessorCount);
        var began = Stopwatch.GetTimestamp();
        await QuantizedGraphBuilder.BuildAsync(source, s_options, null, pool, Environment.ProcessorCount, default);
        report.Add(
            Measurement.Info($"build of the same on {Environment.ProcessorCount} threads",
                source.Count / Stopwatch.GetElapsedTime(began).TotalSeconds, "rows/s"));
    }

    /// <summary>The graph that a growing segment has, and that a sealed one has where codes do not serve.</summary>
    private static HnswGraph Whole(Report report, ContiguousVectors source)
    {
        var began = Stopwatch.GetTimestamp();
        var graph = HnswGraph.Build(source, s_options, default);
        report.Add(
            Measurement.Info("build of a graph of whole vectors", source.Count / Stopwatch.GetElapsedTime(began).TotalSeconds, "rows/s"));
        return graph;
    }

    private static void Compare(
        Report report, (string Name, IndexSearcher Searcher)[] ours, IReadOnlyList<NativePeer> peers, double recall, double target)
    {
        (string Name, Func<int, (double Seconds, double Recall)> Search)[] all =
        [
            .. ours.Select(o => (o.Name, (Func<int, (double, double)>)o.Searcher.Search)),
            .. peers.Select(p => (p.Name, (Func<int, (double, double)>)p.Search)),
        ];
        int[] efs = [.. all.Select(a => IndexSearcher.Least(a.Search, recall))];
        List<double>[] rates = [.. all.Select(_ => new List<double>())];
        for (var round = 0; round < Rounds; round++)
        {
            for (var i = 0; i < all.Length; i++)
            {
                rates[i].Add(IndexData.Queries / all[i].Search(efs[i]).Seconds);
            }
        }

        (string Name, double Value)[] theirs = [.. peers.Zip(rates.Skip(ours.Length), (peer, rate) => (peer.Name, Bench.Median(rate)))];
        for (var i = 0; i < ours.Length; i++)
        {
            Add(report, $"search by {ours[i].Name}: QPS at recall@10 {recall:0.00}, ef {efs[i]}", "QPS", Bench.Median(rates[i]),
                i == 0 ? theirs : [.. theirs.Take(1)], i == 0 ? target : 0);
        }

        var settings = all.Select((a, i) => $"{a.Name} ef {efs[i]} ({a.Search(efs[i]).Recall:0.0000})");
        report.Note($"recall {recall}: {string.Join(", ", settings)}");
    }

    /// <summary>The target counts beside hnswlib.</summary>
    private static void Add(
        Report report, string name, string unit, double value, (string Name, double Value)[] theirs, double target = 0)
    {
        if (theirs.Length == 0)
        {
            report.Add(Measurement.Info(name, value, unit));
        }

        foreach (var (peer, reference) in theirs)
        {
            report.Add(
                target > 0 && peer == Main
                    ? Measurement.RatioAtLeast(name, value, unit, target, reference, peer)
                    : Measurement.Info(name, value, unit, reference, peer));
        }
    }
}
