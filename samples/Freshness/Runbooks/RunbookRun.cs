using System.Collections.Concurrent;
using System.Runtime;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Freshness.Runbooks;

/// <summary>Plays each runbook on each target, one server at a time, and writes the report.</summary>
internal sealed class RunbookRun
{
    private const int WarmUpRows = 3000;
    private readonly RunLog _log = new();
    private readonly Dictionary<string, TargetInfo> _described = [];

    public required IReadOnlyList<TargetSpec> Targets { get; init; }

    public int Repeats { get; init; } = 1;

    public int Ef { get; init; }

    public int SearchRate { get; init; }

    public int WarmUpSecondsMax { get; init; }

    public required string Output { get; init; }

    public string Arguments { get; init; } = "";

    /// <summary>Tests substitute a faulty server.</summary>
    public Func<TargetSpec, VectorSet, int, string, Target> CreateTarget { get; init; } = (spec, data, ef, folder) =>
        spec.IsRedis ? new RedisTarget(spec, ef, folder) : new MilvusTarget(spec, data, ef, folder);

    /// <summary>Returns the exit code.</summary>
    public async Task<int> RunAsync(List<(Runbook Runbook, VectorSet Data)> plays, CancellationToken ct)
    {
        await Task.WhenAll(Targets.Where(spec => spec.Address is not null).Select(spec => ProbeAsync(spec, plays[0].Data, ct)));
        var settings = new RunSettings
        {
            Repeats = Repeats, Experiments = plays.ConvertAll(p => p.Runbook.Name), Backends = [.. Targets.Select(t => t.Label)],
            Options = new Dictionary<string, int[]> { ["--ef"] = [Ef], ["--search-rate"] = [SearchRate] },
            WarmUpSecondsMax = WarmUpSecondsMax,
        };
        var record = new RunRecord("Runbook", ThisMachine.Commit, DateTimeOffset.UtcNow, ThisMachine.Describe(), settings);
        var folder = RunFolder.Create(Output, record.Program, record.Started);
        _log.Note("arguments", Arguments);
        var status = await Terminal.ShowProgressAsync(progress => PlayAllAsync(plays, folder, progress, ct));
        var seconds = Math.Round((DateTimeOffset.UtcNow - record.Started).TotalSeconds);
        record = _log.Complete(record with { Status = status, ElapsedSeconds = seconds });
        RunbookReport.Write(folder, record, _log.Samples, plays[0], _described);
        return record.Violations.Count > 0 ? SampleProgram.Violated
            : status == RunStatus.Failed ? SampleProgram.Failed
            : status == RunStatus.Interrupted ? SampleProgram.Interrupted
            : 0;
    }

    private async Task ProbeAsync(TargetSpec spec, VectorSet data, CancellationToken ct)
    {
        await using var target = CreateTarget(spec, data, Ef, "");
        try
        {
            await target.OpenAsync(ct).WaitAsync(TimeSpan.FromSeconds(30), ct);
            await target.ObserveAsync(ct).WaitAsync(TimeSpan.FromSeconds(30), ct);
        }
        catch (Exception e) when (!ct.IsCancellationRequested)
        {
            var metrics = spec.Metrics is null ? "" : $" with --metrics {spec.Metrics}";
            throw MiniMilvusException.Invalid($"--targets: cannot use {spec.Address}{metrics}: {Runner.Describe(e.GetBaseException())}");
        }
    }

