using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.RegularExpressions;
using MiniMilvus.Client;
using MiniMilvus.Conformance.S3;

namespace MiniMilvus.EndToEnd;

/// <summary>
/// D3: a server survives a faulty gateway in front of MinIO. In each phase of its life, the first request of each method to each top-level
/// folder fails. Each failure costs a pause, so mixed faults and stalls affect only the log, the segments and the bucket itself.
/// </summary>
public sealed class GatewayPhaseTests
{
    private const int Rows = 20;
    private static readonly TimeSpan s_poll = TimeSpan.FromMilliseconds(20), s_deadline = TimeSpan.FromMinutes(3);

    [Fact]
    public async Task Server_survives_mixed_faults_in_every_phase()
    {
        Tools.Require("minio");
        await using var minio = await MinioServer.StartAsync();
        await LiveAsync(minio, "mixed",
            [.. GatewayFault.All.Where(f => f.Name is "200 static page" or "404 page" or "403 AccessDenied" or "cut error")]);
    }

    [Fact(Explicit = true)]
    public async Task Server_survives_every_fault_in_every_phase()
    {
        Tools.Require("minio");
        await using var minio = await MinioServer.StartAsync();
        var failures = new ConcurrentQueue<string>();

        // Stalls mostly wait for timeouts, so they run beside the other faults.
        await Task.WhenAll(GatewayFault.All.Index().GroupBy(f => f.Item.Drip is null ? f.Index % 2 : f.Index).Select(async faults =>
        {
            foreach (var (number, fault) in faults)
            {
                if (await Record.ExceptionAsync(() => LiveAsync(minio, $"fault-{number}", [fault])) is { } e)
                {
                    failures.Enqueue($"{fault.Name}: {e}");
                }
            }
        }));
        Assert.True(failures.IsEmpty, string.Join('\n', failures));
    }

    private static async Task LiveAsync(MinioServer minio, string bucket, GatewayFault[] faults)
    {
        using var folder = new DataFolder();
        using var gateway = new FaultyGateway(minio.Options.Endpoint!.Port);
        var (ledger, injected, nextKey) = (new Ledger("books"), 0, 0);
        var failed = new ConcurrentDictionary<string, bool>();
        gateway.Inject(request => KindOf(request) is var kind && failed.TryAdd(kind, true)
            && (faults is [{ Drip: null }] || Regex.IsMatch(kind, "^(GET|PUT|DELETE) (bucket|logs|segments)"))
                ? faults[injected++ % faults.Length]
                : null);

        await using var first = await StartAsync();
        using var writer = first.Connect();
        await EndPhaseAsync("first start", "GET bucket", "PUT bucket", "PUT probe", "PUT deployment");
        await RetryAsync(() => ledger.CreateAsync(writer));
        await EndPhaseAsync("creation", "PUT logs");
        await InsertAsync(writer);
        await EndPhaseAsync("write", "PUT logs");
        await FlushAsync(writer);
        await EndPhaseAsync("flush", "PUT segments");
        await InsertAsync(writer);
        await first.KillAsync();
        await EndPhaseAsync("write before a crash", "PUT logs");

        // The first server may have cached the segment, and the second would then not fetch it.
        Directory.Delete(Path.Combine(folder.Data, "cache"), recursive: true);
        await using var second = await StartAsync();
        using var client = second.Connect();
        await RetryAsync(() => ledger.AssertByQueryAsync(client));
        await EndPhaseAsync("recovery and load", "GET deployment", "GET logs", "PUT logs", "GET segments");
        await FlushAsync(client);
        await InsertAsync(client);
        await EndPhaseAsync("compaction and cleanup", "GET segments", "PUT segments", "DELETE segments", "DELETE logs");
        Assert.Equal(0, await second.StopAsync());
        await EndPhaseAsync("stop", "PUT logs");

        gateway.Inject(_ => null);
        await using var third = await StartAsync();
        using var reader = third.Connect();
        await RetryAsync(() => ledger.AssertByQueryAsync(reader));
        Assert.All(first.LogLines.Concat(second.LogLines).Concat(third.LogLines),
            line => Assert.DoesNotMatch("(?i)crit: |corrupt|damage", line));

        async Task EndPhaseAsync(string phase, params string[] expected)
        {
            for (var waited = Stopwatch.StartNew(); expected.Except(failed.Keys).FirstOrDefault() is { } missing; await Task.Delay(s_poll))
            {
                Assert.True(waited.Elapsed < s_deadline, $"{phase}: expected {missing}, found only {string.Join(", ", failed.Keys)}");
            }

            failed.Clear();
        }

        Task<ServerProcess> StartAsync() => ServerProcess.StartAsync(folder.Data,
            "--storageType", "remote", "--minio.cloudProvider", "minio", "--minio.address", gateway.Address, "--minio.bucketName", bucket,
            "--minio.accessKeyId", MinioServer.User, "--minio.secretAccessKey", MinioServer.Secret, "--coordinator.pChannels", "1",
            "--dataCoord.compaction.min.segment", "2", "--dataCoord.compaction.mix.triggerInterval", "00:00:00.2",
            "--dataCoord.gc.dropTolerance", "00:00:00.2", "--dataNode.garbageInterval", "00:00:00.2",
            "--streamingNode.truncationInterval", "00:00:00.2", "--queryNode.reportInterval", "00:00:00.2",
            "--woodpecker.logstore.retentionPolicy.ttl", "00:00:00.2", "--woodpecker.collectionRetryInterval", "00:00:00.2",
            "--common.retentionDuration", "00:00:01", "--woodpecker.readerLeaseTime", "00:00:03", "--dataNode.smallSegmentRows", "0");

        async Task InsertAsync(MilvusClient to)
        {
            for (var waited = Stopwatch.StartNew(); !await ledger.InsertAsync(to, nextKey += Rows, Rows); await Task.Delay(s_poll))
            {
                Assert.True(waited.Elapsed < s_deadline, "no insert was acknowledged");
            }
        }

        Task FlushAsync(MilvusClient to) => RetryAsync(() => to.GetCollection(ledger.Collection).FlushAsync(s_poll, s_deadline));
    }

    private static async Task RetryAsync(Func<Task> call)
    {
        for (var waited = Stopwatch.StartNew(); await Record.ExceptionAsync(call) is { } e; await Task.Delay(s_poll))
        {
            Assert.True(e is MilvusException && Ledger.IsNoAnswer(e) && waited.Elapsed < s_deadline, e.ToString());
        }
    }

    /// <summary>For example, "PUT logs" or "LIST segments".</summary>
    private static string KindOf(string request) =>
        Regex.Match(request, "prefix=([a-z]+)") is { Success: true } list ? $"LIST {list.Groups[1]}"
        : Regex.Match(request, @"^(\w+) /[\w-]+/([a-z]+)") is { Success: true } key ? $"{key.Groups[1]} {key.Groups[2]}"
        : $"{request.Split(' ')[0]} bucket";
}
