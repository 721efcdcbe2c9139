using System.Text.Json;
using Microsoft.Extensions.Logging;
using MiniMilvus.Client;
using MiniMilvus.Host;

namespace MiniMilvus.Experiments.Tests;

public sealed class RunnerTests : IDisposable
{
    private readonly string _folder = new TemporaryFolder().Path;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void Each_repeat_visits_every_setup_before_the_next_begins_and_a_seed_replays_the_order()
    {
        var run = new RunSettings
        {
            Repeats = 5,
            Backends = [Backends.Local, Backends.Quorum],
            Sweep = new Dictionary<string, string[]> { ["Coordinator:PChannels"] = ["1", "2", "4"] },
        };
        var experiment = new Scripted((_, _) => Task.CompletedTask);
        var plan = Plan(run);
        Assert.Equal(plan.Select(b => b.Repeat).Order(), plan.Select(b => b.Repeat));
        Assert.All(plan.Chunk(6), repeat => Assert.Equal(6, repeat.DistinctBy(SetupOf).Count()));
        Assert.All(plan, b => Assert.Equal(SetupOf(b).Variant, $"Coordinator:PChannels={b.Variant.Run.Set["Coordinator:PChannels"]}"));
        Assert.True(plan.Chunk(6).DistinctBy(repeat => SetupOf(repeat[0])).Count() > 1);
        Assert.Equal(plan.Select(SetupOf), Plan(run).Select(SetupOf));
        Assert.NotEqual(plan.Select(SetupOf), Plan(run with { Seed = 2 }).Select(SetupOf));

        List<Runner.Block> Plan(RunSettings settings) => new Runner(settings, [experiment], "", new()).Plan();

        Setup SetupOf(Runner.Block block) => block.SetupOf(experiment);
    }

    [Fact]
    public async Task Sweep_replaces_the_values_that_an_experiment_varies_and_overrides_its_size()
    {
        var experiment = new Scripted((trial, _) =>
        {
            foreach (var logs in trial.Values("Coordinator:PChannels", o => o.Coordinator.PChannels, [1, 4]))
            {
                trial.Record("", logs, "rows", trial.Rows(usual: 5));
            }

            return Task.CompletedTask;
        })
        {
            Varied = ["Coordinator:PChannels"],
        };
        var program = new SampleProgram("Test", "", (_, _) => []) { Experiments = [experiment] };

        Assert.Equal(0, await program.InvokeAsync(
            ["--backends", "local", "--repeats", "1", "--sweep", "coordinator.pchannels=2,3", "--sweep", "rows=7,8", "--output", _folder]));

        var samples = RunFiles.Read(Assert.Single(Directory.GetDirectories(_folder)), "Test").Samples;
        Assert.Equal(
            [("rows=7", 2.0, 7.0), ("rows=7", 3, 7), ("rows=8", 2, 8), ("rows=8", 3, 8)],
            samples.Select(s => (s.Setup.Variant, s.X, s.Value)).Order());
    }

    [Fact]
    public async Task Sweep_of_shards_reaches_the_collections()
    {
        await using var server = await MiniMilvusServer.StartAsync(TestHost.In(Path.Combine(_folder, "data")), default);
        var found = new Dictionary<string, int>();
        var experiment = new Scripted(async (trial, ct) =>
        {
            await using var target = await trial.StartTargetAsync(ct);
            await using var collection = await TestCollection.CreateAsync(target, trial.Seed, rows: 0, ct);
            found[trial.Setup.Variant] = (await collection.Writer.DescribeAsync(ct)).ShardsNum;
        });
        var program = new SampleProgram("Test", "", (_, _) => []) { Experiments = [experiment] };

        Assert.Equal(0, await program.InvokeAsync(
            ["--address", server.GrpcAddress, "--repeats", "1", "--sweep", "shards=1,3", "--output", _folder]));

        Assert.Equal(new Dictionary<string, int> { ["shards=1"] = 1, ["shards=3"] = 3 }, found);
    }

