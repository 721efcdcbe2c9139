using System.Runtime;
using MiniMilvus.Client;

namespace MiniMilvus.Experiments;

/// <summary>One repeat of one experiment on one setup: gives the experiment its server and takes its measurements.</summary>
internal sealed class Trial(Experiment experiment, Setup setup, int repeat, RunSettings run, ServerPool servers, RunLog log)
{
    private readonly List<Sample> _samples = [];

    public Setup Setup => setup;

    /// <summary>From 1.</summary>
    public int Repeat => repeat;

    public RunSettings Run => run;

    /// <summary>The same on every setup, so that all of them get the same data and schedule in a repeat.</summary>
    public int Seed { get; } = unchecked((run.Seed * 1000) + repeat);

    public Clock Clock { get; init; } = Clock.Real;

    public IReadOnlyList<Sample> Samples => _samples;

    /// <summary>A server that other trials also use, warmed up with inserts, upserts and searches. The run disposes of it.</summary>
    public async Task<Server> SharedServerAsync(CancellationToken ct)
    {
        var server = await servers.SharedAsync(ct);
        if (!(servers.IsSharedStable ??= await WarmUpSharedAsync(server, ct)))
        {
            log.Unstable(experiment, setup);
        }

        return server;
    }

    /// <summary>Runs a <see cref="WarmUp"/> and returns whether it became stable. If not, the report says so.</summary>
    /// <param name="server">Its compiler is watched if it is an <see cref="OwnServer"/>.</param>
    /// <param name="round">Starts one load for each path that will be measured, to run for the given seconds.</param>
    public async Task<bool> WarmUpAsync(Server? server, Func<double, Task<LoadResult>[]> round, CancellationToken ct)
    {
        var isStable = await new WarmUp(Clock, run.WarmUpSecondsMax, CompiledMethodsAsync).RunAsync(round);
        if (!isStable)
        {
            log.Unstable(experiment, setup);
        }

        return isStable;

        async Task<long> CompiledMethodsAsync() =>
            JitInfo.GetCompiledMethodCount() + (server is OwnServer own ? await own.GaugeAsync("dotnet.jit.compiled_methods", ct) : 0);
    }

    /// <summary>A new server with further settings. The experiment warms it up and disposes of it.</summary>
    public Task<OwnServer> StartServerAsync(IReadOnlyDictionary<string, string> settings, CancellationToken ct)
    {
        log.Changed(experiment, settings);
        return servers.StartAsync(settings, ct);
    }

    /// <summary>A new cluster with two processes of each role. The experiment disposes of it.</summary>
    public Task<OwnCluster> StartClusterAsync(CancellationToken ct, bool cutsLinks = false) => servers.StartClusterAsync(cutsLinks, ct);

    /// <param name="stream">Distinguishes loads that run at the same time, which would otherwise send at the same moments.</param>
    public Task<LoadResult> LoadAsync(Schedule schedule, Func<Request, Task<bool>> send, CancellationToken ct, int stream = 0) =>
        new OpenLoop(Clock, unchecked((Seed * 31) + stream)).RunAsync(schedule, send, ct);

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

        return check;
    }

    /// <summary>The server broke a guarantee. The run continues and ends with exit code 1.</summary>
    public void Violation(string text) => log.Violation($"{experiment.Name}, {setup.Label}, repeat {repeat}: {text}");

    /// <summary>Tells the reader of the report about a limitation. Repeats of a subject on a setup are suppressed.</summary>
    public void Note(string subject, string text) => log.Note($"{experiment.Name}, {setup.Label}: {subject}", text);

    private async Task<bool> WarmUpSharedAsync(Server server, CancellationToken ct)
    {
        const int Rows = 2_000, BatchRows = 20;
        ConsistencyLevel[] levels =
            [ConsistencyLevel.Strong, ConsistencyLevel.BoundedStaleness, ConsistencyLevel.Session, ConsistencyLevel.Eventually];
        await using var scratch = await TestCollection.CreateAsync(server, Seed, Rows, ct);
        return await WarmUpAsync(
            server, seconds => [LoadAsync(new(200, 0, seconds), ProbeAsync, ct), LoadAsync(new(100, 0, seconds), RewriteAsync, ct, 1)], ct);

        async Task<bool> ProbeAsync(Request request)
        {
            var (key, timestamp) = await scratch.InsertAsync(1, ct);
            return await scratch.FindsAsync(key, levels[request.Index % levels.Length], timestamp, ct);
        }

        async Task<bool> RewriteAsync(Request request)
        {
            await scratch.UpsertAsync(request.Index * BatchRows % Rows, BatchRows, ct);
            return true;
        }
    }
}
