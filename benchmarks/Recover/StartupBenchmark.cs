using System.Diagnostics;
using MiniMilvus.Benchmarks.IndexAlone;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Client;

namespace MiniMilvus.Benchmarks.Recover;

/// <summary>
/// How soon a new process serves, on an empty folder and after <c>kill -9</c>. Builds are interleaved, and the first is the baseline.
/// </summary>
internal sealed class StartupBenchmark(string program, string folder, float[] rows, float[] queries, int[] truth)
{
    private const int Rounds = 5, FewRows = 100, UnflushedRows = 100_000, WarmUpSeconds = 12;
    private const string Collection = "startup";
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(5);

    // Nothing is sealed, so all rows exist only in the log.
    private static readonly string[] s_unflushed =
    [
        "--streamingNode.segmentRowsMax", "10000000", "--streamingNode.segmentBytesMax", "1073741824",
        "--dataNode.bufferBytesMax", "4294967296", "--dataNode.sealPressureBytes", "4294967296",
        "--dataNode.sealIdle", "10:00:00", "--dataNode.sealAgeMax", "10:00:00",
    ];

    private readonly List<(string Name, string Unit, double Value)> _samples = [];
    private double? _warmCpu;

    public static async Task RunAsync(Report report, IReadOnlyList<string> programs)
    {
        var (data, root) = (IndexData.Open(UnflushedRows), Bench.NewFolder("startup"));
        var (rows, queries, truth) = (data.ReadRows(), data.ReadQueries(), data.ReadTruth());
        var builds = programs.Select((p, i) => new StartupBenchmark(p, Path.Combine(root, $"{i}"), rows, queries, truth)).ToList();
        foreach (var build in builds)
        {
            await build.FillAndKillAsync();
        }

        foreach (var build in Enumerable.Repeat(builds, Rounds).SelectMany(round => round))
        {
            await build.StartEmptyAsync();
            await build.RecoverAsync();
        }

        Directory.Delete(root, recursive: true);
        foreach (var (name, unit, _) in builds[0]._samples.DistinctBy(sample => sample.Name))
        {
            foreach (var (i, build) in builds.Index())
            {
                var (figure, baseline) = (build.Median(name), i == 0 ? (double?)null : builds[0].Median(name));
                report.Add(Measurement.Info($"{LabelOf(i)}: {name}", figure, unit, baseline, i == 0 ? "" : LabelOf(0)));
            }
        }

        string LabelOf(int i) => programs[i].EndsWith(".dll", StringComparison.Ordinal) ? (i == 0 ? "JIT" : "other build")
            : File.Exists(Path.ChangeExtension(programs[i], "dll")) ? "composite" : "native";
    }

    private double Median(string name) => Bench.Median(_samples.Where(sample => sample.Name == name).Select(sample => sample.Value));

    private async Task StartEmptyAsync()
    {
        var began = Stopwatch.GetTimestamp();
        await using var server = await ServerProcess.StartProgramAsync(program, $"{folder}-empty");
        using var client = server.Connect();
        var collection = await Bench.CollectionAsync(client, Collection);
        await collection.InsertAsync(Bench.Rows(0, FewRows, rows[..(FewRows * Bench.Dim)]));
        if (await SearchAsync(collection, rows, 0) is not [0, ..])
        {
            throw new InvalidOperationException("the first search did not find the inserted row");
        }

        _samples.Add(("launch to the first result", "ms", Stopwatch.GetElapsedTime(began).TotalMilliseconds));
        _samples.Add(("peak memory at the first result", "MB", server.PeakWorkingSet / 1e6));
        var first = await CpuPerSearchAsync(server, collection, 1);
        if (_warmCpu is null)
        {
            await CpuPerSearchAsync(server, collection, WarmUpSeconds);
            _warmCpu = await CpuPerSearchAsync(server, collection, 2);
        }

        _samples.Add(("CPU per search in the first second", "us", first));
        _samples.Add(("CPU per search when warm", "us", _warmCpu.Value));
    }

    private async Task<double> CpuPerSearchAsync(ServerProcess server, MilvusCollection collection, int seconds)
    {
        var (before, clock, searches) = (server.CpuTime, Stopwatch.StartNew(), 0);
        while (clock.Elapsed.TotalSeconds < seconds)
        {
            await SearchAsync(collection, queries, searches++ % IndexData.Queries);
        }

        return (server.CpuTime - before).TotalMicroseconds / searches;
    }

    private async Task FillAndKillAsync()
    {
        await using var server = await ServerProcess.StartProgramAsync(program, folder, false, s_unflushed);
        using var client = server.Connect();
        await Bench.FillAsync(await Bench.CollectionAsync(client, Collection), rows, 1_000, 4);
        await server.WaitForMetricAsync("minimilvus_querynode_rows_waiting_for_graph", atMost: 1_024);
        await server.KillAsync();
    }

    private async Task RecoverAsync()
    {
        var began = Stopwatch.GetTimestamp();
        await using var server = await ServerProcess.StartProgramAsync(program, folder, false, s_unflushed);
        using var client = server.Connect();
        var seconds = await FirstCorrectAsync(began, client.GetCollection(Collection));
        _samples.Add(($"launch to the first correct result with {UnflushedRows:N0} unflushed rows", "ms", 1000 * seconds));
        await server.KillAsync();
    }

    /// <returns>The seconds from <paramref name="began"/> until the row count is exact and a search finds the nearest row.</returns>
    private async Task<double> FirstCorrectAsync(long began, MilvusCollection collection)
    {
        while (Stopwatch.GetElapsedTime(began) < s_timeout)
        {
            try
            {
                if (await collection.CountAsync(consistencyLevel: ConsistencyLevel.Strong) == UnflushedRows
                    && (await SearchAsync(collection, queries, 0)).Contains(truth[0]))
                {
                    return Stopwatch.GetElapsedTime(began).TotalSeconds;
                }
            }
            catch (MilvusException e) when (e.IsRetriable)
            {
                await Task.Delay(5);
            }
        }

        throw new TimeoutException($"expected the collection to be back within {s_timeout}");
    }

    private static async Task<long[]> SearchAsync(MilvusCollection collection, float[] vectors, int query)
    {
        var vector = new ReadOnlyMemory<float>(vectors, query * IndexData.Dimension, IndexData.Dimension);
        var parameters = new SearchParameters { ConsistencyLevel = ConsistencyLevel.Strong };
        var found = await collection.SearchAsync("vector", [vector], SimilarityMetricType.L2, IndexData.TopK, parameters);
        return [.. found.Ids.LongIds!];
    }
}
