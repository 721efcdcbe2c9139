using System.Net;
using System.Net.Sockets;
using MiniMilvus.Client;
using MiniMilvus.Freshness.Runbooks;
using MiniMilvus.Host;

namespace MiniMilvus.Experiments.Tests;

public sealed class RunbookRunTests : IDisposable
{
    private static readonly VectorSet s_data = new("line", [.. Enumerable.Range(0, 100).Select(n => new float[] { n, 1 })], [[0, 1]]);
    private static readonly Step[] s_steps =
    [
        new(Operation.Insert, 0, 50), new(Operation.Delete, 0, 5), new(Operation.Replace, 5, 10) { FirstRow = 90 }, new(Operation.Search),
        new(Operation.Kill), new(Operation.Search), new(Operation.Delete, 0, 50),
    ];

    private readonly TemporaryFolder _output = new();

    public void Dispose() => _output.Delete();

    [Theory]
    [InlineData("nothing", 0, "1", "in memory only")]
    [InlineData("loss", 1, "0.9", "after step 5: lost rows: 1, the first with key 12")]
    [InlineData("resurrection", 1, "0.9", "after step 5: resurrected rows: 1, the first with key 3")]
    [InlineData("resurrection", 1, "0.9", "step 6: a search returned the resurrected key 3")]
    [InlineData("stale", 1, "0.9", "after step 5: stale rows: 1, the first with key 7")]
    [InlineData("duplicate", 1, "1", "the server counts 46 rows for 45 keys")]
    public async Task Planted_damage_sets_the_exit_code_and_the_recall(string damage, int code, string worstRecall, string message)
    {
        var run = new RunbookRun
        {
            Targets = [new("fake", false, [])], Repeats = 2, Output = _output.Path, CreateTarget = (_, _, _, _) => new ExactServer(damage),
        };
        Assert.Equal(code, await PlayAsync(run));
        Assert.Contains(message, Read("report.html"));
        Assert.Contains($"worst round\",{worstRecall}\n", Read("summary.csv"));
    }

    [Fact]
    public async Task Burst_counts_errors_without_retrying_and_orders_the_upserts_of_a_key()
    {
        var run = new RunbookRun
        {
            Targets = [new("fake", false, [])], SearchRate = 20, Output = _output.Path, CreateTarget = (_, _, _, _) => new BusyServer(),
        };
        Assert.Equal(0, await run.RunAsync([(BuiltInRunbooks.CreateBurst(rows: 31, rate: 200, seconds: 1), s_data)], default));
        Assert.All(
            ["answered searches,37", "rejected searches,1", "failed searches,2", "recall@10 at rest,1"],
            figure => Assert.Contains($"{figure}\n", Read("summary.csv")));
        Assert.Contains("too busy", Read("report.html"));
    }

    [Fact]
    public void Burst_windows_count_from_the_load_and_one_without_answers_is_the_worst()
    {
        List<Sample> samples =
        [
            At(7, "schedule_s", 25), At(16, "search_ms", 8), At(16, "recall", 0.9), At(18, "failed", 1),
            At(40, "schedule_s", 5, Player.AtRest), At(41, "search_ms", 2, Player.AtRest),
        ];
        Assert.Equal(double.PositiveInfinity, Figure("p99, worst 10 s / at rest"));
        Assert.DoesNotContain("NaN", FigureSvg.Render(BurstReport.Plot([new("fake", new("", ""), [new(samples)])]), []));
        samples.AddRange(At(31, "search_ms", 4), At(31, "recall", 0.8));
        Assert.Equal((4, 0.9, 0.8), (Figure("p99, worst 10 s / at rest"), Figure("recall@10, first 10 s"), Figure("recall@10, last 10 s")));

        double Figure(string name) => BurstReport.Figures.Single(figure => figure.Name == name).Of(new(samples));

        static Sample At(double time, string metric, double value, string series = Player.DuringUpdates) =>
            new("burst", new("fake"), 1, series, time, metric, value);
    }

    [ConditionalFact<Linux>]
    public async Task Own_server_keeps_every_row_through_a_freeze_and_a_kill_during_writes()
    {
        var program = new SampleProgram("Freshness", "", (_, _) => []) { Experiments = [], Commands = [new RunbookCommand()] };
        var code = await program.InvokeAsync(
            ["runbook", "expiry", "--window", "320", "--turnovers", "1", "--searches", "10", "--warm-up", "1", "--output", _output.Path]);
        Assert.True(code == 0, Read("run.json"));
        Assert.All(
            ["kill_s", "freeze_s", "unindexed_rows", "deleted_rows", "compiled_methods", "peak_mb", "cpu_s", "during updates", "at rest"],
            name => Assert.Contains($",{name},", Read("samples.csv")));
        Assert.All(["expiry.svg", "expiry-1.svg"], name => Assert.Contains("kill -9", Read(name)));
        Assert.Single(Directory.GetDirectories(_output.Path, "*", SearchOption.AllDirectories));
    }

