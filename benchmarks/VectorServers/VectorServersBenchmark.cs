using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Experiments;
using Report = MiniMilvus.Benchmarks.Measuring.Report;

namespace MiniMilvus.Benchmarks.VectorServers;

/// <summary>Compares MiniMilvus with Redis and pgvector, each through its server. See benchmarks/VectorServers/README.md.</summary>
internal static class VectorServersBenchmark
{
    /// <summary>Measures a curve for each server. The baseline of the figures is Redis.</summary>
    public static async Task RunAsync(Report report, int rows)
    {
        await Task.WhenAll(RedisTarget.FindAsync(), PgvectorTarget.FindAsync());
        var data = await Dataset.OpenAsync(report, rows);
        await WithServersAsync(data, ["redis", "pgvector"], async servers =>
        {
            var cpuBefore = new List<double>();
            foreach (var server in servers)
            {
                cpuBefore.Add(server.CpuSeconds);
                await server.CreateAsync(data.Table, default);
                await LoadAsync(report, data, server, () => server.LoadAsync(data.Table, data.Rows, data.Copy, default));
            }

            // CPU time is read last, so that it includes deferred work such as compaction.
            double[] cpu = [.. servers.Zip(cpuBefore, (server, before) => server.CpuSeconds - before)];
            report.Add(Measurement.Info("CPU to load and index", cpu[0], "s CPU", cpu[1], servers[1].Name));
            AddCurves(report, await new EffortSweep(data).RunAsync(servers));
        });
    }

    /// <summary>Compares filtered searches that return text. Redis is left out, because it is not durable here.</summary>
    public static async Task RunDocumentsAsync(Report report, int rows)
    {
        await PgvectorTarget.FindAsync();
        var documents = Documents.OfSentences(await Dataset.OpenAsync(report, rows), SentenceData.Sentences());
        await WithServersAsync(documents.Vectors, ["pgvector"], async servers =>
        {
            var stores = servers.ConvertAll(server => DocumentStore.Of(server, documents));
            foreach (var store in stores)
            {
                await LoadAsync(report, documents.Vectors, store.Server, store.LoadAsync);
            }

            await new DocumentSweep(report, documents, stores[0], stores[1]).RunAsync();
        });
    }

    /// <summary>Starts MiniMilvus and its peers. PostgreSQL holds all data in its shared buffers, and does no background work.</summary>
    private static async Task WithServersAsync(Dataset data, string[] peers, Func<List<Target>, Task> run)
    {
        var (servers, megabytes) = (new List<Target>(), 128 + (data.Rows * ((2L * Dataset.Dimension) + 1024) >> 20));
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

    private static async Task LoadAsync(Report report, Dataset data, Target server, Func<Task> load)
    {
        report.Note($"Loading {data.Rows:N0} rows into {server.Name}: {server.Configuration}");
        await load();
        await server.SettleAsync(default);
        var count = await server.CountAsync(data.Table, default);
        report.Check($"{server.Name} holds every row", count == data.Rows, $"{count} of {data.Rows} rows");
    }

    /// <param name="curves">MiniMilvus comes first, and the baseline second.</param>
    private static void AddCurves(Report report, List<RecallCurve> curves)
    {
        (string Name, string Unit, Func<CurvePoint, double> Of)[] rates =
        [
            ($"{EffortSweep.Clients} clients", "searches/s", point => point.PerSecond),
            ("one client", "searches/CPU s", point => point.PerCpuSecond),
        ];
        foreach (var curve in curves)
        {
            foreach (var point in curve.Points)
            {
                var setting = $"{curve.Server}, ef {point.Ef}";
                report.Add(Measurement.Info($"{setting}: recall", point.Recall, ""));
                foreach (var rate in rates)
                {
                    report.Add(Measurement.Info($"{setting}: {rate.Name}", rate.Of(point), rate.Unit));
                }
            }
        }

        foreach (var rate in rates)
        {
            var (ours, baseline) = (curves[0].At(Dataset.RecallMin, rate.Of), curves[1].At(Dataset.RecallMin, rate.Of));
            if (ours is null || baseline is null)
            {
                report.Check($"both servers reach a recall of {Dataset.RecallMin}", holds: false, "a lower one");
                return;
            }

            report.Add(Measurement.Info(rate.Name, ours.Value, $"{rate.Unit} at recall {Dataset.RecallMin}", baseline, curves[1].Server));
        }
    }
}
