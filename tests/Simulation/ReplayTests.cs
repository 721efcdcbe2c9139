using System.Net;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.RegularExpressions;
using MiniMilvus.Course.Replays;
using MiniMilvus.Simulation.Golden;

namespace MiniMilvus.Simulation;

/// <summary>Tests of "transcript FILE --html OUT" and of the page that it writes.</summary>
[Collection(nameof(Simulation))]
[Trait("Speed", "Slow")]
public sealed class ReplayTests(ITestOutputHelper output) : IDisposable
{
    private static readonly JsonSerializerOptions s_json =
        new(JsonSerializerDefaults.Web) { Converters = { new JsonStringEnumConverter() } };
    private readonly TemporaryFolder _folder = new(isUnderTest: false);

    public static TheoryData<string> Scripts =>
    [
        .. Directory.GetFiles(AppContext.BaseDirectory, "*.golden", SearchOption.AllDirectories)
            .Select(file => Path.GetRelativePath(AppContext.BaseDirectory, file)).Order(StringComparer.Ordinal),
    ];

    private string Page => Path.Combine(_folder.Path, "replay.html");

    public void Dispose() => _folder.Delete();

    [Theory]
    [MemberData(nameof(Scripts))]
    public void Replay_has_every_step_and_refers_only_to_its_own_cells_and_nodes(string script)
    {
        var replay = Save(script);
        var lines = File.ReadAllLines(Path.Combine(AppContext.BaseDirectory, script));
        var steps = lines.Select(GoldenScript.StepOf).OfType<string>().ToList();
        Assert.Null(replay.Verdict);
        Assert.Equal(steps, replay.Steps.Select(s => s.Text).Where(steps.Contains));
        Assert.StartsWith(lines[0][2..], replay.Steps[0].Note, StringComparison.Ordinal);
        Assert.Contains(replay.Steps[^1].States, state => state.At is not null);
        foreach (var step in replay.Steps)
        {
            var cells = step.Log.Select(c => c.Id).ToHashSet();
            Assert.Equal(step.Log.Count, cells.Count);
            Assert.Subset(cells, step.States.SelectMany(s => (s.Has ?? []).Append(s.At)).OfType<string>().ToHashSet());
            Assert.Subset(
                replay.Nodes.ToHashSet(),
                step.InFlight.SelectMany(m => new[] { m.From, m.To }).Concat(step.States.Select(s => s.Node)).ToHashSet());
        }
    }

    [Fact]
    public void Held_flush_is_in_flight_and_its_entry_is_lost_in_a_power_cut()
    {
        var steps = Save("Exercises/2-a-slow-disk.golden").Steps;
        var held = steps.Single(s => s.Text == "begin v: insert c");
        Assert.Equal(("0/5", CellState.Pending), (held.Log[^1].Id, held.Log[^1].State));
        Assert.Equal(("0/5", "0/4", "0/1"), (At(held, "owner 1"), At(held, "query node"), At(held, "checkpoint")));
        Assert.Equal(["client>proxy", "proxy>owner 1", "owner 1>disk"], held.InFlight.Select(m => $"{m.From}>{m.To}"));
        Assert.True(steps.Single(s => s.Text == "power cut").States.Single(s => s.Node == "owner 1").IsDown);
        Assert.Equal("0/5", steps[^1].Log.Single(c => c.State == CellState.Lost).Id);
        Assert.Empty(steps[^1].InFlight);
    }

    [Fact]
    public void Stores_show_the_entries_on_their_own_disks()
    {
        var steps = Save("Exercises/9-two-stores-of-three.golden").Steps;
        Assert.Contains(new InFlight("writer-1", "store-0", "append", Delivery.Lost), steps.Single(s => s.Text == "append b").InFlight);
        var cut = steps.Single(s => s.Text == "kill writer");
        Assert.Equal(("0/0", "0/1", "0/1"), (At(cut, "store-0"), At(cut, "store-1"), At(cut, "store-2")));
        Assert.Equal(CellState.Pending, steps.Single(s => s.Text == "start store-2").Log.Single(c => c.Text == "c").State);
        Assert.Equal(CellState.Durable, steps[^1].Log.Single(c => c.Text == "c").State);
    }

    [Fact]
    public void Failed_run_is_saved_with_a_verdict_at_the_step_that_failed()
    {
        var script = Path.Combine(_folder.Path, "hangs.script");
        File.WriteAllLines(script, ["> create 1 shard", "> insert a", "> hold upload", "> flush", "> flushed", "> search @now"]);
        WorldProcess.Run(output, exitCode: 1, "transcript", script, "--html", Page);
        var replay = Load();
        Assert.Contains("flushed: not within", replay.Verdict!.Explanation, StringComparison.Ordinal);
        Assert.Equal("flushed", replay.Steps[replay.Verdict.Step].Text);
        Assert.Contains(replay.Steps[^1].InFlight, m => m.From == "data node");
    }

    [Fact]
    public void Verdict_names_the_first_violated_invariant()
    {
        var (recorder, state) = (new GoldenRecorder(), new ReplayState([], [], []));
        recorder.Add("client", "insert a", state);
        recorder.Blame("W2 acks come in log order", "0/4 follows 0/5");
        recorder.Add("client", "insert b", state);
        recorder.Blame("T6 ticks never go back", "a consequence");
        recorder.Add("client", "insert c", state);
        Assert.Equal(new ReplayVerdict(1, "W2", "acks come in log order", "0/4 follows 0/5"), recorder.Finish([], []).Replay.Verdict);
    }

