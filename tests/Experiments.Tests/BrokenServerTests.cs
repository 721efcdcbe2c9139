using MiniMilvus.Client;
using MiniMilvus.Freshness;
using MiniMilvus.Host;
using MiniMilvus.Recovery;

namespace MiniMilvus.Experiments.Tests;

/// <summary>Each check runs against a server that loses, delays, duplicates or hides rows.</summary>
public sealed class BrokenServerTests : IDisposable
{
    private static readonly Experiment[] s_experiments = [new Visibility(), new Saturation(), new Ingest(), new Engines(), new Timeline()];

    private readonly TemporaryFolder _folder = new();
    private readonly RunLog _log = new();

    private string Violations => string.Join('\n', _log.Complete(new("", "", default, ThisMachine.Describe(), new())).Violations);

    public void Dispose() => _folder.Delete();

    [Theory]
    [InlineData("visibility", "none", "^$")]
    [InlineData("visibility", "loses inserts", "missed the insert")]
    [InlineData("visibility", "loses updates", "missed the update")]
    [InlineData("visibility", "delays rows", "missed the insert")]
    [InlineData("visibility", "searches deleted rows", "missed the delete")]
    [InlineData("visibility", "loses deletes", "deleted rows are present")]
    [InlineData("saturation", "none", "^$")]
    [InlineData("saturation", "loses updates", @" [1-9]\d* changed")]
    [InlineData("saturation", "duplicates rows", @" [1-9]\d* duplicated")]
    [InlineData("saturation", "answers nothing", "did not find the acknowledged row")]
    [InlineData("ingest", "loses inserts", @" [1-9][\d,]* are missing")]
    [InlineData("timeline", "duplicates rows", @" [1-9][\d,]* duplicated")]
    public async Task Fault_is_a_violation(string experiment, string fault, string pattern)
    {
        Assert.Equal(fault == "none" ? 0 : 1, await RunAsync(experiment, () => new ExactServer(fault)));
        Assert.Matches(pattern, Violations);
    }

    [Theory]
    [InlineData("none", true, true)]
    [InlineData("delays its index", false, true)]
    [InlineData("hides rows", false, false)]
    public async Task Miss_of_the_index_lowers_recall_and_is_no_violation(string fault, bool isImmediate, bool isFound)
    {
        await using var server = new ExactServer(fault);
        var prober = new Prober(NewTrial(), await TestCollection.CreateAsync(server, seed: 1, rows: 100, default), [7]);

        var probes = await Task.WhenAll(Prober.Kinds[..2].Select(kind => prober.ProbeAsync(kind, ConsistencyLevel.Strong, 0, default)));

        Assert.All(probes, probe => Assert.Equal((isImmediate, isFound), (probe!.IsImmediate, probe.Seen is not null)));
        Assert.Empty(Violations);
    }

    [Fact]
    public async Task Rows_that_a_crash_loses_are_counted()
    {
        var code = await RunAsync(
            "engines", () => new ExactServer { OnKill = (server, table) => server.DeleteAsync(table, [998, 999], default) });

        Assert.Equal((1, 2), (code, Assert.Single(_log.Samples.Of("lost_rows")).Value));
    }

    [Fact]
    public void Table_has_the_median_and_the_worst_kill_and_no_latency_of_an_overloaded_server()
    {
        List<Sample> samples =
        [
            .. ((double[])[3, 9, 1, 2, 4]).Select((seconds, kill) => Of("outage_s", seconds) with { X = kill + 1 }), Of("overloaded", 1),
            .. Enumerable.Repeat(Of("send_to_found_ms", 8000) with { Series = Prober.Insert }, 20),
        ];

        var tables = Assert.Single(new Engines().Plot(samples)).Summaries;

        Assert.Equal("overloaded", tables[0][1][1]);
        Assert.Equal(["peer", "3.0", "9.0"], tables[1][1][..3]);

        static Sample Of(string metric, double value) => new("engines", new("peer"), 1, "", 0, metric, value);
    }

    [Fact]
    public void Latency_is_normal_after_three_good_seconds_of_every_request()
    {
        Assert.Equal(4, Engines.NormalAfter([Seconds(1, 0, 1, 1, 1, 1, 1, 1, 1), Seconds(1, 0, 1, 1, 3, 1, 1, 1, 1)], killed: 1));
        Assert.Null(Engines.NormalAfter([Seconds(1, 1, 1, 0, 1, 1, 1)], killed: 1));

        static List<Response> Seconds(params int[] ms) =>
            [.. ms.Select((latency, at) => new Response(at, at + (latency / 1e3), latency > 0))];
    }

    [Fact]
    public async Task Takeover_requires_its_hits()
    {
        await using var host = await MiniMilvusServer.StartAsync(TestHost.In(_folder.Path), default);
        await using var server = new Server(host.GrpcAddress);
        var passages = await Passages.CreateAsync(server, NewTrial(), default);
        var stored = server.Writer.GetCollection(Assert.Single(await server.Writer.ListCollectionsAsync()).Name);
        await passages.ReplaceAsync(2, default);
        await ReadAsync();
        Assert.Empty(Violations);

        await stored.DeleteAsync("version == 2");
        await ReadAsync();

        Assert.All(["Strong lookup", "current rows"], text => Assert.Contains(text, Violations));

        Task ReadAsync() => Task.WhenAll(passages.ReadAsync(2, default), passages.VerifyAsync(default));
    }

    [Theory]
    [InlineData(0.5, new long[] { 4, 3, 2, 1, 0 })]
    [InlineData(3, new long[] { 4, 3, 2, 1 })]
    [InlineData(9, new long[] { 4, 3, 2 })]
    public void Overlapping_and_unacknowledged_writes_stay_possible(double sent, long[] expected)
    {
        var ledger = new Ledger();
        Write[] writes = [new(1) { Acknowledged = 2 }, new(3) { Acknowledged = 5 }, new(4) { Acknowledged = 6 }, new(7)];
        Array.ForEach(writes, write => ledger.Begin(0, write, version => version));

        Assert.Equal(expected, ledger.Visible(0, sent).Select(row => row ?? 0));
    }

    private Trial NewTrial() =>
        new(s_experiments[0], new("fake"), 1, new() { Options = new Dictionary<string, int[]> { ["--rows"] = [100] } }, null!, _log);

    private Task<int> RunAsync(string name, Func<Target> create)
    {
        var options = new Dictionary<string, int[]> { ["--rows"] = [1000], ["--rates"] = [200] };
        options[name == "visibility" ? "--probes" : "--seconds"] = [1];
        var run = ExactServer.RunOf(create, _folder.Path) with { IsQuick = true, Options = options };
        return Runner.MeasureAsync("Test", run, [s_experiments.Single(e => e.Name == name)], _log, _ => { }, default);
    }
}
