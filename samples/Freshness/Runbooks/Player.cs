using System.Collections.Concurrent;

namespace MiniMilvus.Freshness.Runbooks;

/// <summary>Plays a runbook against an empty collection, and records samples. <see cref="RunbookReport.Columns"/> defines them.</summary>
/// <param name="record">Receives the series, the time, the metric and its value, on several threads.</param>
internal sealed class Player(Runbook runbook, VectorSet data, Target target, int searchRate, Action<string, double, string, double> record)
{
    public const int RequestSecondsMax = 300;
    public const string AfterUpdates = "after updates", DuringUpdates = "during updates", AtRest = "at rest", DuringFault = "fault";
    private const int BatchRows = 500, PacedBatchesPerSecond = 50, SettleSecondsMax = 300, BackpressureCode = 8, LimitCode = 250;
    private const double IdleCores = 0.1;
    private readonly History _history = new();
    private readonly ExpectedRows _expected = new(runbook.KeyCount, data);
    private readonly Dictionary<int, string> _conditions = [];
    private readonly double _start = Clock.Real.Now;
    private volatile Task _restart = Task.CompletedTask;
    private volatile int _unindexedRows;
    private int _nextQuery;

    /// <summary>The first failed audit, and the first search that returned a deleted row.</summary>
    public List<string> Violations { get; } = [];

    /// <summary>The error of the first rejected search, and of the first failed one.</summary>
    public ConcurrentDictionary<string, string> SearchErrors { get; } = new();

    private double Now => Clock.Real.Now - _start;

