using System.Collections.Concurrent;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Freshness.Runbooks;

/// <summary>Plays each runbook on each target, one server at a time, and writes the report.</summary>
internal sealed class RunbookRun
{
    private const int WarmUpRows = 4000;
    private readonly RunLog _log = new();
    private readonly Dictionary<string, TargetInfo> _described = [];

    public required IReadOnlyList<TargetSpec> Targets { get; init; }

    public int Repeats { get; init; } = 1;

    public int Ef { get; init; }

    public int SearchRate { get; init; }

    public int WarmUpSeconds { get; init; }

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
            Options = new Dictionary<string, int[]> { ["--ef"] = [Ef], ["--search-rate"] = [SearchRate], ["--warm-up"] = [WarmUpSeconds] },
        };
        var record = new RunRecord("Runbook", ThisMachine.Commit, DateTimeOffset.UtcNow, ThisMachine.Describe(), settings);
        var folder = RunFolder.Create(Output, record.Program, record.Started);
        _log.Note("arguments", Arguments);
        var status = await Terminal.ShowProgressAsync(progress => PlayAllAsync(plays, folder, progress, ct));
        var seconds = Math.Round((DateTimeOffset.UtcNow - record.Started).TotalSeconds);
        record = _log.Complete(record with { Status = status, ElapsedSeconds = seconds });
        RunbookReport.Write(folder, record, _log.Samples, plays[0].Data, _described);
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
        }
        catch (Exception e) when (!ct.IsCancellationRequested)
        {
            throw MiniMilvusException.Invalid($"--targets: cannot use {spec.Address}: {Runner.Describe(e.GetBaseException())}");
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
            Player? player = null;
            try
            {
                progress((double)done / trials.Count, $"{name}, {at}");
                await using (var target = CreateTarget(spec, data, Ef, scratch.FullName))
                {
                    await OpenAsync(spec.Label, target, runbook, ct);
                    Record("", 0, "empty_mb", target.ResidentMegabytes);
                    await WarmUpAsync(target, data, ct);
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
                await File.AppendAllTextAsync(Path.Combine(folder, "error.txt"), $"{name}: {e}\n", CancellationToken.None);
            }
            finally
            {
                player?.Violations.ForEach(violation => _log.Violation($"{name}, {violation}"));
                scratch.Delete(recursive: true);
            }

            void Record(string series, double time, string metric, double value) =>
                samples.Enqueue(new(runbook.Name, new(spec.Label), repeat, series, Math.Round(time, 6), metric, Math.Round(value, 6)));

            void Show(Step step)
            {
                at = $"step {step.Number}";
                if (!Console.IsOutputRedirected || step.Number % 25 == 0)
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
        _described[label] = new(target.Description, target.Durability);
        var skipped = runbook.Steps.Where(s => s.IsFault && !target.Supports(s.Operation)).Select(s => s.Operation).Distinct();
        _log.Note(label, string.Join(
            "; ", [target.Description, target.Durability, .. skipped.Select(fault => $"{fault} is skipped".ToLowerInvariant())]));
    }

    /// <summary>Plays a small workload on a scratch collection, so that the JIT compiler optimizes the client and the server.</summary>
    private async Task WarmUpAsync(Target target, VectorSet data, CancellationToken ct)
    {
        var rows = Math.Min(WarmUpRows, data.Rows.Length);
        Step[] steps =
        [
            new(Operation.Insert, 0, rows),
            new(Operation.Insert, rows, rows + (rows / 4)) { Rate = rows / 4 },
            new(Operation.Delete, 0, rows / 4) { Rate = rows / 4, IsConcurrent = true },
            new(Operation.Search),
        ];
        var few = data with { Queries = VectorSet.Spread(data.Queries, 300) };
        for (var end = Clock.Real.Now + WarmUpSeconds; Clock.Real.Now < end; await target.ResetAsync(ct))
        {
            await new Player(new("warm-up", steps), few, target, SearchRate, (_, _, _, _) => { }).PlayAsync(_ => { }, ct);
        }
    }
}
