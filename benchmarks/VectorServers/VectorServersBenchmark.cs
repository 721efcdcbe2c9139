using System.Diagnostics;
using MiniMilvus.Benchmarks.IndexAlone;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Experiments;
using MiniMilvus.Launcher;
using Report = MiniMilvus.Benchmarks.Measuring.Report;

namespace MiniMilvus.Benchmarks.VectorServers;

/// <summary>Compares MiniMilvus with Redis, pgvector and Chroma, each through its server. See benchmarks/VectorServers/README.md.</summary>
internal static class VectorServersBenchmark
{
    private const double TargetRecall = 0.95, SpeedupMin = 2, PeakPerVectorByteMax = 4;
    private const int FixedCostRows = 1000;

    /// <param name="plot">The path of the SVG file.</param>
    public static async Task RunAsync(Report report, List<string> kind, int rows, int rounds, string plot)
    {
        if (rounds < 1)
        {
            throw new ArgumentException($"--rounds: expected at least 1, found {rounds}");
        }

        if (!Directory.Exists(Path.GetDirectoryName(Path.GetFullPath(plot))))
        {
            throw new ArgumentException($"--plot: expected a file in an existing directory, found '{plot}'");
        }

        await Task.WhenAll(RedisTarget.FindAsync(), PgvectorTarget.FindAsync());
        var (data, few) = (await Dataset.OpenAsync(report, kind, rows), await Dataset.OpenAsync(report, kind, FixedCostRows));
        Dictionary<string, (double Anonymous, double Mapped)> fixedBytes = [];
        await WithServersAsync(few, ["redis"], async servers =>
        {
            // An unused server has not yet compiled its code or grown its heap.
            await Task.WhenAll(servers.Select(server => FillAsync(server, few)));
            await new EffortSweep(few, rounds: 1, TimeSpan.FromSeconds(0.25)).RunAsync(servers, [10, Dataset.KMax]);
            fixedBytes = servers.ToDictionary(server => server.Name, server => server.Usage!.Memory);
        });
        await WithServersAsync(data, ["redis", "pgvector", .. FindChroma(report)], async servers =>
        {
            await LoadAsync(report, data, servers, server => FillAsync(server, data));
            var curves = await new EffortSweep(data, rounds, TimeSpan.FromSeconds(0.25)).RunAsync(servers, [10, Dataset.KMax]);
            foreach (var server in servers)
            {
                var (anonymous, mapped) = server.Usage!.Memory;
                report.Add(Measurement.Info($"{server.Name}: resident memory after the searches", (anonymous + mapped) / 1e6, "MB"));
                if (data.Rows > FixedCostRows && fixedBytes.TryGetValue(server.Name, out var before))
                {
                    var (name, perRow) = (server.Name, 1e3 * (data.Rows - FixedCostRows));
                    report.Add(Measurement.Info($"{name}: fixed memory", (before.Anonymous + before.Mapped) / 1e6, "MB"));
                    report.Add(Measurement.Info($"{name}: anonymous memory per row", (anonymous - before.Anonymous) / perRow, "KB"));
                    report.Add(Measurement.Info($"{name}: mapped files per row", (mapped - before.Mapped) / perRow, "KB"));
                    var growth = anonymous + mapped - before.Anonymous - before.Mapped;
                    report.Add(Measurement.Info($"{name}: memory per row", growth / perRow, "KB"));
                }
            }

            AddCurves(report, curves, servers[1].Name);
            await File.WriteAllTextAsync(plot, RecallPlot.Render(data, servers, curves));
            report.Note($"The plot is in {Path.GetFullPath(plot)}");
        });
    }