    [Theory]
    [InlineData(true, "Interrupted")]
    [InlineData(false, "Failed")]
    public async Task Run_keeps_the_trials_that_finished_and_continues_after_a_failure(bool isCancelled, string expected)
    {
        using var stop = new CancellationTokenSource();
        var log = new RunLog();
        var experiment = new Scripted(async (trial, _) =>
        {
            trial.Record("", 0, "value_ms", 1);
            if (trial.Repeat == 3)
            {
                await (isCancelled ? stop.CancelAsync() : Task.CompletedTask);
                throw new IOException("the connection broke");
            }
        });
        var runner = new Runner(new() { Repeats = 5, Backends = [Backends.Local] }, [experiment], _folder, log);
        Assert.Equal(expected, (await runner.RunAsync((_, _) => { }, stop.Token)).ToString());
        Assert.Equal(isCancelled ? [1, 2] : [1, 2, 4, 5], log.Samples.Select(s => s.Repeat));
        var record = log.Complete(new("Test", "", default, ThisMachine.Describe(), new()));
        Assert.Equal(isCancelled ? [] : ["scripted, local, repeat 3: the connection broke"], record.Failures);
    }

    [Theory]
    [InlineData("lost", "1 are missing, 0 duplicated and 0 changed")]
    [InlineData("duplicated", "0 are missing, 1 duplicated and 0 changed")]
    [InlineData("changed", "0 are missing, 0 duplicated and 1 changed")]
    public async Task Damaged_row_is_exit_code_1_and_comes_first_in_the_report(string damage, string expected)
    {
        var options = TestHost.In(Path.Combine(_folder, "data"));
        await using var server = await MiniMilvusServer.StartAsync(options, default);
        var experiment = new Scripted(async (trial, ct) =>
        {
            await using var external = new Server(server.GrpcAddress);
            await using var collection = await TestCollection.CreateAsync(external, trial.Seed, rows: 10, ct);
            Assert.True((await trial.VerifyAsync(collection, ct)).IsCorrect);
            FieldData[] row =
            [
                FieldData.Create<long>("id", [7]),
                FieldData.CreateFloatVector("vector", collection.Vectors.Of(damage == "changed" ? 8 : 7), SyntheticVectors.Dimension),
            ];
            await collection.Writer.CreatePartitionAsync("other", cancellationToken: ct);
            await (damage switch
            {
                "lost" => collection.Writer.DeleteAsync("id == 7", cancellationToken: ct),
                "duplicated" => collection.Writer.InsertAsync(row, "other", cancellationToken: ct),
                _ => collection.Writer.UpsertAsync(row, cancellationToken: ct),
            });
            trial.Record("", 0, "value_ms", 1);
            await trial.VerifyAsync(collection, ct);
        });
        var output = Path.Combine(_folder, "out");
        var program = new SampleProgram("Test", "", (_, _) => []) { Experiments = [experiment] };
        Assert.Equal(1, await program.InvokeAsync(["--address", server.GrpcAddress, "--repeats", "1", "--output", output]));

        var folder = Assert.Single(Directory.GetDirectories(output));
        var record = JsonElement.Parse(await File.ReadAllTextAsync(Path.Combine(folder, "run.json")));
        Assert.Contains(expected, Assert.Single(record.GetProperty("violations").EnumerateArray()).GetString());
        var page = await File.ReadAllTextAsync(Path.Combine(folder, "report.html"));
        Assert.InRange(page.IndexOf(expected, StringComparison.Ordinal), 1, page.IndexOf("<h1", StringComparison.Ordinal));
        using var client = MilvusClient.FromEnvironment(server.GrpcAddress);
        Assert.Empty(await client.ListCollectionsAsync());
    }

    [Fact]
    public async Task Example_of_the_manual_measures_and_plots()
    {
        var options = TestHost.In(Path.Combine(_folder, "data"));
        await using var server = await MiniMilvusServer.StartAsync(options, default);
        var targets = new Dictionary<string, TargetSpec> { [Backends.External] = TargetSpec.At("", server.GrpcAddress) };
        var (run, log) = (new RunSettings { IsQuick = true, Targets = targets }, new RunLog());
        await using var servers = new ServerPool(run, Backends.External, run.Set, _folder, log);
        var example = new BatchSize();
        var trial = new Trial(example, new(Backends.External), 1, run, servers, log);
        await example.MeasureAsync(trial, default);
        Assert.Contains("rows per insert", FigureSvg.Render(Assert.Single(example.Plot(trial.Samples)), []));
    }

    private sealed class Scripted(Func<Trial, CancellationToken, Task> measure) : Experiment("scripted", 1)
    {
        public string[] Varied { get; init; } = [];

        public override IEnumerable<string> VariedSettings => Varied;

        public override IReadOnlyList<(string, string)> Columns => [];

        public override IEnumerable<string> Select(IReadOnlyList<string> backends) => backends;

        public override Task MeasureAsync(Trial trial, CancellationToken ct) => measure(trial, ct);

        public override IEnumerable<Figure> Plot(IReadOnlyList<Sample> samples) => [];
    }
}
