using System.Diagnostics;
using MiniMilvus.EndToEnd.Chaos;
using MiniMilvus.Launcher;
using MiniMilvus.Storage.S3;

namespace MiniMilvus.EndToEnd;

/// <summary>
/// Each round kills or freezes a standalone server under writes, DDL and compaction, and starts another with an empty folder. A frozen
/// server is thawed only when its successor has deleted the objects that it wrote last. The history must be linearizable (D5).
/// </summary>
[Collection(nameof(SharedMinio))]
public sealed class TakeoverTests(SharedMinio minio, ITestOutputHelper output) : IAsyncLifetime
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(2);

    /// <summary>Small limits, so that a server flushes, compacts and deletes within seconds.</summary>
    private static readonly string[] s_settings =
    [
        "--streamingNode.segmentRowsMax", "20", "--streamingNode.truncationInterval", "00:00:02",
        "--dataCoord.compaction.mix.triggerInterval", "00:00:01", "--dataCoord.gc.dropTolerance", "00:00:02",
        "--woodpecker.logstore.retentionPolicy.ttl", "00:00:01", "--woodpecker.logstore.segmentCompactionPolicy.grace", "00:00:01",
    ];

    private readonly Uri[] _addresses = [.. Enumerable.Range(0, 2).Select(_ => new Uri($"http://127.0.0.1:{ReservedPorts.Take()}"))];
    private readonly S3Options _bucket = minio.NewBucket();
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly List<Machine> _machines = [];
    private readonly DdlWorkload _ddl = new();
    private S3ObjectStore _objects = null!;
    private volatile Uri? _serving;
    private int _compactions;

    public async ValueTask InitializeAsync() => _objects = await S3ObjectStore.OpenAsync(_bucket, TimeProvider.System, default);

    public async ValueTask DisposeAsync()
    {
        _objects.Dispose();
        await Task.WhenAll(_machines.Select(machine => machine.DisposeAsync().AsTask()));
    }

    [Fact]
    public Task History_is_linearizable_after_a_kill_and_a_freeze()
    {
        Tools.Require("minio");
        return RunAsync(rounds: 2, latencyMs: 0);
    }

    [Fact(Explicit = true)]
    public Task History_is_linearizable_after_50_takeovers_on_a_fast_bucket()
    {
        Tools.Require("minio");
        return RunAsync(rounds: 50, latencyMs: 0);
    }

    [Fact(Explicit = true)]
    public Task History_is_linearizable_after_50_takeovers_on_a_slow_bucket()
    {
        Tools.Require("minio");
        return RunAsync(rounds: 50, latencyMs: 50);
    }

    private async Task RunAsync(int rounds, int latencyMs)
    {
        await using var workload = new Workload(new(_addresses) { IsInUse = address => address == _serving }, seed: latencyMs, _clock);
        var random = new Random(latencyMs);
        try
        {
            var owner = await StartAsync(0);
            for (var round = 1; round <= rounds; round++)
            {
                owner = await (round % 2 == 1 ? KillAsync(owner, round) : FreezeAsync(owner, round));
                output.WriteLine($"{_clock.Elapsed.TotalSeconds,7:0.0} s: round {round} has ended");
            }

            await owner.Fault.CancelAsync();
            await Task.WhenAll(owner.Ddl, workload.FinishAsync(s_timeout));
            using var reader = new ChaosClient("last client", owner.Address, usesRest: false);
            Assert.True(await SendAsync(reader, Verb.Count) is { Outcome: Outcome.Succeeded, Count: 0 }, "a late write was applied");
            Assert.Equal(0, await owner.Machine.Server.StopAsync());
            await EraseAsync(owner);
        }
        finally
        {
            _machines.ForEach(machine => output.WriteLine($"-- server {machine.Server.Id} --\n{machine.Server.Log()}"));
        }

        await using var inspector = new Machine(_bucket);
        var (code, report) = await inspector.VerifyAsync();
        var outcomes = workload.History.CountBy(o => $"{(o.IsWrite ? "writes" : "reads")} {o.Outcome}");
        output.WriteLine($"{string.Join(", ", outcomes)}, {_ddl.Changes} DDL requests, {_compactions} compactions\n{report}");
        var violations = HistoryChecker.Check(workload.History);
        Assert.True(violations.Count == 0, $"{violations.Count} violations:\n{string.Join('\n', violations.Take(10))}");
        Assert.Equal(0, code);

        async Task<Owner> StartAsync(int round)
        {
            var (machine, address) = (new Machine(_bucket, TimeSpan.FromMilliseconds(latencyMs)), _addresses[round % 2]);
            _machines.Add(machine);

            // The default window ends during a freeze, which stops a thawed server before its lease is tested.
            string[] window = round == 1 ? ["--coordinator.timestampWindow", "00:02:00"] : [];
            await machine.Launch([.. s_settings, .. window], address.Port).ReadyAsync();
            if (round == 0)
            {
                using var admin = new ChaosClient("admin", address, usesRest: false);
                await admin.CreateCollectionAsync();
                workload.Start();
            }

            _serving = address;
            var (ready, changes, fault) = (_clock.Elapsed, _ddl.Changes, new CancellationTokenSource());
            var owner = new Owner(machine, address, _ddl.RunAsync(machine.Server, fault.Token), fault);
            await UntilEmptyAsync(owner, () => Task.FromResult(_ddl.Changes == changes ? ["DDL"] : workload.Stalled(ready)));
            return owner;
        }

        async Task<Owner> KillAsync(Owner old, int round)
        {
            await Task.Delay(random.Next(3000));
            await old.Fault.CancelAsync();
            await old.Machine.Server.KillAsync();
            _serving = null;
            await EraseAsync(old);
            return await StartAsync(round);
        }

        async Task<Owner> FreezeAsync(Owner old, int round)
        {
            // Connect now, so that the late requests are the first thing that the thawed server sees.
            using var late = new ChaosClient("late client", old.Address, usesRest: false);
            using var admin = old.Machine.Server.Connect();
            await Task.WhenAll(SendAsync(late, Verb.Count), admin.ListCollectionsAsync(), Task.Delay(random.Next(3000)));
            await old.Fault.CancelAsync();
            old.Machine.Server.Pause();
            _serving = null;
            var journal = (await ListAsync("meta/")).Where(key => key != "meta/start");
            var lastWritten = journal.TakeLast(1).Concat(await UncompactedSegmentsAsync()).ToList();

            var owner = await StartAsync(round);
            await UntilEmptyAsync(
                owner, async () => [.. lastWritten.Intersect([.. await ListAsync("meta/"), .. await UncompactedSegmentsAsync()])]);
            var requests = Task.WhenAll(Enum.GetValues<Verb>().Select(verb => SendAsync(late, verb)));
            var creation = Record.ExceptionAsync(() => DdlWorkload.CreateAsync(admin, DdlWorkload.NeverCreated));
            await Task.Delay(100);

            // A server that cannot reach the bucket does not learn that it is fenced. Only its expired lease stops it.
            old.Machine.Network.Cut();
            old.Machine.Server.Resume();
            await Task.Delay(round % 4 == 2 ? 1000 : 0);
            old.Machine.Network.Heal();

            Assert.DoesNotContain(await requests, request => request.Outcome == Outcome.Succeeded);
            Assert.NotNull(await creation);
            await old.Machine.Server.WaitForLogAsync("has taken over");
            await Task.Delay(1000); // Its shutdown must be harmless too.
            await EraseAsync(old);
            return owner;
        }
    }

    /// <summary>Uses keys that the workload does not. The delete must not hide a late insert.</summary>
    private Task<Operation> SendAsync(ChaosClient client, Verb verb) =>
        client.SendAsync(new(client.Name, verb, [verb == Verb.Delete ? -2 : -1], 0, _clock.Elapsed));

    private async Task EraseAsync(Owner owner)
    {
        await owner.Ddl;
        _compactions += owner.Machine.Server.LogLines.Count(line => line.Contains("compacted from", StringComparison.Ordinal));
        _machines.Remove(owner.Machine);
        await owner.Machine.DisposeAsync();
    }

    private ValueTask<List<string>> ListAsync(string prefix) => _objects.ListAsync(prefix, default).Select(o => o.Key).ToListAsync();

    /// <summary>The log segments that still have their blocks, or the footer that fenced their writer.</summary>
    private async Task<IEnumerable<string>> UncompactedSegmentsAsync() => (await ListAsync("logs/"))
        .Where(key => !key.Contains("/sealed-", StringComparison.Ordinal)).Select(key => key[..key.LastIndexOf('/')]);

    private async Task UntilEmptyAsync(Owner owner, Func<Task<List<string>>> pending)
    {
        for (var began = _clock.Elapsed; await pending() is { Count: > 0 } left;)
        {
            Assert.True(_clock.Elapsed - began < s_timeout, $"still waiting after {s_timeout} for:\n  {string.Join("\n  ", left)}");
            await await Task.WhenAny(owner.Ddl, Task.Delay(500));
        }
    }

    private sealed record Owner(Machine Machine, Uri Address, Task Ddl, CancellationTokenSource Fault);
}
