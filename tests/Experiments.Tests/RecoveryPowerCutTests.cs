using System.Reflection;
using MiniMilvus.Host;
using MiniMilvus.Recovery;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Experiments.Tests;

public sealed class RecoveryPowerCutTests
{
    private static readonly Lazy<Task<(List<Sample> Samples, RunRecord Record)>> s_run = new(() => RunAsync(new PowerCut()));

    [Fact]
    public async Task Rows_are_lost_only_without_fsync()
    {
        var (samples, record) = await s_run.Value;

        Assert.Empty(record.Violations);
        Assert.All(samples.Of("lost_rows", PowerCut.WithFsync), s => Assert.Equal(0, s.Value));
        Assert.Equal(PowerCutRun.Rows, samples.Of("found_rows", PowerCut.WithFsync)[^1].Value);
        Assert.Contains(samples.Of("lost_rows", PowerCut.WithoutFsync), s => s.Value > 0);
        Assert.Contains(samples.Of("unreadable_logs", PowerCut.WithoutFsync), s => s.Value == 1);
        Assert.Contains(record.Notes, note => note.Contains("unreadable log without fsync", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Both_series_cut_the_same_workload_at_every_step()
    {
        var (samples, _) = await s_run.Value;
        var uncut = await new PowerCutRun(1, disk => disk).CutAtAsync(long.MaxValue, default);

        var acked = samples.Of("acked_rows", PowerCut.WithFsync).ConvertAll(s => (s.X, s.Value));
        Assert.Equal(Enumerable.Range(1, (int)uncut.Steps + 1), acked.Select(s => (int)s.X));
        Assert.Equal(acked, samples.Of("acked_rows", PowerCut.WithoutFsync).Select(s => (s.X, s.Value)));
    }

    [Fact]
    public async Task A_seed_replays_the_run()
    {
        foreach (var sample in (await s_run.Value).Samples.Of("found_rows", PowerCut.WithoutFsync).Where(s => s.X % 10 == 0))
        {
            var again = await new PowerCutRun(seed: 1001, disk => new NoFsyncDisk(disk)).CutAtAsync((long)sample.X, default);
            Assert.Equal(sample.Value, again.Rows.Found);
        }
    }

    [Fact]
    public async Task A_loss_in_the_series_with_fsync_is_a_violation()
    {
        var (_, record) = await RunAsync(new PowerCut { SafeDisk = disk => new NoFsyncDisk(disk) });

        Assert.Contains(record.Violations, text => text.Contains("are missing", StringComparison.Ordinal));
    }

    /// <summary>A setting can select only code that the server has, and none of these disks skips a flush.</summary>
    [Fact]
    public void The_server_has_no_disk_without_fsync_and_accepts_no_disk()
    {
        List<Assembly> server = [typeof(MiniMilvusServer).Assembly];
        for (var i = 0; i < server.Count; i++)
        {
            var own = server[i].GetReferencedAssemblies().Where(name => name.Name!.StartsWith("MiniMilvus.", StringComparison.Ordinal));
            server.AddRange([.. own.Select(Assembly.Load).Except(server)]);
        }

        var disks = server.SelectMany(a => a.GetTypes()).Where(type => type.IsClass && type.IsAssignableTo(typeof(IDisk)));
        var hooks = typeof(HostOptions).Assembly.GetType("MiniMilvus.Engine.Lifecycle.ServerHooks", throwOnError: true)!;
        Assert.Equal(["ReadOnlyDisk", "RealDisk"], disks.Select(type => type.Name).Order());
        Assert.DoesNotContain(
            hooks.GetProperties().Concat(typeof(HostOptions).GetProperties()),
            property => property.PropertyType.ToString().Contains(nameof(IDisk), StringComparison.Ordinal));
        Assert.DoesNotContain(
            ServerSettings.Effective(new() { Backends = [Backends.Local] }).All.Keys,
            name => name.Split(':')[^1].Contains("sync", StringComparison.OrdinalIgnoreCase));
    }

    private static async Task<(List<Sample> Samples, RunRecord Record)> RunAsync(PowerCut experiment)
    {
        var (run, log) = (new RunSettings { Backends = [Backends.Local] }, new RunLog());
        var status = await new Runner(run, [experiment], "unused", log).RunAsync((_, _) => { }, default);
        var record = log.Complete(new("Recovery", "", default, ThisMachine.Describe(), run));
        Assert.True(status == RunStatus.Complete, string.Join('\n', record.Failures));
        return (log.Samples, record);
    }
}
