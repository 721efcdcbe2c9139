using System.Diagnostics;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Client;
using static MiniMilvus.Benchmarks.Measuring.Measurement;
using static MiniMilvus.Benchmarks.Passages.PassageWorkload;

namespace MiniMilvus.Benchmarks.Passages;

/// <summary>Loads, searches and restarts a knowledge base of synthetic passages. See benchmarks/Passages/README.md.</summary>
internal sealed class PassageBenchmark : IAsyncDisposable
{
    private const int RowsMin = 4_000, BatchRows = 1_000, IdleProbes = 3, WarmUpRounds = 4, Rounds = 3;

    private static readonly TimeSpan s_probeInterval = TimeSpan.FromSeconds(2), s_window = TimeSpan.FromSeconds(1);

    private readonly Report _report;
    private readonly int _rows;
    private readonly PassageWorkload _workload;
    private ServerProcess _server;

    private PassageBenchmark(Report report, int rows, ServerProcess server) =>
        (_report, _rows, _server, _workload) = (report, rows, server, new(rows) { Client = server.Connect() });

    public static async Task RunAsync(Report report, int rows)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(rows, RowsMin);
        report.Note($"Loading {rows:N0} synthetic passages");
        await using var run = new PassageBenchmark(report, rows, await ServerProcess.StartAsync(Bench.NewFolder("passages")));
        await run.LoadAsync();
        await run.SearchAsync();
        await run.RestartAsync();
        var count = await run._workload.Collection.CountAsync(consistencyLevel: ConsistencyLevel.Strong);
        report.Check("the collection holds every row", count == rows, $"{count} of {rows} rows");
    }

    public ValueTask DisposeAsync()
    {
        _workload.Client.Dispose();
        return _server.DisposeAsync();
    }

    private async Task LoadAsync()
    {
        await _workload.CreateAsync();
        var clock = Stopwatch.StartNew();
        foreach (var batch in Enumerable.Range(0, _rows).Chunk(BatchRows))
        {
            await _workload.InsertAsync(batch);
        }

        _report.Add(Info("time until the last insert", clock.Elapsed.TotalSeconds, "s"));
        _report.Add(Info("anonymous memory after the last insert", _server.AnonymousBytes / 1e9, "GB"));
        _report.Add(Info("time until indexed", (await WaitUntilIndexedAsync(clock)).TotalSeconds, "s"));
        var bytes = new DirectoryInfo(_server.Folder).EnumerateFiles("*", SearchOption.AllDirectories)
            .Sum(file => file.Exists ? file.Length : 0); // The server may be deleting files.
        _report.Add(Info("disk space when indexed", bytes / 1e9, "GB"));
    }

    /// <returns>The time on the clock at which the server was last busy.</returns>
    private async Task<TimeSpan> WaitUntilIndexedAsync(Stopwatch clock)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromHours(1));
        var busyUntil = clock.Elapsed;
        for (var idle = 0; idle < IdleProbes;)
        {
            await _workload.HybridAsync(0, ConsistencyLevel.BoundedStaleness);
            var cpu = _server.CpuTime;
            await Task.Delay(s_probeInterval, timeout.Token);

            // Low CPU use is not enough, because other processes can starve the background threads.
            var isIdle = _server.CpuTime - cpu < s_probeInterval / 10 && await _workload.IsIndexedAsync();
            (idle, busyUntil) = isIdle ? (idle + 1, busyUntil) : (0, clock.Elapsed);
        }

        return busyUntil;
    }

    /// <summary>Rounds are interleaved, so that a background job does not affect all samples of one request.</summary>
    private async Task SearchAsync()
    {
        List<double> dense = [], hybrid = [];
        for (var round = 0; round < WarmUpRounds + Rounds; round++)
        {
            dense.Add(await CpuMillisecondsOfAsync(_workload.DenseAsync));
            hybrid.Add(await CpuMillisecondsOfAsync(query => _workload.HybridAsync(query, ConsistencyLevel.BoundedStaleness)));
        }

        _report.Add(Info("dense search", Bench.Median(dense.Skip(WarmUpRounds)), "ms CPU"));
        _report.Add(Info("neighbors missed", 100 * (1 - await _workload.RecallAsync()), "%"));
        _report.Add(Info("hybrid search", Bench.Median(hybrid.Skip(WarmUpRounds)), "ms CPU"));
    }

    private async Task<double> CpuMillisecondsOfAsync(Func<int, Task> search)
    {
        var (cpu, clock, count) = (_server.CpuTime, Stopwatch.StartNew(), 0);
        while (clock.Elapsed < s_window)
        {
            await search(count++ % Queries);
        }

        return (_server.CpuTime - cpu).TotalMilliseconds / count;
    }

    private async Task RestartAsync()
    {
        await _server.KillAsync();
        await DisposeAsync();
        var clock = Stopwatch.StartNew();
        _server = await ServerProcess.StartAsync(_server.Folder);
        _workload.Client = _server.Connect();
        await RetryAsync(() => _workload.HybridAsync(0, ConsistencyLevel.Strong));
        _report.Add(Info("first result after a crash", clock.Elapsed.TotalSeconds, "s"));
    }
}
