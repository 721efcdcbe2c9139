using System.Runtime;
using MiniMilvus.Client;
using MiniMilvus.Host;

namespace MiniMilvus.Experiments;

/// <summary>One repeat of one experiment on one setup: gives the experiment its server and takes its measurements.</summary>
internal sealed class Trial(Experiment experiment, Setup setup, int repeat, RunSettings run, ServerPool servers, RunLog log)
{
    private readonly List<Sample> _samples = [];
    private bool _isWarmingUp;
    private int? _rows;

    public Setup Setup => setup;

    /// <summary>From 1.</summary>
    public int Repeat => repeat;

    public RunSettings Run => run;

    /// <summary>The same on every setup, so that all of them get the same data and schedule in a repeat.</summary>
    public int Seed { get; } = unchecked((run.Seed * 1000) + repeat);

    public Clock Clock { get; init; } = Clock.Real;

    public IReadOnlyList<Sample> Samples => _samples;

    /// <summary>Shows the share of the trial that is done, and its current stage.</summary>
    public Action<double, string> Progress { get; init; } = (_, _) => { };

    /// <summary>The value of <c>--rows</c>, or else that of the first call.</summary>
    public int Rows(int usual) => _rows ??= State("rows", run.Options.GetValueOrDefault(Experiment.RowsOption)?.Max() ?? usual);

    /// <summary>The value of <c>--seconds</c>, or else the given one.</summary>
    public double Seconds(double usual) => State("seconds", run.Options.GetValueOrDefault(Experiment.SecondsOption)?[0] ?? usual);

    /// <summary>
    /// The values at which to measure one of the <see cref="Experiment.VariedSettings"/>, in random order: the usual ones, unless
    /// <c>--set</c> or <c>--sweep</c> gives this trial one.
    /// </summary>
    /// <param name="read">Reads that setting.</param>
    public T[] Values<T>(string setting, Func<HostOptions, T> read, IEnumerable<T> usual) =>
        run.Set.ContainsKey(setting) ? [read(ServerSettings.Parse(run.Set).Options)] : Shuffled(usual);

    /// <summary>Adds a condition to the captions of the experiment's plots.</summary>
    public T State<T>(string name, T value)
    {
        log.Changed(experiment, new Dictionary<string, string> { [name] = FormattableString.Invariant($"{value:0.##}") });
        return value;
    }

    public async Task<Server> SharedServerAsync(CancellationToken ct) => (Server)await SharedTargetAsync(ct);

    /// <summary>A server that other trials also use, warmed up with writes and searches. The run disposes of it.</summary>
    public async Task<Target> SharedTargetAsync(CancellationToken ct)
    {
        var server = await servers.SharedAsync(experiment, ct);
        if (!(servers.IsSharedStable ??= await WarmUpAsync(server, ct)))
        {
            log.Unstable(experiment, setup);
        }

        return server;
    }

    /// <summary>Runs a <see cref="WarmUp"/> and returns whether it became stable. If not, the report says so.</summary>
    /// <param name="server">Its compiler is watched if it has a /metrics page.</param>
    /// <param name="round">Starts one load for each path that will be measured, to run for the given seconds.</param>
    public async Task<bool> WarmUpAsync(Target? server, Func<double, Task<LoadResult>[]> round, CancellationToken ct)
    {
        _isWarmingUp = true;
        var isStable = await new WarmUp(Clock, run.WarmUpSecondsMax, CompiledMethodsAsync).RunAsync(round);
        _isWarmingUp = false;
        if (!isStable)
        {
            log.Unstable(experiment, setup);
        }

        return isStable;

        async Task<long> CompiledMethodsAsync() => JitInfo.GetCompiledMethodCount()
            + (server is Server ? (long)(await server.ObserveAsync(ct)).GetValueOrDefault("compiled_methods") : 0);
    }

    /// <summary>A new server with further settings, which the user's override. The experiment warms it up and disposes of it.</summary>
    public Task<Target> StartTargetAsync(CancellationToken ct, IReadOnlyDictionary<string, string>? settings = null)
    {
        settings = settings is null || !run.TakesSettings(setup.Backend) ? new Dictionary<string, string>() : settings;
        log.Changed(experiment, settings.ExceptBy(run.Set.Keys, s => s.Key).ToDictionary());
        return servers.StartAsync(experiment, settings, ct);
    }

    public async Task<OwnServer> StartServerAsync(IReadOnlyDictionary<string, string> settings, CancellationToken ct) =>
        (OwnServer)await StartTargetAsync(ct, settings);

