using System.Diagnostics;
using System.Text.Json;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Benchmarks.Peers;

namespace MiniMilvus.Benchmarks.InProcess;

/// <summary>
/// The embedded database against sqlite-vec. Each is loaded and closed, and then reopened by a new process. That process times the opening
/// with its first search, searches for a while to warm up, and then measures latency and recall.
/// </summary>
internal static class EmbeddedBenchmark
{
    public const string ReopenVerb = "embedded-reopen";
    public const int Batch = 1_000;
    private const string Ours = "MiniMilvus", Theirs = $"sqlite-vec {SqliteVecStore.Version}";
    private const int Searches = 100;
    private static readonly TimeSpan s_warmUp = TimeSpan.FromSeconds(5);

    public static async Task RunAsync(Report report, int rows)
    {
        var data = await Dataset.OpenAsync(report, rows);
        await SqliteVecStore.FetchAsync();
        var root = Directory.CreateDirectory(Bench.NewFolder("embedded"));
        try
        {
            var queriesFile = Path.Combine(root.FullName, "queries.json");
            await File.WriteAllTextAsync(queriesFile, JsonSerializer.Serialize(Enumerable.Range(0, Dataset.Queries).Select(data.Query)));
            var (ours, theirs) = (await MeasureAsync(Ours, queriesFile), await MeasureAsync(Theirs, queriesFile));
            report.Add(Measurement.Info("warm search, p50", ours.SearchMilliseconds, "ms", theirs.SearchMilliseconds, Theirs));
            report.Add(Measurement.Info("reopen and first search", ours.OpenMilliseconds, "ms", theirs.OpenMilliseconds, Theirs));
            report.Add(Measurement.Info("peak memory after reopening", ours.PeakBytes / 1e6, "MB", theirs.PeakBytes / 1e6, Theirs));
        }
        finally
        {
            root.Delete(recursive: true);
        }

        async Task<Round> MeasureAsync(string name, string queriesFile)
        {
            var folder = root.CreateSubdirectory(name).FullName;
            await using (var store = await OpenAsync(name, folder))
            {
                await store.LoadAsync(data.Values, Dataset.Dimension);
            }

            var round = JsonSerializer.Deserialize<Round>(await PeerProcess.RunAsync(
                TimeSpan.FromMinutes(10), "dotnet", typeof(Round).Assembly.Location, ReopenVerb, name, folder, queriesFile))!;
            var recall = round.Hits.Select((hits, query) => data.Recall(query, hits)).Average();
            report.Check($"{name} reaches a recall of {Dataset.RecallMin}", recall >= Dataset.RecallMin, $"{recall:0.000}");
            return round;
        }
    }

    /// <summary>One round, in a process of its own. Prints a <see cref="Round"/>.</summary>
    public static async Task ReopenAsync(string name, string folder, string queriesFile)
    {
        var queries = JsonSerializer.Deserialize<float[][]>(await File.ReadAllTextAsync(queriesFile))!;
        var clock = Stopwatch.StartNew();
        await using var store = await OpenAsync(name, folder);
        var (first, opening) = (await store.SearchAsync(queries[^1]), clock.Elapsed);
        if (first.Count != Dataset.K)
        {
            throw new InvalidOperationException($"{name}: expected {Dataset.K} hits after reopening, found {first.Count}");
        }

        for (var i = 0; clock.Elapsed < opening + s_warmUp; i++)
        {
            await store.SearchAsync(queries[Searches + (i % (queries.Length - Searches))]);
        }

        var (times, hits) = (new List<double>(), new List<IReadOnlyList<long>>());
        foreach (var query in queries[..Searches])
        {
            clock.Restart();
            hits.Add(await store.SearchAsync(query));
            times.Add(clock.Elapsed.TotalMilliseconds);
        }

        using var process = Process.GetCurrentProcess();
        Console.WriteLine(
            JsonSerializer.Serialize(new Round(opening.TotalMilliseconds, Bench.Median(times), process.PeakWorkingSet64, hits)));
    }

    private static Task<IEmbeddedStore> OpenAsync(string name, string folder) =>
        name == Ours ? MiniMilvusStore.OpenAsync(folder) : SqliteVecStore.OpenAsync(folder);

    private sealed record Round(double OpenMilliseconds, double SearchMilliseconds, long PeakBytes, List<IReadOnlyList<long>> Hits);
}
