using Grpc.Core;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Experiments;

/// <summary>
/// Runs the trials. Repeats are the outer loop and each visits the setups in a new random order, so a machine that slows down during the
/// run widens the intervals instead of biasing one setup.
/// </summary>
internal sealed class Runner(RunSettings run, IReadOnlyList<Experiment> experiments, string folder, RunLog log)
{
    /// <summary>The experiments to measure on one setup in one repeat.</summary>
    public sealed record Block(int Repeat, string Backend, ServerBuild? Build, Variant Variant, IReadOnlyList<Experiment> Experiments)
    {
        public Setup SetupOf(Experiment experiment)
        {
            var build = Variant.Run.Builds.Count > 1 ? Build?.Label : "";
            return new(Backend, $"{build} {Variant.LabelFor(experiment)}".Trim());
        }
    }

    /// <summary>Runs the experiments, writes their report to a new folder, and returns the exit code.</summary>
    /// <param name="summarize">Adds the program's own files to that folder.</param>
    public static async Task<int> MeasureAsync(
        string program, RunSettings run, IReadOnlyList<Experiment> experiments, RunLog log, Action<string> summarize, CancellationToken ct)
    {
        await Task.WhenAll(run.Targets.Values.Where(spec => spec.Address is not null).Select(spec => ProbeAsync(spec, ct)));
        var (settings, changed) = ServerSettings.Effective(run);
        var shown = run with { Set = run.Set.ToDictionary(s => s.Key, s => settings[s.Key] == "***" ? "***" : s.Value) };
        var record = new RunRecord(program, ThisMachine.Commit, DateTimeOffset.UtcNow, ThisMachine.Describe(), shown);
        var folder = RunFolder.Create(run.Output, program, record.Started);
        var status = await Terminal.ShowProgressAsync(progress => new Runner(run, experiments, folder, log).RunAsync(progress, ct));
        var vectors = $"{run.Data?.Dimension ?? SyntheticVectors.Dimension}-dimensional vectors "
            + (run.Data is null or { Name: "synthetic" } ? "(synthetic)" : $"({run.Data.Rows.Length:N0} from {run.Data.Name})");
        if (run.Options.TryGetValue(Experiment.ShardsOption, out var shards))
        {
            changed.Add($"shards={shards[0]}");
        }

        record = log.Complete(record with
        {
            Status = status,
            ElapsedSeconds = Math.Round((DateTimeOffset.UtcNow - record.Started).TotalSeconds),
            ServerSettings = settings,
            Conditions = string.Join("; ", [vectors, $"{run.Index}", .. changed]),
        });
        var figures = Report.Write(folder, record, log.Samples, experiments);
        summarize(folder);
        Terminal.Summarize(record, figures);
        Console.WriteLine($"Written: {Path.Combine(folder, Report.FileName)}");
        return record.Violations.Count > 0 ? SampleProgram.Violated
            : status == RunStatus.Failed || figures.Any(figure => figure.Name == Report.ErrorName) ? SampleProgram.Failed
            : status == RunStatus.Interrupted ? SampleProgram.Interrupted
            : 0;
    }

    public List<Block> Plan()
    {
        var random = new Random(run.Seed);
        var selected = experiments.ToDictionary(e => e, e => e.BackendsOf(run).ToList());
        var setups = (from backend in selected.Values.SelectMany(backends => backends).Distinct()
                      from build in run.Builds.Where(_ => Backends.IsOwn(backend)).DefaultIfEmpty()
                      from variant in Variant.Of(run, backend)
                      select (Backend: backend, Build: build, Variant: variant)).ToArray();
        var blocks = new List<Block>();
        for (var repeat = 1; repeat <= run.Repeats; repeat++)
        {
            random.Shuffle(setups);
            var repeated = experiments.Where(e => repeat <= e.Repeats(run));
            blocks.AddRange(setups.Select(s =>
                new Block(repeat, s.Backend, s.Build, s.Variant, [.. repeated.Where(e => selected[e].Contains(s.Backend))])));
        }

        return blocks;
    }