    /// <summary>A new cluster with two processes of each role. The experiment disposes of it.</summary>
    public Task<OwnCluster> StartClusterAsync(CancellationToken ct, bool cutsLinks = false) =>
        servers.StartClusterAsync(experiment, cutsLinks, ct);

    /// <param name="stream">Distinguishes loads that run at the same time, which would otherwise send at the same moments.</param>
    public async Task<LoadResult> LoadAsync(Schedule schedule, Func<Request, Task<bool>> send, CancellationToken ct, int stream = 0)
    {
        var load = await new OpenLoop(Clock, unchecked((Seed * 31) + stream)).RunAsync(schedule, send, ct);
        if (!_isWarmingUp && 100 * load.Late > load.Responses.Count)
        {
            Note("the load generator was late", $"at {schedule.PerSecond:N0} per second, it sent {load.Late:N0} of "
                + $"{load.Responses.Count:N0} requests more than {1000 * OpenLoop.LateSeconds} ms late; their latencies include that");
        }

        return load;
    }

    /// <summary>The conditions of an experiment in a different order in each repeat, so that drift does not favor one.</summary>
    public T[] Shuffled<T>(IEnumerable<T> conditions)
    {
        var all = conditions.ToArray();
        new Random(Seed).Shuffle(all);
        return all;
    }

    /// <summary>Thread-safe. The samples of a trial that does not finish are discarded.</summary>
    public void Record(string series, double x, string metric, double value)
    {
        lock (_samples)
        {
            _samples.Add(new(experiment.Name, setup, repeat, series, x, metric, value));
        }
    }

    /// <summary>Reads all rows back and reports a violation if any is lost, duplicated or changed.</summary>
    public async Task<RowCheck> VerifyAsync(TestCollection collection, CancellationToken ct)
    {
        var check = await collection.CheckAsync(ct);
        if (!check.IsCorrect)
        {
            Violation(check.ToString());
        }

        if (collection.IndexMisses > 0)
        {
            Note("recall", $"{collection.IndexMisses:N0} searches missed a row that a lookup then found");
        }

        return check;
    }

    /// <summary>Computes the recall of the collection's searches, on all cores. A Strong search must not return a deleted row.</summary>
    public List<Score> Score(TestCollection collection, CancellationToken ct)
    {
        var scores = Scorer.ScoreAll(collection.Ledger, collection.Searches, collection.Vectors, ct);
        if (!collection.Target.MayLag && scores.Find(score => score.Resurrected is not null) is { } first)
        {
            Violation($"step {first.Search.Step}: a search returned the resurrected key {first.Resurrected}");
        }

        return scores;
    }

    /// <summary>The server broke a guarantee. The run continues and ends with exit code 1.</summary>
    public void Violation(string text) => log.Violation($"{experiment.Name}, {setup.Label}, repeat {repeat}: {text}");

    /// <summary>Tells the reader of the report about a limitation. Repeats of a subject on a setup are suppressed.</summary>
    public void Note(string subject, string text) => log.Note($"{experiment.Name}, {setup.Label}: {subject}", text);

    /// <summary>Warms up every kind of request on a scratch collection. Engines without a JIT compiler get a tenth of the load.</summary>
    public async Task<bool> WarmUpAsync(Target target, CancellationToken ct)
    {
        const int Rewritten = 1_000, BatchRows = 20;
        ConsistencyLevel[] levels =
            [ConsistencyLevel.Strong, ConsistencyLevel.BoundedStaleness, ConsistencyLevel.Session, ConsistencyLevel.Eventually];
        await using var scratch = await TestCollection.CreateAsync(target, Seed, run.WarmUpSecondsMax == 0 ? 0 : 2 * Rewritten, ct);
        var (prober, rate) = (new Prober(this, scratch, Target.Keys(Rewritten, Rewritten)), target is Server ? 100 : 10);
        return await WarmUpAsync(
            target, time => [LoadAsync(new(2 * rate, 0, time), ProbeAsync, ct), LoadAsync(new(rate, 0, time), RewriteAsync, ct, 1)], ct);

        async Task<bool> ProbeAsync(Request request) => await prober.ProbeAsync(
            Prober.Kinds[request.Index % Prober.Kinds.Length], levels[request.Index % levels.Length], 0, ct, waits: false) is not null;

        async Task<bool> RewriteAsync(Request request)
        {
            await scratch.UpsertAsync(request.Index * BatchRows % Rewritten, BatchRows, ct);
            return true;
        }
    }
}