    private async Task<RunStatus> PlayAllAsync(
        List<(Runbook Runbook, VectorSet Data)> plays, string folder, Action<double, string> progress, CancellationToken ct)
    {
        var (status, random) = (RunStatus.Complete, new Random(1));
        var trials = (from repeat in Enumerable.Range(1, Repeats)
                      from play in plays
                      from spec in Targets.OrderBy(_ => random.Next())
                      select (play.Runbook, play.Data, spec, repeat)).ToList();
        foreach (var (done, (runbook, data, spec, repeat)) in trials.Index())
        {
            var (name, at) = ($"{runbook.Name}, {spec.Label}, repeat {repeat}", "warm-up");
            var scratch = Directory.CreateDirectory(Path.Combine(folder, "data"));
            var samples = new ConcurrentQueue<Sample>();
            var target = CreateTarget(spec, data, Ef, scratch.FullName);
            Player? player = null;
            try
            {
                progress((double)done / trials.Count, $"{name}, {at}");
                await using (target)
                {
                    await OpenAsync(spec.Label, target, runbook, ct);
                    Record("", 0, "empty_mb", target.ResidentMegabytes);
                    if (!await WarmUpAsync(target, data, ct))
                    {
                        _log.Note($"warm-up of {spec.Label}", "not stable within --warm-up, so the results may include startup costs");
                    }

                    // Otherwise the client would collect the garbage of earlier trials while it measures.
                    GC.Collect();
                    player = new Player(runbook, data, target, SearchRate, Record);
                    await player.PlayAsync(Show, ct);
                }

                player.Score(ct);
                _log.Samples.AddRange(samples.Where(sample => !double.IsNaN(sample.Value)));
            }
            catch (Exception) when (ct.IsCancellationRequested)
            {
                return RunStatus.Interrupted;
            }
            catch (Exception e)
            {
                status = RunStatus.Failed;
                _log.Note($"failed in {name}, {at}", Runner.Describe(e));
                await File.AppendAllTextAsync(Path.Combine(folder, "error.txt"), $"{name}: {e}\n{target.Log}\n", CancellationToken.None);
            }
            finally
            {
                player?.Violations.ForEach(violation => _log.Violation($"{name}, {violation}"));
                player?.SearchErrors.ToList().ForEach(error => _log.Note($"first {error.Key} search in {name}", error.Value));
                scratch.Delete(recursive: true);
            }

            void Record(string series, double time, string metric, double value) =>
                samples.Enqueue(new(runbook.Name, new(spec.Label), repeat, series, Math.Round(time, 6), metric, Math.Round(value, 6)));

            void Show(Step step)
            {
                at = $"step {step.Number}";
                if (!Console.IsOutputRedirected || runbook.IsBurst || step.Number % 25 == 0)
                {
                    progress((done + ((double)step.Number / runbook.Steps[^1].Number)) / trials.Count, $"{name}, {at}");
                }
            }
        }

        return status;
    }

    private async Task OpenAsync(string label, Target target, Runbook runbook, CancellationToken ct)
    {
        await target.OpenAsync(ct);
        await target.ResetAsync(ct);
        var skipped = runbook.Steps.Where(s => s.IsFault && !target.Supports(s.Operation))
            .Select(s => s.Operation == Operation.Kill ? ", not killed" : ", not frozen").Distinct();
        _described[label] = new(target.Description, target.Durability + string.Concat(skipped));
        _log.Note(label, target.Description);
    }

    /// <summary>Slides a small window through a scratch collection. Returns whether latency became stable.</summary>
    private async Task<bool> WarmUpAsync(Target target, VectorSet data, CancellationToken ct)
    {
        var (inserted, deleted, searched) = (0, 0, 0);
        while (WarmUpSecondsMax > 0 && inserted < WarmUpRows)
        {
            await InsertAsync(100);
        }

        var isStable = await new WarmUp(Clock.Real, WarmUpSecondsMax, CompiledMethodsAsync).RunAsync(seconds =>
        [
            LoadAsync(new(100, 0, seconds), 1, () => InsertAsync(2)),
            LoadAsync(new(100, 0, seconds), 2, () => target.DeleteAsync([deleted++, deleted++], ct)),
            LoadAsync(new(200, 0, seconds), 3, () => target.SearchAsync(data.Queries[searched++ % data.Queries.Length], ct)),
        ]);
        await target.ResetAsync(ct);
        return isStable;

        Task InsertAsync(int count)
        {
            int[] keys = [.. Enumerable.Range(inserted, count)];
            inserted += count;
            return target.WriteAsync(keys, Array.ConvertAll(keys, key => data[key]), mayExist: inserted % 4 == 0, ct);
        }

        Task<LoadResult> LoadAsync(Schedule schedule, int seed, Func<Task> send) =>
            new OpenLoop(Clock.Real, seed).RunAsync(schedule, async _ =>
            {
                await send();
                return true;
            }, ct);

        async Task<long> CompiledMethodsAsync() =>
            JitInfo.GetCompiledMethodCount() + (long)(await target.ObserveAsync(ct)).Find(g => g.Metric == "compiled_methods").Value;
    }
}
