using System.Diagnostics;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Benchmarks.VectorServers;
using MiniMilvus.Client;
using static MiniMilvus.Benchmarks.Measuring.Measurement;
using static MiniMilvus.Benchmarks.Passages.PassageData;
using static MiniMilvus.Benchmarks.Passages.PassageWorkload;

namespace MiniMilvus.Benchmarks.Passages;

/// <summary>Loads, searches, changes and restarts a knowledge base of synthetic passages. See benchmarks/Passages/README.md.</summary>
internal sealed class PassageBenchmark : IAsyncDisposable
{
    private const int RowsMin = 4_000, BatchRows = 1_000, Samples = 9, IdleProbes = 3;
    private const double RecallMin = 0.98;

    private static readonly string[] s_phases = ["load", "rest", "replace", "pause", "restart", "uncached"];
    private static readonly TimeSpan s_probeInterval = TimeSpan.FromSeconds(2), s_window = TimeSpan.FromSeconds(0.75);

    private readonly Report _report;
    private readonly int _rows;
    private readonly PassageWorkload _workload;
    private ServerProcess _server;

    private PassageBenchmark(Report report, int rows, ServerProcess server) =>
        (_report, _rows, _server, _workload) = (report, rows, server, new(rows) { Client = server.Connect() });

    /// <param name="phases">Null for all. The load always runs.</param>
    public static async Task RunAsync(Report report, int rows, string[]? phases, int pauseSeconds)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(rows, RowsMin);
        ArgumentOutOfRangeException.ThrowIfNegative(pauseSeconds, "--pause");
        phases ??= s_phases;
        if (phases.Except(s_phases).FirstOrDefault() is { } unknown)
        {
            throw new ArgumentException($"--phases: expected some of {string.Join(',', s_phases)}, found '{unknown}'");
        }

        if (phases.Contains("uncached") && !Environment.IsPrivilegedProcess)
        {
            throw new ArgumentException("The phase 'uncached' requires root. Select the others with --phases.");
        }

        await using var run = new PassageBenchmark(report, rows, await ServerProcess.StartAsync(Bench.NewFolder("passages")));
        foreach (var phase in s_phases.Intersect(["load", .. phases]))
        {
            report.Note($"{rows:N0} synthetic passages: {phase}");
            await (phase switch
            {
                "load" => run.LoadAsync(),
                "rest" => run.MeasureRequestsAsync("at rest"),
                "replace" => run.ReplaceAsync(),
                "pause" => run.PauseAsync(pauseSeconds),
                "restart" => run.RestartAsync(),
                _ => run.SearchUncachedAsync(),
            });
        }