    public async Task PlayAsync(Action<Step> progress, CancellationToken ct)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(0.5));
        await Task.WhenAll(MonitorAsync(), PlayPhasesAsync());
        await RetryAsync(_ => AuditAsync(runbook.Steps[^1], ct), ct);

        async Task MonitorAsync()
        {
            do
            {
                await ObserveAsync(ct);
            }
            while (await timer.WaitForNextTickAsync(ct));
        }

        async Task PlayPhasesAsync()
        {
            using var stopsMonitor = timer;
            var previous = "";
            foreach (var phase in runbook.Phases())
            {
                progress(phase[0]);
                previous = await PlayPhaseAsync(phase, previous, ct);
            }

            await ObserveAsync(ct);
        }
    }

    /// <summary>Records the recall and latency of each search. Call it after the server has stopped: it uses all cores.</summary>
    public void Score(CancellationToken ct)
    {
        var scores = Scorer.ScoreAll(_history, data, ct);
        foreach (var (search, recall, _) in scores)
        {
            record(_conditions[search.Step], search.Due, "recall", recall);
            record(_conditions[search.Step], search.Due, "search_ms", (search.Answered - search.Due) * 1000);
        }

        if (scores.Find(score => score.Resurrected is not null) is { } first)
        {
            Violations.Add($"step {first.Search.Step}: a search returned the resurrected key {first.Resurrected}");
        }
    }

    /// <summary>Returns the condition under which the phase's searches ran.</summary>
    private async Task<string> PlayPhaseAsync(List<Step> phase, string previous, CancellationToken ct)
    {
        var (number, seconds, cpu) = (phase[0].Number, phase.Max(step => step.PlannedSeconds), target.CpuSeconds);
        var condition = _conditions[number] = phase.Exists(step => step.IsFault) ? DuringFault
            : phase.Exists(step => step.IsWrite) ? DuringUpdates
            : phase[0].Operation == Operation.Rest ? AtRest
            : AfterUpdates;
        if (condition == AtRest && previous != AtRest)
        {
            await SettleAsync(ct);
        }

        var (searches, restart) = (_history.Searches.Count, _restart);
        await Task.WhenAll(phase.Select(step => step.Operation switch
        {
            Operation.Search => SearchAllAsync(number, ct),
            Operation.Kill or Operation.Freeze => FaultAsync(step, ct),
            Operation.Rest => Task.CompletedTask,
            _ => WriteAsync(step, ct),
        }).Append(SearchAtRateAsync(number, seconds, ct)));
        var (live, hasSearched) = (_expected.Count, _history.Searches.Count > searches);
        record(condition, Now, "cpu_s", target.CpuSeconds - cpu);
        record("", Now, "live_mb", live * 4e-6 * data.Dimension);
        record("", Now, "live_rows", live);
        record("", Now, "written_rows", phase.Where(s => s.Operation is Operation.Insert or Operation.Replace).Sum(s => s.Count));
        if (hasSearched)
        {
            record(condition, Now, "step", number);
        }

        await RetryAsync(async _ =>
        {
            if (restart != _restart || (hasSearched && await target.CountAsync(ct) != live))
            {
                await AuditAsync(phase[^1], ct);
            }
        }, ct);
        return condition;
    }

    private async Task WriteAsync(Step step, CancellationToken ct)
    {
        var size = step.Rate > 0 ? (int)Math.Clamp(Math.Round(step.Rate / PacedBatchesPerSecond), 1, BatchRows) : BatchRows;
        size = step.IsRowByRow ? 1 : Math.Clamp(step.End - step.Start, 1, size);
        var (batches, sent) = (step.Keys().Chunk(size).ToList(), 0);
        var latest = new Task?[step.End - step.Start];
        if (step.Rate > 0 && step.Count > 0)
        {
            var schedule = new Schedule(batches.Count / step.PlannedSeconds, 0, step.PlannedSeconds);
            var load = await new OpenLoop(Clock.Real, step.Number).RunAsync(schedule, _ => SendNextAsync(), ct);
            record("", Now, "rate_share", load.AchievedPerSecond / schedule.PerSecond);
        }

        // An overloaded open loop abandons its last requests, but later steps depend on every row.
        while (sent < batches.Count)
        {
            await SendNextAsync();
        }

        Task<bool> SendNextAsync()
        {
            var (keys, firstRow) = (batches[sent], step.FirstRow + (size * sent++));
            var write = SendAsync(keys, step.Operation == Operation.Delete ? null : firstRow);
            Array.ForEach(keys, key => latest[key - step.Start] = write);
            return write;
        }

        async Task<bool> SendAsync(int[] keys, int? firstRow)
        {
            // Concurrent writes to one key would leave its expected value undefined.
            await Task.WhenAll(keys.Select(key => latest[key - step.Start]).OfType<Task>());
            var time = Now;
            await RetryAsync(isRetry => firstRow is { } row
                ? target.WriteAsync(keys, [.. keys.Select((_, i) => data[row + i])], isRetry || keys.Any(_expected.Contains), ct)
                : target.DeleteAsync(keys, ct), ct);
            var (acknowledged, consecutive) = (Now, step.RandomWrites is null ? keys.Length : 1);
            for (var i = 0; i < keys.Length; i += consecutive)
            {
                var write = new Write(keys[i], keys[i] + consecutive, firstRow + i, time, acknowledged);
                _history.Writes.Enqueue(write);
                _expected.Apply(write);
            }

            return true;
        }
    }

    private async Task SearchAtRateAsync(int step, double seconds, CancellationToken ct)
    {
        var cpu = Environment.CpuUsage.TotalTime;
        var load = await new OpenLoop(Clock.Real, step + runbook.Steps.Count).RunAsync(new(searchRate, 0, seconds), request =>
            SearchAsync(step, _nextQuery++ % data.Queries.Length, request.Start - _start, ct), ct);
        if (seconds > 0)
        {
            record(_conditions[step], load.Start - _start, "schedule_s", seconds);
            var cores = (Environment.CpuUsage.TotalTime - cpu).TotalSeconds / (Clock.Real.Now - load.Start);
            record(_conditions[step], Now, "client_cores", cores);
        }

        for (var unsent = load.Responses.Count; unsent < Math.Round(searchRate * seconds); unsent++)
        {
            CountError(step, load.Start - _start + ((double)unsent / searchRate), "failed", "not sent: too many were unanswered");
        }
    }

    private async Task SearchAllAsync(int step, CancellationToken ct)
    {
        for (var query = 0; query < data.Queries.Length; query++)
        {
            await SearchAsync(step, query, Now, ct);
        }
    }

    private async Task<bool> SearchAsync(int step, int query, double due, CancellationToken ct)
    {
        await RetryAsync(async _ =>
        {
            var sent = Now;
            try
            {
                var keys = await target.SearchAsync(data.Queries[query], ct);
                _history.Searches.Enqueue(new(step, query, due, sent, Now, keys));
            }
            catch (Exception e) when (runbook.IsBurst && !ct.IsCancellationRequested)
            {
                // A timeout is retriable too, but it is a failure.
                var isRejected = e is MilvusException { IsRetriable: true, ErrorCode: BackpressureCode or LimitCode };
                CountError(step, due, isRejected ? "rejected" : "failed", e.Message);
            }
        }, ct);
        return true;
    }

    private void CountError(int step, double due, string outcome, string message)
    {
        record(_conditions[step], due, outcome, 1);
        SearchErrors.TryAdd(outcome, message);
    }

    private async Task FaultAsync(Step step, CancellationToken ct)
    {
        if (!target.Supports(step.Operation))
        {
            return;
        }

        await Task.Delay(TimeSpan.FromSeconds(step.After), ct);
        var time = Now;
        if (step.Operation == Operation.Freeze)
        {
            await target.FreezeAsync(TimeSpan.FromSeconds(step.Seconds), ct);
        }
        else
        {
            // Published before the kill, so that every request that the kill interrupts sees it.
            var restart = new TaskCompletionSource<Task>();
            _restart = restart.Task.Unwrap();
            restart.SetResult(target.CrashAsync(ct));
            await _restart;
        }

        record("", time, step.Operation == Operation.Kill ? "kill_s" : "freeze_s", Now - time);
    }

    /// <summary>Repeats a request that a kill interrupted or that met backpressure. Any other error ends the trial.</summary>
    private async Task RetryAsync(Func<bool, Task> send, CancellationToken ct)
    {
        for (var (deadline, isRetry) = (Now + RequestSecondsMax, false); ; isRetry = true)
        {
            var restart = _restart;
            await restart;
            try
            {
                await send(isRetry);
                return;
            }
            catch (Exception e) when (restart != _restart || (e is MilvusException { IsRetriable: true } && Now < deadline))
            {
                await Task.Delay(20, ct);
            }
        }
    }

    /// <summary>Waits until background work, such as indexing and compaction, has finished.</summary>
    private async Task SettleAsync(CancellationToken ct)
    {
        var (deadline, cpu, unindexed) = (Now + SettleSecondsMax, double.MinValue, int.MaxValue);

        // A server at an address reports no CPU time, but it may report a shrinking backlog.
        while (Now < deadline && (target.CpuSeconds - cpu > IdleCores || (_unindexedRows > 0 && _unindexedRows < unindexed)))
        {
            (cpu, unindexed) = (target.CpuSeconds, _unindexedRows);
            await Task.Delay(TimeSpan.FromSeconds(1), ct);
        }
    }

    private Task ObserveAsync(CancellationToken ct) =>
        RetryAsync(async _ =>
        {
            var (gauges, time) = (await target.ObserveAsync(ct), Now);
            gauges.ForEach(gauge => record("", time, gauge.Metric, gauge.Value));
            _unindexedRows = (int)gauges.Find(gauge => gauge.Metric == "unindexed_rows").Value;
        }, ct);

    private async Task AuditAsync(Step step, CancellationToken ct)
    {
        if (Violations.Count == 0 && await _expected.AuditAsync(target, ct) is { } finding)
        {
            Violations.Add($"after step {step.Number}: {finding}");
        }
    }
}
