using System.Diagnostics;
using Xunit.Abstractions;

namespace MiniMilvus.EndToEnd.Chaos;

/// <summary>
/// The whole cluster under a concurrent workload and a seeded schedule of faults. After each step, every node must become ready and every
/// client must succeed again. At the end the history must be linearizable (W1, W14, Q1, Q6).
/// </summary>
[Collection(nameof(WholeCluster))]
public sealed class ChaosTests(ITestOutputHelper output)
{
    private static readonly TimeSpan s_recoveryTimeMax = TimeSpan.FromSeconds(90);
    private readonly int _seed = Setting("MINIMILVUS_CHAOS_SEED") ?? 1;
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly DateTime _began = DateTime.UtcNow;

    [ToolFact("etcd", "minio")]
    public Task History_is_linearizable_when_the_leader_dies_and_a_log_owner_freezes() => RunAsync(hasLogStores: false,
    [
        [new(FaultKind.Kill, "coordinator", 0, TimeSpan.FromSeconds(1)), new(FaultKind.Kill, "querynode", 0, TimeSpan.FromSeconds(1))],
        [new(FaultKind.Pause, "streamingnode", 0, TimeSpan.FromSeconds(6))],
    ]);

    [LongFact("etcd", "minio")]
    public Task History_is_linearizable_under_faults_with_the_log_in_the_bucket() => RunAsync(hasLogStores: false);

    [LongFact("etcd", "minio")]
    public Task History_is_linearizable_under_faults_with_the_log_on_log_stores() => RunAsync(hasLogStores: true);

    private static int? Setting(string name) => Environment.GetEnvironmentVariable(name) is { Length: > 0 } text ? int.Parse(text) : null;

    private async Task RunAsync(bool hasLogStores, List<Fault[]>? schedule = null)
    {
        var folder = new DataFolder();
        var (failures, history) = (new List<string>(), (IReadOnlyCollection<Operation>)[]);
        await using (var cluster = new ChaosCluster(folder.Path, hasLogStores))
        {
            schedule ??= [.. FaultSchedule.Create(_seed, cluster.Nodes.Select(node => node.Role))
                .Skip((Setting("MINIMILVUS_CHAOS_FIRST") ?? 1) - 1).Take(Setting("MINIMILVUS_CHAOS_STEPS") ?? int.MaxValue)];
            await using var workload = new Workload(cluster.Proxies, _seed, _clock);
            history = workload.History;
            // The history is checked even if the cluster does not recover.
            if (await Record.ExceptionAsync(() => RunScheduleAsync(cluster, workload, schedule)) is { } failure)
            {
                failures.Add(failure is Xunit.Sdk.XunitException ? failure.Message : failure.ToString());
            }
        }

        failures.AddRange(HistoryChecker.Check(history));
        foreach (var group in history.GroupBy(o => (o.Verb, o.Outcome)).OrderBy(g => g.Key))
        {
            output.WriteLine($"{group.Count(),7} {group.Key.Verb} {group.Key.Outcome}");
        }

        await File.WriteAllLinesAsync(Path.Combine(folder.Path, "history.log"), history.OrderBy(o => o.Begin).Select(o => o.ToString()));
        Assert.True(failures.Count == 0, $"""
            MINIMILVUS_CHAOS_SEED={_seed}: {failures.Count} failures. Times count from {_began:O}; logs are kept in {folder.Path}
            {string.Join('\n', failures.Take(10))}
            Schedule:
            {string.Join('\n', schedule.Select(step => $"    {string.Join(" and ", step.AsEnumerable())}"))}
            """);
        folder.Dispose();
    }

    private async Task RunScheduleAsync(ChaosCluster cluster, Workload workload, List<Fault[]> schedule)
    {
        foreach (var node in cluster.Nodes)
        {
            node.Start();
        }

        await UntilEmptyAsync("nodes are not ready", cluster.NotReadyAsync);
        await ChaosClient.CreateCollectionAsync(cluster.Proxies[0]);
        workload.Start();
        await RecoverAsync(cluster, workload);
        foreach (var step in schedule)
        {
            var faults = step.Zip(await Task.WhenAll(step.Select(cluster.TargetOfAsync)), (fault, node) => (fault, node)).ToList();
            Report(string.Join(" and ", faults.Select(f => $"{f.fault} ({f.node.Name})")));
            await Task.WhenAll(faults.Select(f => ChaosCluster.InjectAsync(f.fault, f.node)));
            await RecoverAsync(cluster, workload);
        }

        await workload.FinishAsync(s_recoveryTimeMax);
    }

    private async Task RecoverAsync(ChaosCluster cluster, Workload workload)
    {
        var repaired = _clock.Elapsed;
        await UntilEmptyAsync(
            "the cluster has not recovered", async () => [.. await cluster.NotReadyAsync(), .. workload.Stalled(repaired)]);
        Report($"    recovered in {(_clock.Elapsed - repaired).TotalSeconds:0.0} s");
    }

    private async Task UntilEmptyAsync(string failure, Func<Task<List<string>>> pending)
    {
        for (var began = _clock.Elapsed; await pending() is { Count: > 0 } left; await Task.Delay(500))
        {
            Assert.True(_clock.Elapsed - began < s_recoveryTimeMax, $"{failure} after {s_recoveryTimeMax}:\n  {string.Join("\n  ", left)}");
        }
    }

    private void Report(string line) => output.WriteLine($"{_clock.Elapsed.TotalSeconds,7:0.0} s {line}");
}