    /// <summary>Compares filtered searches that return text. Redis is left out, because it is not durable here.</summary>
    public static async Task RunDocumentsAsync(Report report, int rows, int rounds)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(rounds, 1, "--rounds");
        await PgvectorTarget.FindAsync();
        var documents = Documents.OfSentences(await Dataset.OpenAsync(report, ["real"], rows), SentenceData.Sentences());
        await CompareDocumentsAsync(report, documents, ["pgvector", .. FindChroma(report)], rounds, startsUnindexed: true);
    }

    /// <inheritdoc cref="DocumentSweep.RunAsync"/>
    public static Task CompareDocumentsAsync(Report report, Documents documents, string[] peers, int rounds, bool startsUnindexed) =>
        WithServersAsync(documents.Vectors, peers, async servers =>
        {
            DocumentStore[] stores = [.. servers.Select(server => DocumentStore.Of(server, documents))];
            await LoadAsync(report, documents.Vectors, servers, server => stores[servers.IndexOf(server)].LoadAsync());
            var stored = (documents.Texts.Sum(text => text.Length) + (4.0 * documents.Vectors.Values.Length)) / 1e6;
            var memory = servers[0].Usage!.Memory.Anonymous / 1e6;
            report.Add(Measurement.AtMost("anonymous memory at rest", memory, "MB", 200, stored, "text and vectors"));
            await new DocumentSweep(report, documents, stores, rounds).RunAsync(startsUnindexed);
        });

    private static string[] FindChroma(Report report)
    {
        var chroma = BackgroundProcess.Find("chroma");
        report.Note(chroma is null ? "Chroma is left out: chroma is not on the PATH" : $"Chroma: {chroma}");
        return chroma is null ? [] : ["chroma"];
    }

    /// <summary>Starts MiniMilvus and its peers. PostgreSQL holds all data in its shared buffers, and does no background work.</summary>
    private static async Task WithServersAsync(Dataset data, string[] peers, Func<List<Target>, Task> run)
    {
        var (servers, megabytes) = (new List<Target>(), 128 + (data.Rows * ((2L * data.Dimension) + 1024) >> 20));
        try
        {
            foreach (var name in peers.Prepend(Measuring.ServerProcess.OwnProgram))
            {
                var folder = Directory.CreateDirectory(Bench.NewFolder($"vectors-{servers.Count}")).FullName;
                servers.Add(name != "pgvector" ? (await TargetSpec.ParseAsync(name)).Create(folder, new Dictionary<string, string>())
                    : new PgvectorTarget(folder, $"shared_buffers={2 * megabytes}MB", $"maintenance_work_mem={megabytes}MB", "jit=off",
                        $"max_parallel_maintenance_workers={Environment.ProcessorCount - 1}", "max_wal_size=8GB", "checkpoint_timeout=1h",
                        "autovacuum=off", "enable_seqscan=off"));
                await servers[^1].OpenAsync(default);
            }

            await run(servers);
        }
        finally
        {
            await Task.WhenAll(servers.Select(server => server.DisposeAsync().AsTask()));
        }
    }

    private static async Task FillAsync(Target server, Dataset data)
    {
        await server.CreateAsync(data.Table, default);
        await server.LoadAsync(data.Table, data.Rows, data.Copy, default);
    }

    private static async Task LoadAsync(Report report, Dataset data, List<Target> servers, Func<Target, Task> load)
    {
        report.Note(data.Name);
        var loads = new List<(Target Server, ProcessTree Processes, double CpuBefore, double Seconds, double Peak)>();
        foreach (var server in servers)
        {
            report.Note($"Loading {server.Name}: {server.Configuration}");
            var processes = server.Usage!;
            var (cpu, began, peak) = (processes.CpuSeconds, Stopwatch.GetTimestamp(), 0.0);
            var loading = load(server);
            while (await Task.WhenAny(loading, Task.Delay(500)) != loading)
            {
                peak = Math.Max(peak, processes.ResidentBytes);
            }

            await loading;
            loads.Add((server, processes, cpu, Stopwatch.GetElapsedTime(began).TotalSeconds, peak));
            report.Note($"  {loads[^1].Seconds:0.0} s, {processes.CpuSeconds - cpu:0.0} s of CPU");
        }

        // CPU time and peak memory are read last, so that they include deferred work such as compaction.
        var vectors = (double)data.Values.Length * sizeof(float) / 1e6;
        foreach (var (server, processes, cpuBefore, seconds, sampledPeak) in loads)
        {
            report.Add(Measurement.Info($"{server.Name}: time to load and index", seconds, "s"));
            report.Add(Measurement.Info($"{server.Name}: CPU to load and index", processes.CpuSeconds - cpuBefore, "s"));
            var (name, peak) = ($"{server.Name}: peak memory while loading", Math.Max(sampledPeak, processes.ResidentBytes) / 1e6);
            report.Add(server is Server && data.Dimension == Dataset.SyntheticDimension
                ? Measurement.RatioAtMost(name, peak, "MB", PeakPerVectorByteMax, vectors, "raw vectors")
                : Measurement.Info(name, peak, "MB", vectors, "raw vectors"));
            var count = await server.CountAsync(data.Table, default);
            report.Check($"{server.Name} holds every row", count == data.Rows, $"{count} of {data.Rows} rows");
        }
    }

    private static void AddCurves(Report report, List<RecallCurve> all, string redis)
    {
        foreach (var curve in all)
        {
            report.Note($"{curve.Server}, k {curve.K}: " + string.Join("; ", curve.Points.Select(p =>
                $"ef {p.Ef}: recall {p.Recall:0.000}, {1e6 / p.PerCpuSecond:N0} us of CPU, {p.PerSecond:N0}/s")));
        }

        foreach (var curves in all.GroupBy(curve => curve.K))
        {
            var reached = curves.First().Points.Max(point => point.Recall);
            report.Check($"MiniMilvus reaches recall {TargetRecall} at k {curves.Key}", reached >= TargetRecall, $"{reached:0.000}");
            foreach (var recall in (double[])[TargetRecall, 0.99])
            {
                Compare(report, [.. curves], recall, "one client", "searches/CPU s", point => point.PerCpuSecond, redis);
                Compare(report, [.. curves], recall, $"{EffortSweep.Clients} clients", "searches/s", point => point.PerSecond, null);
            }
        }
    }

    /// <param name="curves">MiniMilvus comes first.</param>
    /// <param name="baseline">The server that the target refers to, or null for the fastest peer.</param>
    private static void Compare(
        Report report, RecallCurve[] curves, double recall, string clients, string unit, Func<CurvePoint, double> rate, string? baseline)
    {
        var name = $"k {curves[0].K}, recall {recall}, {clients}";
        var peers = new List<(string Server, double Rate)>();
        foreach (var curve in curves.Skip(1))
        {
            if (curve.At(recall, rate) is { } value)
            {
                peers.Add((curve.Server, value));
                report.Add(Measurement.Info($"{name}: {curve.Server}", value, unit));
            }
            else
            {
                report.Note($"{name}: {curve.Server} does not reach this recall");
            }
        }

        if (curves[0].At(recall, rate) is not { } ours)
        {
            report.Note($"{name}: MiniMilvus does not reach this recall");
            return;
        }

        var (server, reference) = peers.OrderByDescending(peer => (peer.Server == baseline, peer.Rate)).FirstOrDefault(("", 0));
        report.Add(recall == TargetRecall && peers.Count > 0
            ? Measurement.RatioAtLeast($"{name}: MiniMilvus", ours, unit, SpeedupMin, reference, server)
            : Measurement.Info($"{name}: MiniMilvus", ours, unit, peers.Count > 0 ? reference : null, server));
    }
}
