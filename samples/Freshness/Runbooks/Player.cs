namespace MiniMilvus.Freshness.Runbooks;

/// <summary>Plays a runbook against an empty collection. <see cref="RunbookExperiment.Columns"/> defines its samples.</summary>
internal sealed class Player(Trial trial, Runbook runbook, VectorSet data, TestCollection collection, int searchRate)
{
    public const string AfterUpdates = "after updates", DuringUpdates = "during updates", AtRest = "at rest", DuringFault = "fault";
    private const int BatchRows = 500, PacedBatchesPerSecond = 50, BackpressureCode = 8, LimitCode = 250;

    private readonly Target _target = collection.Target;
    private readonly Dictionary<int, string> _conditions = [];
    private readonly double _start = Clock.Real.Now;
    private volatile Task _restart = Task.CompletedTask;
    private int _nextQuery;
    private bool _hasFailedAudit;

    private static double Now => Clock.Real.Now;

    public async Task PlayAsync(CancellationToken ct)
    {
        collection.Retry = send => RetryAsync(send, ct);
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(0.5));
        await Task.WhenAll(MonitorAsync(), PlayPhasesAsync());
        await RetryAsync(_ => AuditAsync(runbook.Steps[^1], ct), ct);
        foreach (var (search, recall, _) in trial.Score(collection, ct))
        {
            Record(_conditions[search.Step], search.Due, "recall", recall);
            Record(_conditions[search.Step], search.Due, "search_ms", (search.Answered - search.Due) * 1000);
        }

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
                trial.Progress((double)phase[0].Number / runbook.Steps[^1].Number, $"step {phase[0].Number}");
                previous = await PlayPhaseAsync(phase, previous, ct);
            }

            await ObserveAsync(ct);
        }
    }

    /// <summary>Returns the condition under which the phase's searches ran.</summary>
    private async Task<string> PlayPhaseAsync(List<Step> phase, string previous, CancellationToken ct)
    {
        var (number, seconds, cpu) = (phase[0].Number, phase.Max(step => step.PlannedSeconds), _target.CpuSeconds);
        var condition = _conditions[number] = phase.Exists(step => step.IsFault) ? DuringFault
            : phase.Exists(step => step.IsWrite) ? DuringUpdates
            : phase[0].Operation == Operation.Rest ? AtRest
            : AfterUpdates;
        if (condition == AtRest && previous != AtRest)
        {
            await _target.SettleAsync(ct);
        }

        var (searches, restart) = (collection.Searches.Count, _restart);
        await Task.WhenAll(phase.Select(step => step.Operation switch
        {
            Operation.Search => SearchAllAsync(number, ct),
            Operation.Kill or Operation.Freeze => FaultAsync(step, ct),
            Operation.Rest => Task.CompletedTask,
            _ => WriteAsync(step, ct),
        }).Append(SearchAtRateAsync(number, seconds, ct)));
        var (live, hasSearched) = (collection.Ledger.Latest.Count(row => row.Value.Row is not null), collection.Searches.Count > searches);
        Record(condition, Now, "cpu_s", _target.CpuSeconds - cpu);
        Record("", Now, "live_mb", live * 4e-6 * data.Dimension);
        Record("", Now, "live_rows", live);
        Record("", Now, "written_rows", phase.Where(s => s.Operation is Operation.Insert or Operation.Replace).Sum(s => s.Count));
        if (hasSearched)
        {
            Record(condition, Now, "step", number);
        }

        await RetryAsync(async _ =>
        {
            if (restart != _restart || (hasSearched && await _target.CountAsync(collection.Table, ct) != live))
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
            var load = await trial.LoadAsync(schedule, _ => SendNextAsync(), ct, step.Number);
            Record("", Now, "rate_share", load.AchievedPerSecond / schedule.PerSecond);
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

            // A built-in runbook that runs out of vectors reuses them under new keys.
            await collection.WriteAsync(Array.ConvertAll(keys, key => (long)key), (i, _) => (firstRow + i) % data.Rows.Length, ct);
            return true;
        }
    }

    private async Task SearchAtRateAsync(int step, double seconds, CancellationToken ct)
    {
        var cpu = Environment.CpuUsage.TotalTime;
        var load = await trial.LoadAsync(new(searchRate, 0, seconds), request =>
            SearchAsync(step, _nextQuery++ % data.Queries.Length, request.Start, ct), ct, step + runbook.Steps.Count);
        if (seconds > 0)
        {
            Record(_conditions[step], load.Start, "schedule_s", seconds);
            var cores = (Environment.CpuUsage.TotalTime - cpu).TotalSeconds / (Clock.Real.Now - load.Start);
            Record(_conditions[step], Now, "client_cores", cores);
        }

        for (var unsent = load.Responses.Count; unsent < Math.Round(searchRate * seconds); unsent++)
        {
            CountError(step, load.Start + ((double)unsent / searchRate), "failed", "not sent: too many were unanswered");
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
            try
            {
                await collection.SearchAsync(step, query, due, ct);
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
        Record(_conditions[step], due, outcome, 1);
        trial.Note($"first {outcome} search", message);
    }

    private async Task FaultAsync(Step step, CancellationToken ct)
    {
        if (step.Operation == Operation.Kill ? !trial.Run.CanCrash(trial.Setup.Backend) : !_target.CanFreeze)
        {
            trial.State(step.Operation == Operation.Kill ? "not killed" : "not frozen", trial.Setup.Backend);
            return;
        }

        await Task.Delay(TimeSpan.FromSeconds(step.After), ct);
        var time = Now;
        if (step.Operation == Operation.Freeze)
        {
            _target.Signal("STOP");
            await Task.WhenAny(Task.Delay(TimeSpan.FromSeconds(step.Seconds), ct)); // Resumes it after Ctrl-C too.
            _target.Signal("CONT");
        }
        else
        {
            // Published before the kill, so that every request that the kill interrupts sees it.
            var restart = new TaskCompletionSource<Task>();
            _restart = restart.Task.Unwrap();
            restart.SetResult(_target.CrashAsync(ct));
            await _restart;
        }

        Record("", time, step.Operation == Operation.Kill ? "kill_s" : "freeze_s", Now - time);
    }

    /// <summary>Repeats a request that a kill interrupted or that met backpressure. Any other error ends the trial.</summary>
    private async Task RetryAsync(Func<bool, Task> send, CancellationToken ct)
    {
        for (var (deadline, isRetry) = (Now + Target.RequestSecondsMax, false); ; isRetry = true)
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

    private Task ObserveAsync(CancellationToken ct) =>
        RetryAsync(async _ => (await _target.ObserveAsync(ct)).ToList().ForEach(gauge => Record("", Now, gauge.Key, gauge.Value)), ct);

    private async Task AuditAsync(Step step, CancellationToken ct)
    {
        if (!_hasFailedAudit && await collection.CheckAsync(ct) is { IsCorrect: false } check)
        {
            _hasFailedAudit = true;
            trial.Violation($"after step {step.Number}, {check}");
        }
    }

    private void Record(string series, double time, string metric, double value)
    {
        if (!double.IsNaN(value))
        {
            trial.Record(series, Math.Round(time - _start, 6), metric, Math.Round(value, 6));
        }
    }
}
