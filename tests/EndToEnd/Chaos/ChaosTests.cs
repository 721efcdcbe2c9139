using System.Diagnostics;
using MiniMilvus.Experiments;

namespace MiniMilvus.EndToEnd.Chaos;

/// <summary>
/// The whole cluster under a concurrent workload and a seeded schedule of faults. Clients must succeed while a fault lasts, and every node
/// must become ready after its repair. At the end the history must satisfy each consistency level (W1, W14, Q1, Q6, Q12).
/// </summary>
[Collection(nameof(WholeCluster))]
public sealed class ChaosTests(ITestOutputHelper output)
{
    /// <summary>A restarted node may rehearse for two minutes before it becomes ready.</summary>
    private static readonly TimeSpan s_readyTimeMax = TimeSpan.FromMinutes(3);
    private readonly int _seed = Setting("MINIMILVUS_CHAOS_SEED") ?? 1;
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly DateTime _began = DateTime.UtcNow;

    [Fact]
    public Task Clients_progress_and_stay_consistent_while_nodes_are_dead_frozen_or_cut_off()
    {
        Tools.Require("etcd", "minio");
        return RunAsync(hasLogStores: false,
        [
            [
                new(FaultKind.CutFromBucket, "streamingnode", 0), new(FaultKind.Pause, "querynode", 1),
                new(FaultKind.CutFromCoordinators, "proxy", 1), new(FaultKind.Kill, "coordinator", 0) { IsPermanent = true },
            ],
        ]);
    }

    [Fact(Explicit = true)]
    [Trait("Slices", "All")]
    public Task History_is_consistent_under_faults_with_the_log_in_the_bucket()
    {
        Tools.Require("etcd", "minio");
        return RunAsync(hasLogStores: false);
    }

    [Fact(Explicit = true)]
    [Trait("Slices", "All")]
    public Task History_is_consistent_under_faults_with_the_log_on_log_stores()
    {
        Tools.Require("etcd", "minio");
        return RunAsync(hasLogStores: true);
    }

    private static int? Setting(string name) => Environment.GetEnvironmentVariable(name) is { Length: > 0 } text ? int.Parse(text) : null;

    private async Task RunAsync(bool hasLogStores, List<Fault[]>? schedule = null)
    {
        var folder = new DataFolder();
        var failures = new List<string>();
        ClusterWorkload workload;
        await using (var cluster = new ChaosCluster(folder.Path, hasLogStores))
        {
            schedule ??= [.. FaultSchedule.Create(_seed, cluster.Nodes.Select(node => node.Role))
                .Skip((Setting("MINIMILVUS_CHAOS_FIRST") ?? 1) - 1).Take(Setting("MINIMILVUS_CHAOS_STEPS") ?? int.MaxValue)
                .Where((_, step) => step % Tools.Slice.Count == Tools.Slice.Number - 1)];
            await using var clients = workload = new ClusterWorkload(cluster.Target, _seed, _clock);

            // The history is checked even if the cluster does not recover.
            if (await Record.ExceptionAsync(() => RunScheduleAsync(cluster, workload, schedule)) is { } failure)
            {
                failures.Add(failure is Xunit.Sdk.XunitException ? failure.Message : failure.ToString());
            }
        }

        failures.AddRange(workload.Violations());
        output.WriteLine(string.Join('\n', workload.Summary));
        await File.WriteAllLinesAsync(Path.Combine(folder.Path, "history.log"), workload.History);
        Assert.True(failures.Count == 0, $"""
            MINIMILVUS_CHAOS_SEED={_seed}: {failures.Count} failures. Times count from {_began:O}; logs are kept in {folder.Path}
            {string.Join('\n', failures.Take(10))}
            Schedule:
            {string.Join('\n', schedule.Select(step => $"    {string.Join(" and ", step.AsEnumerable())}"))}
            """);
        folder.Dispose();
    }

    private async Task RunScheduleAsync(ChaosCluster cluster, ClusterWorkload workload, List<Fault[]> schedule)
    {
        foreach (var node in cluster.Nodes)
        {
            node.Start();
        }

        await UntilEmptyAsync("nodes are not ready", cluster.NotReadyAsync, s_readyTimeMax);
        Report("the nodes are ready");
        await workload.StartAsync();
        await RecoverAsync(cluster, workload, includesUsers: true);
        foreach (var step in schedule)
        {
            var nodes = new ClusterNode?[step.Length];
            await UntilEmptyAsync("no node serves the workload", async () =>
            {
                nodes = await Task.WhenAll(step.Select(cluster.FindVictimAsync));
                return [.. step.Where((_, i) => nodes[i] is null).Select(fault => fault.Role)];
            });
            var faults = step.Zip(nodes, (fault, node) => (Fault: fault, Node: node!)).ToList();
            Report(string.Join(" and ", faults.Select(f => $"{f.Fault} ({f.Node.Name})")));
            await (step[0].Duration is null ? OutlastAsync(cluster, workload, faults) : Task.WhenAll(faults.Select(async f =>
            {
                await Task.WhenAll(cluster.InjectAsync(f.Fault.Kind, f.Node), Task.Delay(f.Fault.Duration!.Value));
                await cluster.RepairAsync(f.Fault, f.Node);
            })));
            await RecoverAsync(cluster, workload, includesUsers: step[0].Duration is not null);
        }

        await workload.FinishAsync();
    }

    /// <summary>Repairs the faults only after a flush and every client of a healthy proxy have succeeded.</summary>
    private async Task OutlastAsync(ChaosCluster cluster, ClusterWorkload workload, List<(Fault Fault, ClusterNode Node)> faults)
    {
        await Task.WhenAll(faults.Select(f => cluster.InjectAsync(f.Fault.Kind, f.Node)));
        var injected = _clock.Elapsed;
        var faultyProxy = faults.Where(f => f.Node.Role == "proxy").Select(f => f.Node.Address()).SingleOrDefault();
        await UntilEmptyAsync(
            "no progress during the fault", () => Task.FromResult(workload.Stalled(injected, includesUsers: true, faultyProxy)));
        await workload.FlushAsync(faultyProxy);
        Report($"    progressed in {(_clock.Elapsed - injected).TotalSeconds:0.0} s");
        await Task.WhenAll(faults.Select(f => cluster.RepairAsync(f.Fault, f.Node)));
    }

    private async Task RecoverAsync(ChaosCluster cluster, ClusterWorkload workload, bool includesUsers)
    {
        var repaired = _clock.Elapsed;
        await UntilEmptyAsync("the cluster has not recovered",
            async () => [.. await cluster.NotReadyAsync(), .. workload.Stalled(repaired, includesUsers)], s_readyTimeMax);
        Report($"    recovered in {(_clock.Elapsed - repaired).TotalSeconds:0.0} s");
    }

    private async Task UntilEmptyAsync(string failure, Func<Task<List<string>>> pending, TimeSpan? limit = null)
    {
        limit ??= ClusterWorkload.ProgressTimeMax;
        for (var began = _clock.Elapsed; await pending() is { Count: > 0 } left; await Task.Delay(500))
        {
            Assert.True(_clock.Elapsed - began < limit, $"{failure} after {limit}:\n  {string.Join("\n  ", left)}");
        }
    }

    private void Report(string line) => output.WriteLine($"{_clock.Elapsed.TotalSeconds,7:0.0} s {line}");
}
