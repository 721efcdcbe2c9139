using System.Diagnostics;
using System.Globalization;
using MiniMilvus.Benchmarks.IndexAlone;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Client;
using MiniMilvus.Core.Schema;
using MiniMilvus.Engine.Wiring;
using MiniMilvus.Index.Distances;
using MiniMilvus.Index.Ranking;
using MiniMilvus.Index.Scan;
using MiniMilvus.Index.Vectors;
using MiniMilvus.Storage.Disk;
using ConsistencyLevel = MiniMilvus.Client.ConsistencyLevel;

namespace MiniMilvus.Benchmarks.Streaming;

/// <summary>
/// Searches while rows go in at a part of the rate at which the server links rows to graphs: p99 beside that at rest, rows without a graph
/// over time, recall throughout; then the rate at which p99 crosses 1.5 times that at rest. Or at given rates alone. Client and server
/// share the machine.
/// </summary>
internal sealed class StreamingBenchmark(
    Report report, ServerProcess server, MilvusCollection write, MilvusCollection read, IndexData data)
{
    public const int RowsLoaded = 100_000;
    private const int Batch = 100;
    private const int Ef = 100; // what reaches the recall in a graph over as many rows as a growing segment takes
    private const double RatioMax = 1.5;
    private const int RecallQueries = 100;
    private static readonly TimeSpan s_graphStep = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan RestTime = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan StepTime = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan SampleInterval = TimeSpan.FromSeconds(10);

    private readonly float[] _queries = data.ReadQueries();
    private readonly List<float[]> _rows = [data.ReadRows()];
    private readonly IndexMaker _maker = IndexData.MakerOfMore(data.Floats);

    /// <param name="time">For each rate.</param>
    /// <param name="rates">Inserts per second; none = parts of the rate at which rows are linked.</param>
    public static async Task RunAsync(Report report, IndexData data, TimeSpan time, List<string> rates)
    {
        await using var server = await ServerProcess.StartAsync(Bench.NewFolder("streaming"));
        using var writer = server.Connect();
        using var reader = server.Connect();
        var write = await Bench.CollectionAsync(writer, "stream", data.Floats);
        await new StreamingBenchmark(report, server, write, reader.GetCollection("stream"), data).RunAsync(time, rates);
    }

    private async Task RunAsync(TimeSpan time, List<string> rates)
    {
        var began = Stopwatch.GetTimestamp();
        await Bench.FillAsync(write, _rows[0], 1_000, 4, data.Floats);
        await SettleAsync();
        var buildRate = data.Rows / Stopwatch.GetElapsedTime(began).TotalSeconds;
        await ReadAsync(RestTime, default); // Compiled and warm, and the first index is built.
        var rest = Bench.Percentile(await ReadAsync(3 * RestTime, default), 0.99); // All ratios rest on it.
        report.Add(Measurement.Info($"build rate: rows/s of {data.Floats} floats until durable and in a graph", buildRate, "rows/s"));
        report.Add(Measurement.Info($"p99 at rest, {data.Rows:N0} rows, ef {Ef}", rest, "ms"));
        double[] given = [.. rates.Select(rate => double.Parse(rate, CultureInfo.InvariantCulture) / buildRate)];
        foreach (var part in given.Length > 0 ? given : [0.25, 0.5])
        {
            var busy = await BesideWorkAsync(part);
            var phase = await PhaseAsync(part * buildRate, time);
            var name = string.Create(CultureInfo.InvariantCulture, $"{part:0.00} x the build rate for {time.TotalMinutes:0.#} min");
            report.Note($"{name}: rows without a graph every {SampleInterval.TotalSeconds:0} s: {string.Join(' ', phase.Waiting)}");
            report.Note($"{name}: {phase.Course}");
            report.Add(Measurement.Info($"{name}: rows/s inserted", phase.Rate, "rows/s", part * buildRate, "asked for"));
            report.Add(Measurement.RatioAtMost($"{name}: search p99", phase.P99, "ms", RatioMax, rest, "at rest"));
            report.Add(
                Measurement.Info($"{name}: search p99 with no inserts, beside a thread that only computes, as long as graphs would take",
                    busy, "ms", rest, "at rest"));
            report.Add(Measurement.Info($"{name}: search p50", phase.P50, "ms"));
            report.Add(Measurement.AtLeast($"{name}: least recall of a sample", phase.Recall, "", 0.95, null, ""));
            report.Add(Measurement.Info($"{name}: most rows without a graph", phase.Waiting.DefaultIfEmpty().Max(), "rows"));
            await SettleAsync();
            var after = await ReadAsync(RestTime, default);
            report.Add(
                Measurement.Info($"{name}: search p99 at rest afterwards, {RowsInserted:N0} rows",
                    Bench.Percentile(after, 0.99), "ms", rest, "before"));
        }

        if (given.Length > 0)
        {
            return;
        }

        await CrossAsync(buildRate, rest);
    }

    private async Task CrossAsync(double buildRate, double rest)
    {
        foreach (var part in (double[])[0.5, 0.75, 1, 1.25, 1.5, 2, 3, 4])
        {
            var phase = await PhaseAsync(part * buildRate, StepTime);
            report.Note(string.Create(
                CultureInfo.InvariantCulture,
                $"{part:0.00} x for {StepTime.TotalSeconds:0} s: {phase.Rate:0} rows/s, p99 {phase.P99:0.00} ms, "
                + $"{phase.P99 / rest:0.00} x that at rest; {phase.Course}"));
            if (phase.P99 > RatioMax * rest)
            {
                report.Add(Measurement.Info($"p99 crosses {RatioMax} x that at rest at", phase.Rate, "rows/s", buildRate, "build rate"));
                return;
            }

            await SettleAsync();
        }

        report.Note($"p99 stayed within {RatioMax} x that at rest at every rate tried");
    }

    private async Task<Phase> PhaseAsync(double perSecond, TimeSpan time)
    {
        using var stop = new CancellationTokenSource();
        // What is inserted is made before: on the machine that all share, its making would be measured too.
        var made = new Queue<float[]>(
            Enumerable.Range(0, (int)Math.Ceiling(perSecond * time.TotalSeconds / Batch) + 1).Select(_ => _maker.Make(Batch)));
        var before = await CollectorAsync();
        var searches = ReadAsync(Timeout.InfiniteTimeSpan, stop.Token);
        var (waiting, samples, inserted) = (new List<double>(), new List<(int Known, long[] Ids)>(), 0L);
        var first = RowsInserted;
        var began = Stopwatch.GetTimestamp();
        var nextSample = SampleInterval;
        while (Stopwatch.GetElapsedTime(began) < time && made.TryDequeue(out var values))
        {
            await write.InsertAsync(Bench.Rows(first + inserted, Batch, values, data.Floats));
            _rows.Add(values);
            inserted += Batch;
            if (Stopwatch.GetElapsedTime(began) >= nextSample)
            {
                // No insert is under way, so a Strong search sees exactly the rows of the list.
                nextSample += SampleInterval;
                waiting.Add(await server.MetricAsync("minimilvus_querynode_rows_waiting_for_graph"));
                samples.Add((_rows.Count, [.. await SearchAsync(0, RecallQueries, ConsistencyLevel.Strong)]));
            }

            await Bench.WaitUntilAsync(began, inserted / perSecond);
        }

        var rate = inserted / Stopwatch.GetElapsedTime(began).TotalSeconds;
        stop.Cancel();
        var latencies = await searches;
        var p99s = latencies.Chunk((int)Math.Ceiling(latencies.Count / (time / SampleInterval)))
            .Select(c => Bench.Percentile([.. c], 0.99).ToString("0.0", CultureInfo.InvariantCulture));
        var after = await CollectorAsync();
        var course = string.Create(
            CultureInfo.InvariantCulture,
            $"p99 of each {SampleInterval.TotalSeconds:0} s, ms: {string.Join(' ', p99s)}; "
            + $"the server's collector: {after.Collections - before.Collections:0} collections, "
            + $"{(after.PauseSeconds - before.PauseSeconds) * 1000:0} ms of pauses");
        return new Phase(course, rate, Bench.Percentile(latencies, 0.5), Bench.Percentile(latencies, 0.99), waiting,
            samples.Count == 0 ? 1 : samples.Min(s => Recall(s.Known, s.Ids)));
    }

    /// <summary>
    /// The p99 of searches beside a thread that computes in steps as a graph builder does and touches nothing: what a busy machine alone
    /// does to them.
    /// </summary>
    private async Task<double> BesideWorkAsync(double part)
    {
        using var pool = new ThreadComputePool("beside", 1, BackgroundThread.Graphs);
        using var stop = new CancellationTokenSource();
        var work = pool.RunAsync(
            () =>
            {
                var steps = 0;
                for (var step = Stopwatch.StartNew(); !stop.IsCancellationRequested; step.Restart(), steps++)
                {
                    while (step.Elapsed < s_graphStep)
                    {
                    }

                    var rest = (s_graphStep / part) - s_graphStep;
                    stop.Token.WaitHandle.WaitOne(rest > TimeSpan.Zero ? rest : TimeSpan.Zero);
                }

                return steps;
            },
            CancellationToken.None);
        var latencies = await ReadAsync(RestTime, default);
        await stop.CancelAsync();
        await work;
        return Bench.Percentile(latencies, 0.99);
    }

    /// <summary>One search after the other; their latencies in ms.</summary>
    private async Task<List<double>> ReadAsync(TimeSpan time, CancellationToken stop)
    {
        var latencies = new List<double>();
        var began = Stopwatch.GetTimestamp();
        for (var q = 0; !stop.IsCancellationRequested
            && (time < TimeSpan.Zero || Stopwatch.GetElapsedTime(began) < time); q = (q + 1) % IndexData.Queries)
        {
            var start = Stopwatch.GetTimestamp();
            await SearchAsync(q, 1, ConsistencyLevel.BoundedStaleness);
            latencies.Add(Stopwatch.GetElapsedTime(start).TotalMilliseconds);
        }

        return latencies;
    }

    private async Task<IReadOnlyList<long>> SearchAsync(int first, int count, ConsistencyLevel level)
    {
        var parameters = new SearchParameters { ConsistencyLevel = level };
        parameters.ExtraParameters["ef"] = Ef.ToString(CultureInfo.InvariantCulture);
        var vectors = Enumerable.Range(first, count)
            .Select(q => new ReadOnlyMemory<float>(_queries, q * data.Floats, data.Floats)).ToList();
        return (await read.SearchAsync("vector", vectors, SimilarityMetricType.L2, IndexData.TopK, parameters)).Ids.LongIds!;
    }

    /// <summary>Of a sample, against an exact scan of the rows that were acked before it.</summary>
    private double Recall(int known, long[] ids)
    {
        var (heaps, first) = (Enumerable.Range(0, RecallQueries).Select(_ => new TopKHeap(IndexData.TopK)).ToArray(), 0L);
        foreach (var values in _rows.Take(known))
        {
            var source = new ContiguousVectors(new VectorSpace(MetricType.L2, data.Floats), values);
            ExactScan.ScanBatch(source, 0, source.Count, _queries.AsSpan(0, RecallQueries * data.Floats), null, heaps, first);
            first += source.Count;
        }

        var hits = 0;
        for (var q = 0; q < RecallQueries; q++)
        {
            var wanted = heaps[q].DrainSorted().Select(n => n.Key).ToHashSet();
            hits += ids.Skip(q * IndexData.TopK).Take(IndexData.TopK).Count(wanted.Contains);
        }

        return hits / (double)(RecallQueries * IndexData.TopK);
    }

    private async Task SettleAsync()
    {
        var began = Stopwatch.GetTimestamp();
        while (await server.MetricAsync("minimilvus_querynode_rows_waiting_for_graph") > 2_048)
        {
            if (Stopwatch.GetElapsedTime(began) > TimeSpan.FromMinutes(10))
            {
                throw new TimeoutException("expected the graphs to catch up within 10 minutes");
            }

            await Task.Delay(200);
        }
    }

    private async Task<(double Collections, double PauseSeconds)> CollectorAsync() =>
        (await server.MetricAsync("dotnet_gc_collections"), await server.MetricAsync("dotnet_gc_pause_time"));

    private long RowsInserted => _rows.Sum(r => r.Length / data.Floats);

    private sealed record Phase(string Course, double Rate, double P50, double P99, List<double> Waiting, double Recall);
}
