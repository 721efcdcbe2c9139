using System.Diagnostics;
using System.Text.Json;
using MiniMilvus.Benchmarks.IndexAlone;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Benchmarks.Peers;

namespace MiniMilvus.Benchmarks.InProcess;

/// <summary>
/// The embedded database against sqlite-vec. Each is loaded once and closed, and then reopened by new processes in interleaved rounds.
/// A round times the opening with its first search, searches for a while to warm up, and then measures latency and recall.
/// </summary>
internal static class EmbeddedBenchmark
{
    public const string ReopenVerb = "embedded-reopen";
    public const int Batch = 1_000;
    private const string Ours = "MiniMilvus", Theirs = $"sqlite-vec {SqliteVecStore.Version}";
    private const int Rounds = 5;
    private const int Searches = 100;
    private static readonly TimeSpan s_warmUp = TimeSpan.FromSeconds(5);

    public static async Task RunAsync(Report report, IndexData data)
    {
        await SqliteVecStore.FetchAsync();
        var root = Directory.CreateDirectory(Bench.NewFolder("embedded"));
        try
        {
            var queries = Path.Combine(root.FullName, "queries.json");
            await File.WriteAllTextAsync(queries, JsonSerializer.Serialize(data.ReadQueries().Chunk(data.Floats)));
            var (ours, theirs) = (await LoadAsync(Ours), await LoadAsync(Theirs));
            for (var round = 0; round < Rounds; round++)
            {
                foreach (var store in new[] { ours, theirs })
                {
                    store.Rounds.Add(JsonSerializer.Deserialize<Round>(await PeerProcess.RunAsync(
                        TimeSpan.FromMinutes(10), "dotnet", typeof(Round).Assembly.Location, ReopenVerb, store.Name, store.Folder.FullName,
                        queries))!);
                }
            }

            var truth = data.ReadTruth().Chunk(IndexData.TopK).ToArray();
            Add("warm search, p50", "ms", store => Median(store, round => round.SearchMilliseconds));
            Add("reopen and first search", "ms", store => Median(store, round => round.OpenMilliseconds));
            Add("recall@10", "%", store => 100 * Median(store, round => Recall(round, truth)));
            Add("load", "s", store => store.LoadSeconds);
            Add("peak memory after reopening", "MB", store => Median(store, round => round.PeakBytes / 1e6));
            Add("disk space", "MB", store => store.Folder.GetFiles("*", SearchOption.AllDirectories).Sum(file => file.Length) / 1e6);

            void Add(string name, string unit, Func<Store, double> figure) =>
                report.Add(Measurement.Info(name, figure(ours), unit, figure(theirs), Theirs));
        }
        finally
        {
            root.Delete(recursive: true);
        }

        async Task<Store> LoadAsync(string name)
        {
            var (folder, rows, clock) = (root.CreateSubdirectory(name), data.ReadRows(), Stopwatch.StartNew());
            await using var store = await OpenAsync(name, folder.FullName);
            await store.LoadAsync(rows, data.Floats);
            return new Store(name, folder, clock.Elapsed.TotalSeconds, []);
        }
    }

    /// <summary>One round, in a process of its own. Prints a <see cref="Round"/>.</summary>
    public static async Task ReopenAsync(string name, string folder, string queriesFile)
    {
        var queries = JsonSerializer.Deserialize<float[][]>(await File.ReadAllTextAsync(queriesFile))!;
        var clock = Stopwatch.StartNew();
        await using var store = await OpenAsync(name, folder);
        var (first, opening) = (await store.SearchAsync(queries[^1]), clock.Elapsed);
        if (first.Count != IndexData.TopK)
        {
            throw new InvalidOperationException($"{name}: expected {IndexData.TopK} hits after reopening, found {first.Count}");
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

    private static double Median(Store store, Func<Round, double> figure) => Bench.Median(store.Rounds.Select(figure));

    private static double Recall(Round round, int[][] truth) =>
        round.Hits.Zip(truth, (found, nearest) => nearest.Count(key => found.Contains(key))).Average() / IndexData.TopK;

    private sealed record Store(string Name, DirectoryInfo Folder, double LoadSeconds, List<Round> Rounds);

    private sealed record Round(double OpenMilliseconds, double SearchMilliseconds, long PeakBytes, List<IReadOnlyList<long>> Hits);
}
