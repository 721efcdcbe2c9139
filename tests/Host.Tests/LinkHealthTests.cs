using System.Buffers;
using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Coordinator.Health;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Engine.Links;
using MiniMilvus.LiveView.Cluster;
using MiniMilvus.Maintenance.Doctor;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Host.Tests;

public sealed class LinkHealthTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly ManualTime _time = new() { Jumps = true };
    private readonly InterceptedObjects _bucket = new(new MemoryObjectStore());

    public void Dispose() => _folder.Delete();

    [Fact]
    public async Task Link_breaks_after_three_unanswered_ticks_however_long_the_process_stalls()
    {
        var isCut = true;
        using var stop = new CancellationTokenSource();
        var monitor = new LinkMonitor((_, _) => isCut ? new TaskCompletionSource().Task : Task.CompletedTask, _time, NullLogger.Instance);
        var running = monitor.RunAsync(() => [Peer.Bucket], Peer.Coordinator, stop.Token);
        var states = new List<bool>();
        for (var tick = 0; tick < 4; tick++)
        {
            isCut = tick < 3;
            _time.Advance(TimeSpan.FromMinutes(1));
            await _time.ArmedAsync(Link.Tick);
            states.Add(monitor.Links.Single(l => l.To == Peer.Bucket).IsBroken);
        }

        Assert.Equal([false, false, true, false], states);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
    }

    [Fact]
    public async Task Bucket_is_probed_only_in_a_cluster_and_only_without_recent_progress()
    {
        var probed = new ProbedBucket(_bucket, _time);
        await probed.PutAsync("a", ReadOnlySequence<byte>.Empty, PutCondition.Always, default);
        _bucket.Intercept = _ => throw MiniMilvusException.Unavailable("down");

        await probed.ProbeAsync(whenIdle: true, default);
        _time.Advance(Link.Tick);
        await probed.ProbeAsync(whenIdle: false, default);
        await Assert.ThrowsAsync<MiniMilvusException>(() => probed.ProbeAsync(whenIdle: true, default));
    }

    [Fact]
    public async Task Bucket_that_answers_only_reads_fails_the_probe_until_it_accepts_a_put()
    {
        var probed = new ProbedBucket(_bucket, _time);
        _bucket.Intercept = request => request.Verb == "put" ? throw MiniMilvusException.Unavailable("read-only") : request.ApplyAsync();
        await Assert.ThrowsAsync<MiniMilvusException>(
            () => probed.PutAsync("a", ReadOnlySequence<byte>.Empty, PutCondition.Always, default).AsTask());
        _time.Advance(Link.Tick);
        await probed.HeadAsync("a", default);

        await Assert.ThrowsAsync<MiniMilvusException>(() => probed.ProbeAsync(whenIdle: false, default));
        _bucket.Intercept = request => request.ApplyAsync();
        await probed.ProbeAsync(whenIdle: false, default);
        Assert.Empty(await _bucket.ListAsync("", default).ToListAsync());
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Server_without_its_bucket_is_not_ready_but_stays_live_and_recovers()
    {
        using var http = new HttpClient();
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        var options = TestHost.In(_folder.Path) with
        {
            Roles = Roles.Coordinator | Roles.DataNode, StorageType = StorageType.Remote, MetaType = MetaType.Etcd,
            Etcd = new HostOptions().Etcd with { SessionTimeToLive = TimeSpan.FromMinutes(5) },
        };
        var hooks = new ServerHooks { Bucket = _bucket, SharedMeta = new Storage.Meta.MemoryMetaStore(TimeProvider.System) };
        await using var server = await MiniMilvusServer.StartAsync(options, hooks, default);

        _bucket.Intercept = _ => throw MiniMilvusException.Unavailable("down");
        await UntilAsync("503 cannot reach the bucket");
        Assert.Equal("200 OK", await AskAsync("livez"));
        var snapshot = ClusterSnapshot.Empty;
        while (snapshot.BrokenLinks is null)
        {
            snapshot = ClusterSnapshot.Parse(await http.GetByteArrayAsync(UriOf("webui/cluster.json"), deadline.Token));
        }

        var peers = new ClusterViewTests.FakePeers { Answers = { ["leader:1"] = Task.FromResult(snapshot) } };
        var check = new LinkCheck(new() { CoordinatorAddress = "leader:1" }, peers, _time);
        var findings = await check.RunAsync(CatalogSnapshot.Empty, default);
        Assert.Contains(HealthReportText.Lines(findings), line => line.Contains($"datanode {server.RoleAddress} cannot reach the bucket"));
        Assert.All(findings, finding => Assert.Equal(HealthLevel.Problem, finding.Level));
        _bucket.Intercept = request => request.ApplyAsync();
        await UntilAsync("200 OK");

        Uri UriOf(string path) => new($"http://{server.HttpAddress}/{path}");

        async Task<string> AskAsync(string path)
        {
            using var reply = await http.GetAsync(UriOf(path), deadline.Token);
            return $"{(int)reply.StatusCode} {await reply.Content.ReadAsStringAsync(deadline.Token)}";
        }

        async Task UntilAsync(string expected)
        {
            while (await AskAsync("healthz") != expected)
            {
                await Task.Delay(100, deadline.Token);
            }
        }
    }
}