    [Fact]
    public void Page_cannot_overwrite_a_script()
    {
        var script = Path.Combine(_folder.Path, "mine.script");
        File.WriteAllText(script, "> create 1 shard");
        WorldProcess.Run(output, exitCode: 2, "transcript", script, "--html", script);
        WorldProcess.Run(output, exitCode: 2, "transcript", script, "--html");
        Assert.Equal("> create 1 shard", File.ReadAllText(script));
    }

    [Fact]
    public async Task Page_steps_forward_and_back()
    {
        const string Markup = "</script><b>c</b>";
        LogCell a = new("t1", "a", CellKind.Insert, CellState.Durable), b = new("t2", "b", CellKind.Insert, CellState.Pending);
        NodeState[] server = [new("server", "epoch 1", "t1", IsDown: false)];
        ReplayStep[] steps =
        [
            new("server", "acks a", [a], server, []),
            new("server", "writes b", [a, b], server, [new InFlight("server", "disk", "sync")]),
            new("server", "loses b", [a, b with { State = CellState.Lost }], server, []) { IsFault = true },
            new("client", Markup, [a], [], []),
        ];
        const string Driver = """
            <script>
            const seen = [];
            const all = selector => document.querySelectorAll(selector);
            const look = () => seen.push([location.hash, all('.now')[0].textContent,
              ...['.slot .pending', '.slot .lost', '.arrow', '.lane.at', '.verdict'].map(selector => all(selector).length)].join(' '));
            const press = key => look(dispatchEvent(new KeyboardEvent('keydown', { key })));
            const click = selector => look(all(selector)[0].click());
            look(); click('#forward'); press('ArrowLeft'); press('End'); press('ArrowRight'); click('#jump'); click('#steps button');
            document.title = seen.join('|');
            </script>
            """;
        var replay = new Replay("test", ["client", "server"], steps, new ReplayVerdict(2, "W1", "rule", "why"));
        File.WriteAllText(Page, replay.ToHtml() + Driver);

        var page = await Chromium.LoadAsync($"{new Uri(Page).AbsoluteUri}#2", Path.Combine(_folder.Path, "profile"));

        string[] shown =
        [
            "#1 server acks a 0 0 0 1 0", "#2 server writes b 1 0 1 1 0", "#3 server loses bfault 0 1 0 1 1",
            $"#4 client {Markup} 0 0 0 0 1",
        ];
        Assert.Equal(
            [shown[1], shown[2], shown[1], shown[3], shown[3], shown[2], shown[0]],
            WebUtility.HtmlDecode(Regex.Match(page, "<title>(.*?)</title>").Groups[1].Value).Split('|'));
    }

    [Fact]
    public async Task Page_draws_panels_and_walks_through_a_search_and_text_stays_text()
    {
        const string Text = "</script><img>{{renderer.js}}";
        GraphPoint[] points = [new(Text, 0, 0, [[1, 99], []]), new("b", 5, 5, [[0]], IsDeleted: true), new("c", 9, 9, [])];
        var graph = new GraphDrawing(points) { Entry = 0, Search = new(8, 8, [new(0, Layer: 1), new(1, From: 0), new(2)], [2]) };
        Strip strip = new(Text, [new(Text, BlockState.Torn) { Detail = Text }]) { Status = Text };
        NodeState[] nodes = [new(Text, Text, null, IsDown: false) { IsPaused = true }, new("dead", "", null, IsDown: true)];
        var step = new ReplayStep(Text, Text, [], nodes, [new(Text, "dead", Text, Delivery.Lost)])
        {
            Panels = [new(Text, [strip]) { Status = Text, Graph = graph }],
        };
        const string Driver = """
            <script>
            const count = (...selectors) => selectors.map(selector => document.querySelectorAll(selector).length).join(' ');
            function walk(value) {
              Object.assign(document.querySelector('.walk input'), { value }).dispatchEvent(new Event('input'));
              return count('figure .visited', 'figure .result');
            }
            document.title = [count('img'), count('.strip .torn', '.nodes .paused', '.nodes .down', '.arrow.lost'),
              count('figure', 'figure .tombstone', 'figure .tail'), walk(1), walk(3)].join('|');
            </script>
            """;
        File.WriteAllText(Page, new Replay(Text, [], [step], new(0, Text, Text, Text)).ToHtml() + Driver);

        var page = await Chromium.LoadAsync(new Uri(Page).AbsoluteUri, Path.Combine(_folder.Path, "profile"));

        Assert.Equal("0|1 1 1 1|2 1 1|1 0|3 1", Regex.Match(page, "<title>(.*?)</title>").Groups[1].Value);
    }

    private static string? At(ReplayStep step, string node) => step.States.Single(s => s.Node == node).At;

    private Replay Save(string script)
    {
        WorldProcess.Run(output, "transcript", Path.Combine(AppContext.BaseDirectory, script), "--check", "--html", Page);
        return Load();
    }

    private Replay Load() => JsonSerializer.Deserialize<Replay>(
        Regex.Match(File.ReadAllText(Page), "type=\"application/json\">(.*?)</script>").Groups[1].Value, s_json)!;
}
