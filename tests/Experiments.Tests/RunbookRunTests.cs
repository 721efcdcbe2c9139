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
    [InlineData("loss", 1, "0.9", "after step 5, of 45 acknowledged rows, 1 are missing")]
    [InlineData("resurrection", 1, "0.9", "1 deleted rows are present; the first wrong key is 3")]
    [InlineData("resurrection", 1, "0.9", "step 6: a search returned the resurrected key 3")]
    [InlineData("stale", 1, "0.9", "1 changed; the first wrong key is 7")]
    [InlineData("duplicate", 1, "1", "0 are missing, 1 duplicated")]
    public async Task Planted_damage_sets_the_exit_code_and_the_recall(string damage, int code, string worstRecall, string message)
    {
        var run = ExactServer.RunOf(() => new ExactServer
        {
            OnKill = (server, table) => damage switch
            {
                "loss" => server.DeleteAsync(table, [12], default),
                "resurrection" => server.WriteAsync(table, [3], [s_data.Of(3)], mayExist: false, default),
                "stale" => server.WriteAsync(table, [7], [s_data.Of(7)], mayExist: true, default),
                "duplicate" => server.WriteAsync(table, [40], [s_data.Of(40)], mayExist: false, default),
                _ => Task.CompletedTask,
            },
        }, _output.Path) with { Repeats = 2 };

        Assert.Equal(code, await PlayAsync(run));
        Assert.Contains(message, Read("report.html"));
        Assert.Contains($"worst round\",{worstRecall}\n", Read("summary.csv"));
    }

    [Fact]
    public async Task Burst_counts_errors_without_retrying_and_orders_the_upserts_of_a_key()
    {
        var run = ExactServer.RunOf(() => new BusyServer(), _output.Path);
        var burst = BuiltInRunbooks.CreateBurst(rows: 31, rate: 200, seconds: 1);

        Assert.Equal(0, await RunbookExperiment.RunAsync(run, [(burst, s_data)], searchRate: 20, default));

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
        Assert.DoesNotContain("NaN", FigureSvg.Render(BurstReport.Plot([new("fake", [new(samples)])]), []));
        samples.AddRange(At(31, "search_ms", 4), At(31, "recall", 0.8));
        Assert.Equal((4, 0.9, 0.8), (Figure("p99, worst 10 s / at rest"), Figure("recall@10, first 10 s"), Figure("recall@10, last 10 s")));

        double Figure(string name) => BurstReport.Figures.Single(figure => figure.Name == name).Of(new(samples));

        static Sample At(double time, string metric, double value, string series = Player.DuringUpdates) =>
            new("burst", new("fake"), 1, series, time, metric, value);
    }

    [Fact]
    public async Task Own_server_keeps_every_row_through_a_freeze_and_a_kill_during_writes()
    {
        Tools.RequireLinux();
        var program = new SampleProgram("Freshness", "", (_, _) => []) { Experiments = [], Commands = o => [new RunbookCommand(o)] };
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
        var run = RunAt(server.GrpcAddress);
        Assert.True(await PlayAsync(run, s_steps[..^1]) == 0, Read("run.json"));
        Assert.Contains("not killed", Read("test.svg"));
        using var client = Server.Connect(server.GrpcAddress);
        Assert.Empty(await client.ListCollectionsAsync());
    }

    [Fact]
    public async Task Server_at_an_address_is_crashed_by_the_commands_of_the_user()
    {
        Tools.RequireLinux();
        await using var server = await MiniMilvusServer.StartAsync(TestHost.In(Path.Combine(_output.Path, "db")), CancellationToken.None);
        var file = Path.Combine(_output.Path, "calls");
        var run = RunAt(server.GrpcAddress) with { StopCommand = $"echo stop >> '{file}'", StartCommand = $"echo start >> '{file}'" };

        Assert.True(await PlayAsync(run) == 0, Read("run.json"));

        Assert.Equal(["stop", "start"], await File.ReadAllLinesAsync(file));
        Assert.DoesNotContain("echo", Read("run.json"));
        Assert.Equal(3, await PlayAsync(run with { StopCommand = "exit 1" }));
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

    private static Task<int> PlayAsync(RunSettings run, Step[]? steps = null) => RunbookExperiment.RunAsync(
        run, [(new("test", [.. (steps ?? s_steps).Select((step, i) => step with { Number = i + 1 })]), s_data)], searchRate: 0, default);

    private RunSettings RunAt(string address) => new()
    {
        Backends = ["running"], Output = _output.Path,
        Targets = new Dictionary<string, TargetSpec> { ["running"] = TargetSpec.At("running", address) },
    };

    private string Read(string name) => File.ReadAllText(Path.Combine(Directory.GetDirectories(_output.Path, "runbook-*").Single(), name));

    /// <summary>Fails its first three searches, and delays the first upsert until the twentieth search.</summary>
    private sealed class BusyServer : ExactServer
    {
        private readonly TaskCompletionSource _resumed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly HashSet<long> _inFlight = [];
        private int _searches, _writes;

        public override async Task<ulong> WriteAsync(Table table, long[] keys, float[][] vectors, bool mayExist, CancellationToken ct)
        {
            Assert.True(Locked(() => keys.All(_inFlight.Add)));
            await (Interlocked.Increment(ref _writes) == 2 ? _resumed.Task : Task.CompletedTask);
            await Locked(() => base.WriteAsync(table, keys, vectors, mayExist, ct));
            return (ulong)Locked(() => _inFlight.RemoveWhere(key => keys.Contains(key)));
        }

        public override Task<IReadOnlyList<long>> SearchAsync(Table table, float[] query, SearchOptions options, CancellationToken ct)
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
                _ => Locked(() => base.SearchAsync(table, query, options, ct)),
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
}
