using Grpc.Core;
using MiniMilvus.Client;
using MiniMilvus.Core.Catalog;

namespace MiniMilvus.Recovery;

/// <summary>Does a query node that takes over a shard keep up with reads that arrive on a fixed schedule?</summary>
internal sealed class Takeover() : Experiment("takeover", order: 6)
{
    private const int ReadsPerSecond = 30, WritesPerSecond = 20, PhaseSeconds = 12;
    private const string Kill = "kill -9", Freeze = "SIGSTOP", Resume = "SIGCONT";
    private static readonly string[] s_phases = [Failover.NoFault, Freeze, Resume, Kill];

    public override string OptionHelp => "Measure reads on a schedule while a query node fails instead; about four minutes per repeat";

    public override IReadOnlyList<(string Name, string Meaning)> Columns =>
    [
        ("series", $"the signal to a query node, or {Failover.NoFault}"),
        ("slowest_read_ms", "the slowest read that was due in the seconds after the signal, timed from when it was due"),
        ("failed_reads", "those of these reads that returned an error"),
    ];

    public override int Repeats(RunSettings run) => run.IsQuick ? 1 : run.Repeats;

    /// <summary>Only in a bucket does a successor start with cold segments.</summary>
    public override IEnumerable<string> Select(IReadOnlyList<string> backends) =>
        backends.Any(Backends.IsBucket) ? [Backends.S3Bucket] : [];

    public override IReadOnlyList<string> Options => [.. Sized.Except(["--ef"])];

    public override async Task MeasureAsync(Trial trial, CancellationToken ct)
    {
        if (trial.Run.S3 is null && !OwnCluster.CanStartMinio)
        {
            trial.Note("bucket", "skipped, because it needs --s3 URL, or minio on the PATH");
            return;
        }

        await using var cluster = await trial.StartClusterAsync(ct);
        var passages = await Passages.CreateAsync(cluster, trial, ct);

        // Ten processes compile their code on the same cores, and their compilers cannot be observed.
        await LoadAsync(trial.Run.IsQuick ? PhaseSeconds : 10 * PhaseSeconds);
        var victim = await cluster.ServingAsync(NodeSession.QueryNode, ct);
        foreach (var phase in OperatingSystem.IsWindows() ? [Failover.NoFault, Kill] : s_phases)
        {
            if (phase is Freeze or Kill)
            {
                await passages.FlushAsync(ct); // Adds a sealed segment and a delete file to each shard.
                await cluster.WaitUntilSettledAsync(ct);
            }

            var load = LoadAsync(trial.Seconds(PhaseSeconds));
            await Task.WhenAll(load, phase switch
            {
                Freeze => cluster.PauseAsync(victim),
                Resume => cluster.RestoreAsync(victim, ct),
                Kill => cluster.KillAsync(victim),
                _ => Task.CompletedTask,
            });
            var reads = (await load)[0].Responses;
            trial.Record(phase, 0, "slowest_read_ms", reads.Max(read => read.LatencyMs));
            trial.Record(phase, 0, "failed_reads", reads.Count(read => !read.IsSuccess));
        }

        await passages.VerifyAsync(ct);

        Task<LoadResult[]> LoadAsync(double seconds) => Task.WhenAll(
            trial.LoadAsync(new(ReadsPerSecond, 0, seconds), due => TryAsync("read", passages.ReadAsync(due.Index, ct)), ct),
            trial.LoadAsync(new(WritesPerSecond, 0, seconds), due => TryAsync("write", passages.ReplaceAsync(due.Index, ct)), ct, 1));

        async Task<bool> TryAsync(string kind, Task call)
        {
            try
            {
                await call;
                return true;
            }
            catch (Exception e) when (e is RpcException or MilvusException)
            {
                trial.Note($"a failed {kind}", Runner.Describe(e));
                return false;
            }
        }
    }

    public override IEnumerable<Figure> Plot(IReadOnlyList<Sample> samples)
    {
        var phases = s_phases.Intersect(samples.Select(s => s.Series)).ToList();
        yield return new(
            "takeover",
            "Reads while a query node is replaced",
            "Two processes of each role serve synthetic passages in two shards from a bucket. Each second, "
            + $"{WritesPerSecond} upserts and {ReadsPerSecond} Strong reads are sent, whether or not earlier ones have been answered. "
            + "The reads are BM25 searches, filtered vector searches and lookups. Each bar is the mean of the repeats.",
            string.Join(' ', samples.BySetup().Select(setup => $"{setup.Key.Label}: the slowest read of all repeats took "
                + string.Join(", ", phases.Select(phase => $"{Statistics.Format(Slowest(setup, phase))} ms with {phase}"))
                + $"; {setup.Of("failed_reads").Sum(s => s.Value)} reads failed.")),
            [
                .. samples.BySetup().Select(setup => new Panel(setup.Key.Label, new("slowest read (ms)"), new("") { Categories = phases },
                    [new Bars("slowest read", phases.ConvertAll(phase => setup.Of("slowest_read_ms", phase).Mean()))])),
            ]);

        static double Slowest(IEnumerable<Sample> setup, string phase) => setup.Of("slowest_read_ms", phase).Max(s => s.Value);
    }
}