    /// <param name="progress">Told the share that is done and the trial that begins.</param>
    public async Task<RunStatus> RunAsync(Action<double, string> progress, CancellationToken ct)
    {
        foreach (var skipped in experiments.Where(e => !e.BackendsOf(run).Any()))
        {
            var obstacle = run.Builds.Count > 0 && skipped.UsesInstruments(run) ? "a shipped server" : string.Join(" or ", run.Backends);
            log.Note(skipped.Name, $"skipped, because it cannot run on {obstacle}");
        }

        foreach (var fewer in experiments.Where(e => run.Given.Contains("--repeats") && e.Repeats(run) < run.Repeats))
        {
            log.Note(fewer.Name, $"takes part in {fewer.Repeats(run)} of the {run.Repeats} repeats");
        }

        var coarse = experiments.Where(e => e.BackendsOf(run).Any() && e.Repeats(run) < Statistics.IntervalRepeatsMin).ToList();
        if (coarse.Count > 0)
        {
            log.Note("too few repeats for a confidence interval", $"{string.Join(", ", coarse.Select(e => e.Name))}; an interval needs "
                + $"{Statistics.IntervalRepeatsMin}, and parentheses give the range of the repeats instead");
        }

        var blocks = Plan();
        var (done, total, status) = (0, blocks.Sum(b => b.Experiments.Count), RunStatus.Complete);
        foreach (var block in blocks)
        {
            var servers = new ServerPool(block.Variant.Run, block.Backend, block.Variant.Run.Set, folder, log) { Build = block.Build };
            foreach (var experiment in block.Experiments)
            {
                var setup = block.SetupOf(experiment);
                var (name, stage) = ($"{experiment.Name}, {setup.Label}, repeat {block.Repeat}", "");
                var trial = new Trial(experiment, setup, block.Repeat, block.Variant.Run, servers, log)
                {
                    Progress = (share, text) => progress((done + share) / total, name + (stage = $", {text}")),
                };
                try
                {
                    progress((double)done / total, name);
                    await MeasureAsync(experiment, trial, servers, isLast: experiment == block.Experiments[^1], ct);
                }
                catch (Exception) when (ct.IsCancellationRequested)
                {
                    log.Note("interrupted", $"{done} of {total} trials had finished");
                    return RunStatus.Interrupted;
                }
                catch (Exception e)
                {
                    status = RunStatus.Failed;
                    log.Failure($"{name}{stage}: {Describe(e)}");
                    await File.AppendAllTextAsync(
                        Path.Combine(folder, "error.txt"), $"{name}: {e}\n{servers.Log}\n", CancellationToken.None);
                }

                done++;
            }
        }

        return status;
    }

    /// <summary>After a failure, the next trial gets a new server.</summary>
    private async Task MeasureAsync(Experiment experiment, Trial trial, ServerPool servers, bool isLast, CancellationToken ct)
    {
        var keepsServer = false;
        try
        {
            ct.ThrowIfCancellationRequested();
            await experiment.MeasureAsync(trial, ct);
            log.Samples.AddRange(trial.Samples);
            keepsServer = !isLast;
        }
        finally
        {
            await (keepsServer ? ValueTask.CompletedTask : servers.DisposeAsync());
        }
    }

    /// <summary>An error in one line.</summary>
    public static string Describe(Exception e) => (e is RpcException rpc ? $"{rpc.StatusCode}: {rpc.Status.Detail}" : e.Message)
        .ReplaceLineEndings(" ");

    private static async Task ProbeAsync(TargetSpec spec, CancellationToken ct)
    {
        await using var target = spec.Create("", new Dictionary<string, string>());
        try
        {
            await Task.WhenAll(target.OpenAsync(ct), target.ObserveAsync(ct)).WaitAsync(TimeSpan.FromSeconds(30), ct);
        }
        catch (Exception e) when (!ct.IsCancellationRequested)
        {
            var (kind, metrics) = (spec.IsMilvus ? "Milvus" : "Redis", target is Server { Metrics: { } url } ? $" and {url}" : "");
            throw MiniMilvusException.Invalid(
                $"expected a {kind} server at {spec.Address}{metrics}, found: {Describe(e.GetBaseException())}");
        }
    }
}