        var count = await run._workload.Collection.CountAsync(consistencyLevel: ConsistencyLevel.Strong);
        report.Check("the collection holds every row", count == rows, $"{count} of {rows} rows");
    }

    /// <summary>Runs the comparison of document servers on the vectors and texts of this workload.</summary>
    public static async Task CompareAsync(Report report, int rows, int rounds)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(rows, RowsMin);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(rows, Array.MaxLength / Dimensions);
        ArgumentOutOfRangeException.ThrowIfLessThan(rounds, 1, "--rounds");
        await Experiments.PgvectorTarget.FindAsync();
        var data = new PassageData();
        var vectors = new Dataset("synthetic passages", Dimensions, data.NextVectors(rows), data.NextVectors(Dataset.Queries));
        await VectorServersBenchmark.CompareDocumentsAsync(
            report, new Documents(vectors, data.NextTexts(rows, TextWords)), ["pgvector"], rounds, startsUnindexed: false);
    }

    public ValueTask DisposeAsync()
    {
        _workload.Client.Dispose();
        return _server.DisposeAsync();
    }

    private static async Task<double> MillisecondsOfAsync(Func<Task> action)
    {
        var began = Stopwatch.GetTimestamp();
        await action();
        return Stopwatch.GetElapsedTime(began).TotalMilliseconds;
    }

    private async Task LoadAsync()
    {
        await _workload.CreateAsync();
        var clock = Stopwatch.StartNew();
        foreach (var batch in Enumerable.Range(0, _rows).Chunk(BatchRows))
        {
            await _workload.InsertAsync(batch);
        }

        _report.Add(Info("loaded: rejected inserts", _workload.Rejections, ""));
        AddResources("loaded", clock.Elapsed);
        await SettleAsync("indexed", clock);
    }

    private async Task MeasureRequestsAsync(string state)
    {
        var isFirst = _report.Find("at rest, dense: CPU") is null;
        foreach (var name in _workload.Requests.Keys)
        {
            _report.Add(Info($"{state}, {name}: first request", await TimeAsync(name), "ms"));
        }

        // Interleaved rounds, so that JIT compilation or a background job does not affect all samples of one request.
        var costs = new List<(string Name, double Cpu)>();
        foreach (var name in Enumerable.Repeat(_workload.Requests.Keys, isFirst ? 7 : 3).SelectMany(round => round))
        {
            var (cpu, clock, count) = (_server.CpuTime, Stopwatch.StartNew(), 0);
            while (clock.Elapsed < s_window)
            {
                await TimeAsync(name, count++);
            }

            costs.Add((name, (_server.CpuTime - cpu).TotalMilliseconds / count));
        }

        foreach (var (name, request) in _workload.Requests)
        {
            _report.Add(Info($"{state}, {name}: CPU", costs.Where(c => c.Name == name).Min(c => c.Cpu), "ms CPU"));
            _report.Add(Info($"{state}, {name}: p50", await MedianAsync(name, TimeSpan.Zero), "ms"));
            if (request.RecallAsync is { } recall)
            {
                _report.Add(AtLeast($"{state}, {name}: recall", await recall(), "", RecallMin, 1, "exact"));
            }
        }
    }

    private async Task ReplaceAsync()
    {
        int[] files = [.. Enumerable.Range(0, _rows / FileRows)];
        new Random(1).Shuffle(files);
        var (cpu, clock, times) = (_server.CpuTime, Stopwatch.StartNew(), new List<double>());
        foreach (var file in files[..(files.Length / 20)])
        {
            await _workload.ReplaceAsync(file);
            times.Add(await MillisecondsOfAsync(() => _workload.HybridAsync(file % Queries, ConsistencyLevel.Strong)));
        }

        _report.Add(Info("replacing: CPU per file and search", (_server.CpuTime - cpu).TotalMilliseconds / times.Count, "ms CPU"));
        AddSearchTimes("replacing", times);
        await SettleAsync("replaced", clock);
        await MeasureRequestsAsync("after changes");
    }

    private async Task PauseAsync(int seconds)
    {
        var usual = await MedianAsync("a tenth", TimeSpan.FromSeconds(0.5));
        var pause = TimeSpan.FromSeconds(seconds);
        await Task.Delay(pause);
        var cpu = _server.CpuTime;
        _report.Add(Info("paused: first filtered search", await TimeAsync("a tenth"), "ms", usual, "before"));
        _report.Add(Info("paused: CPU of that search", (_server.CpuTime - cpu).TotalMilliseconds, "ms CPU"));
        _report.Add(Info("paused: next filtered search", await TimeAsync("a tenth"), "ms", usual, "before"));
        AddResources("paused", pause);
    }

    private async Task RestartAsync()
    {
        // The uncached start comes first, because it must not inherit cleanup work that another start has done.
        foreach (var (state, evicts) in new[] { ("rebooted", true), ("restarted", false) })
        {
            await _server.KillAsync();
            await DisposeAsync();
            PageCache.Evict(evicts ? Directory.EnumerateFiles(_server.Folder, "*", SearchOption.AllDirectories) : []);
            var clock = Stopwatch.StartNew();
            _server = await ServerProcess.StartAsync(_server.Folder);
            _workload.Client = _server.Connect();
            var failures = await RetryAsync(() => _workload.HybridAsync(0, ConsistencyLevel.Strong));
            AddResources(state, clock.Elapsed);
            _report.Add(Info($"{state}: failed searches", failures, ""));
            _report.Add(Info($"{state}: first filtered search", await TimeAsync("one file"), "ms"));
            await SettleAsync($"{state} and idle", clock);
        }
    }

    private async Task SearchUncachedAsync()
    {
        await _workload.Collection.FlushAsync(); // Growing segments have no files to evict.
        await SettleAsync("flushed", Stopwatch.StartNew());

        // A recall sample scans the vectors through their second mapping, after which the kernel no longer evicts them on request.
        await _server.KillAsync();
        await DisposeAsync();
        _server = await ServerProcess.StartAsync(_server.Folder, "--queryNode.measuresRecall", "false", "--scrub.interval", "0s");
        _workload.Client = _server.Connect();
        await RetryAsync(() => _workload.HybridAsync(0, ConsistencyLevel.Strong));
        foreach (var name in (string[])["dense", "hybrid", "a tenth"])
        {
            for (var i = 0; i < 300; i++)
            {
                await TimeAsync(name, i);
            }

            await Task.Delay(s_probeInterval);
            var (cached, samples) = (await MedianAsync(name, TimeSpan.Zero), new List<(double Time, double Read, double Left)>());
            for (var i = 0; i < Samples; i++)
            {
                var (left, read) = (PageCache.EvictColumns(_server.Id), _server.Io().StorageBytesRead);
                samples.Add((await TimeAsync(name, i), _server.Io().StorageBytesRead - read, left));
            }

            _report.Add(Info($"uncached, {name}: p50", Bench.Median(samples.Select(s => s.Time)), "ms", cached, "cached"));
            _report.Add(Info(
                $"uncached, {name}: read", Bench.Median(samples.Select(s => s.Read)) / 1e3, "KB", 10 * RowBytes / 1e3, "ten rows"));
            _report.Add(Info($"uncached, {name}: not evicted", Bench.Median(samples.Select(s => s.Left)) / 1e3, "KB"));
        }
    }

    /// <summary>Sends hybrid searches until the server is idle between them.</summary>
    private async Task SettleAsync(string state, Stopwatch clock)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromHours(1));
        var (times, busyUntil) = (new List<double>(), clock.Elapsed);
        for (var idle = 0; idle < IdleProbes;)
        {
            times.Add(await TimeAsync("hybrid", times.Count));
            var cpu = _server.CpuTime;
            await Task.Delay(s_probeInterval, timeout.Token);
            // Low CPU use is not enough, because other processes can starve the background threads.
            var isIdle = _server.CpuTime - cpu < s_probeInterval / 10 && await _workload.IsIndexedAsync();
            (idle, busyUntil) = isIdle ? (idle + 1, busyUntil) : (0, clock.Elapsed);
        }

        AddSearchTimes($"until {state}", times);
        AddResources(state, busyUntil);
    }

    private void AddSearchTimes(string state, List<double> times)
    {
        _report.Add(Info($"{state}: first hybrid search", times[0], "ms"));
        _report.Add(Info($"{state}: hybrid search, p50", Bench.Median(times), "ms"));
        _report.Add(Info($"{state}: slowest hybrid search", times.Max(), "ms"));
    }

    /// <summary>CPU time and I/O are totals since the process started.</summary>
    private void AddResources(string state, TimeSpan elapsed)
    {
        _report.Add(Info($"{state}: time", elapsed.TotalSeconds, "s"));
        _report.Add(Info($"{state}: total CPU", _server.CpuTime.TotalSeconds, "s"));
        AddBytes("read", _server.Io().StorageBytesRead);
        AddBytes("written", _server.Io().StorageBytesWritten);
        using var memory = new AnonymousMemory(_server.Id);
        AddBytes("anonymous memory", memory.Peak);
        AddBytes("peak resident memory", _server.PeakWorkingSet);
        AddBytes("on disk", new DirectoryInfo(_server.Folder).EnumerateFiles("*", SearchOption.AllDirectories)
            .Sum(file => file.Exists ? file.Length : 0)); // The server may be deleting files.

        void AddBytes(string name, long bytes) =>
            _report.Add(Info($"{state}: {name}", bytes / 1e6, "MB", _rows / 1e6 * RowBytes, "raw rows"));
    }

    private async Task<double> MedianAsync(string request, TimeSpan gap)
    {
        var times = new double[Samples];
        for (var i = 0; i < times.Length; i++)
        {
            await Task.Delay(gap);
            times[i] = await TimeAsync(request, i);
        }

        return Bench.Median(times);
    }

    private Task<double> TimeAsync(string request, int query = 0) =>
        MillisecondsOfAsync(() => _workload.Requests[request].RunAsync(query % Queries));
}