    [Fact]
    public async Task Server_at_an_address_is_not_killed_and_is_left_empty()
    {
        await using var server = await MiniMilvusServer.StartAsync(TestHost.In(Path.Combine(_output.Path, "db")), CancellationToken.None);
        var run = new RunbookRun { Targets = [TargetSpec.Parse($"http://{server.GrpcAddress}")], Ef = 64, Output = _output.Path };
        Assert.True(await PlayAsync(run, s_steps[..^1]) == 0, Read("run.json"));
        Assert.Contains("not killed", Read("test.svg"));
        using var client = Server.Connect(server.GrpcAddress);
        Assert.Empty(await client.ListCollectionsAsync());
    }

    [Fact]
    public async Task Pipelined_redis_replies_are_separated()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var connection = await RespConnection.OpenAsync(((IPEndPoint)listener.LocalEndpoint).Port);
        using var server = await listener.AcceptSocketAsync();
        await server.SendAsync(":1\r\n$-1\r\n*0\r\n$6\r\na\r\nb\r\n\r\n*2\r\n$2\r\n-4\r\n$1\r\n7\r\n-ERR no\r\n"u8.ToArray());
        var replies = await connection.CallForValuesAsync(default, replies: 5);
        Assert.Equal(["1", "", "", "a|b|", "-4|7"], replies.Select(values => string.Join('|', values)));
        await Assert.ThrowsAsync<InvalidOperationException>(() => connection.CallForValuesAsync(default, replies: 1));
    }

    private static Task<int> PlayAsync(RunbookRun run, Step[]? steps = null) =>
        run.RunAsync([(new("test", [.. (steps ?? s_steps).Select((step, i) => step with { Number = i + 1 })]), s_data)], default);

    private string Read(string name) => File.ReadAllText(Path.Combine(Directory.GetDirectories(_output.Path, "runbook-*").Single(), name));

    /// <summary>Fails its first three searches, and delays the first upsert until the twentieth search.</summary>
    private sealed class BusyServer() : ExactServer("nothing")
    {
        private readonly TaskCompletionSource _resumed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly HashSet<int> _inFlight = [];
        private int _searches, _writes;

        public override async Task WriteAsync(int[] keys, float[][] vectors, bool mayExist, CancellationToken ct)
        {
            Assert.True(Locked(() => keys.All(_inFlight.Add)));
            await (Interlocked.Increment(ref _writes) == 2 ? _resumed.Task : Task.CompletedTask);
            await Locked(() => base.WriteAsync(keys, vectors, mayExist, ct));
            Locked(() => _inFlight.RemoveWhere(key => keys.Contains(key)));
        }

        public override Task<IReadOnlyList<long>> SearchAsync(float[] query, CancellationToken ct)
        {
            if (++_searches == 20)
            {
                _resumed.SetResult();
            }

            return _searches switch
            {
                1 => throw new MilvusException(8, "too busy", isRetriable: true),
                2 => throw new MilvusException(1, "timed out", isRetriable: true),
                3 => throw new IOException("connection lost"),
                _ => Locked(() => base.SearchAsync(query, ct)),
            };
        }

        private T Locked<T>(Func<T> action)
        {
            lock (_inFlight)
            {
                return action();
            }
        }
    }

    /// <summary>Searches exhaustively, and damages one row when it crashes.</summary>
    private class ExactServer(string damage) : Target
    {
        private readonly List<(int Key, float[] Vector)> _rows = [];

        public override Task OpenAsync(CancellationToken ct) => Task.FromResult(Durability = "in memory only");

        public override bool Supports(Operation fault) => true;

        public override Task CrashAsync(CancellationToken ct) => damage switch
        {
            "loss" => DeleteAsync([12], ct),
            "resurrection" => WriteAsync([3], [s_data[3]], mayExist: false, ct),
            "stale" => WriteAsync([7], [s_data[7]], mayExist: true, ct),
            "duplicate" => WriteAsync([40], [s_data[40]], mayExist: false, ct),
            _ => Task.CompletedTask,
        };

        public override async Task WriteAsync(int[] keys, float[][] vectors, bool mayExist, CancellationToken ct)
        {
            await DeleteAsync(mayExist ? keys : [], ct);
            _rows.AddRange(keys.Zip(vectors));
        }

        public override Task DeleteAsync(int[] keys, CancellationToken ct) => Task.FromResult(_rows.RemoveAll(r => keys.Contains(r.Key)));

        public override Task<IReadOnlyList<long>> SearchAsync(float[] query, CancellationToken ct) =>
            Task.FromResult<IReadOnlyList<long>>([.. _rows.OrderBy(row => row.Vector[0]).Take(10).Select(row => (long)row.Key)]);

        public override Task<long> CountAsync(CancellationToken ct) => Task.FromResult((long)_rows.Count);

        public override Task<Dictionary<int, float[]>> ReadAsync(int[] keys, bool withVectors, CancellationToken ct) =>
            Task.FromResult(_rows.DistinctBy(row => row.Key).ToDictionary(row => row.Key, row => withVectors ? row.Vector : []));

        protected override Task DropAsync(CancellationToken ct) => Task.CompletedTask;
    }
}
