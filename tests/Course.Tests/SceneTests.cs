using MiniMilvus.Course.Playground;
using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Tests;

/// <summary>The playground without a browser.</summary>
public sealed class SceneTests
{
    private static readonly bool s_isLong = Environment.GetEnvironmentVariable("MINIMILVUS_LONG") == "1";

    public static TheoryData<int> Numbers => [.. Enumerable.Range(1, Parts.Chapters)];

    [Theory]
    [InlineData(1, "W1")]
    [InlineData(2, "")]
    [InlineData(3, "T4")]
    [InlineData(4, "Q1")]
    [InlineData(5, "")]
    [InlineData(6, "W3")]
    [InlineData(7, "W1")]
    [InlineData(8, "W6")]
    [InlineData(9, "distances")]
    [InlineData(10, "Q1")]
    [InlineData(11, "rebuild")]
    [InlineData(12, "cut")]
    [InlineData(13, "")]
    [InlineData(14, "S3")]
    public void Each_hint_has_an_effect_and_the_guide_breaks_its_rule(int number, string rule)
    {
        var (player, script, broken) = (new Player(), Script.Parse($"scene={number}"), "");
        Assert.True(File.Exists(Path.Combine(Learner.CourseFolder, Path.ChangeExtension(player.Open(script).Page, "md"))));
        foreach (var (index, hint) in script.Scene.Guide[..^1].Index())
        {
            var view = player.Open(script = script.After(hint.Action!));
            Assert.Equal(index + 1, view.Hint);
            Assert.True(view.Replay.Steps.Count > 0, hint.Text);
            broken += view.Replay.Verdict?.Rule;
        }

        Assert.Equal(rule, broken);
    }

    [Theory]
    [InlineData("scene=1&off=sync&run=insert,kill", null)]
    [InlineData("scene=1&off=sync&run=insert,kill,cut", "W1")]
    [InlineData("scene=1&off=sync&run=insert%2Ctear", "W1")]
    [InlineData("scene=10&off=tail&run=insert:0:100,search:0:100", null)]
    [InlineData("scene=10&off=tail&run=pause,insert:0:100,search:0:100", "Q1")]
    [InlineData("scene=12&off=leases&run=lag,insert,insert,flush", "lease")]
    public void A_link_gives_its_verdict(string link, string? rule)
    {
        var view = new Player().Open(link);
        Assert.Equal((null, rule), (view.Error, view.Replay.Verdict?.Rule));
    }

    [Theory]
    [InlineData("search:1:1,search:2:2", 1)]
    [InlineData("search:1:1,search:2:2,many,search:3:3,search:4:4", 3)]
    [InlineData("search:1:1,insert:2:2", null)]
    [InlineData("many", null)]
    public void Further_clicks_that_search_keep_the_place_in_the_guide(string run, int? hint) =>
        Assert.Equal(hint, new Player().Open($"scene=9&run={run}").Hint);

    [Fact]
    public void Each_drawn_hop_starts_at_a_row_that_the_search_has_reached_on_that_layer()
    {
        var searches = Enumerable.Range(0, 16).Select(i => $"search:{i * 37 % 101}:{i * 59 % 101}");
        var steps = new Player().Open($"scene=9&run=many,{string.Join(',', searches)}").Replay.Steps;
        Assert.All(steps.TakeLast(16).Select(step => step.Panels![0].Graph!), graph =>
        {
            var (search, points) = (graph.Search!, graph.Points);
            List<int> reached = [graph.Entry!.Value];
            foreach (var layer in search.Visits.Skip(1).GroupBy(visit => visit.Layer))
            {
                reached = [reached.MinBy(row => double.Hypot(points[row].X - search.X, points[row].Y - search.Y))];
                foreach (var visit in layer)
                {
                    Assert.Contains(visit.From!.Value, reached);
                    Assert.DoesNotContain(visit.Point, reached);
                    reached.Add(visit.Point);
                }
            }
        });
    }

    [Theory]
    [MemberData(nameof(Numbers))]
    public void No_sequence_of_controls_blames_the_solution(int number)
    {
        for (var seed = 0; seed < (s_isLong ? 150 : 8); seed++)
        {
            var script = RandomScript(number, seed).After("check");
            var verdict = new Player().Open(script).Replay.Verdict;
            Assert.True(verdict is null, $"#scene={number}&run={string.Join(',', script.Moves.Select(move => move.Text))} {verdict}");
        }
    }

    [Theory]
    [MemberData(nameof(Numbers))]
    public void A_link_reproduces_a_run_that_was_played_and_undone_move_by_move(int number)
    {
        var (player, script, steps) = (new Player(), RandomScript(number, seed: 1), new List<ReplayStep>());
        foreach (var count in Enumerable.Range(0, script.Moves.Length).Concat([3, script.Moves.Length]))
        {
            var view = player.Open(script with { Moves = script.Moves[..count] });
            steps = [.. steps[..view.Kept], .. view.Replay.Steps];
        }

        Assert.Equal(Replay.ToJson(new Player().Open(script).Replay.Steps), Replay.ToJson(steps));
    }

    [Theory]
    [InlineData("scene=15", "numbered")]
    [InlineData("scene=13&run=rate", "action")]
    [InlineData("scene=13&run=rate:1000000", "action")]
    [InlineData("scene=1&scene=2", "field")]
    [InlineData("%E0%A4%", "field")]
    [InlineData("off=fencing", "switch")]
    [InlineData("run=insert,<b>", "action")]
    [InlineData("run=~", "action")]
    [InlineData("run=insert:1:1", "action")]
    [InlineData("scene=9&run=insert:NaN:1", "coordinate")]
    [InlineData("scene=9&run=insert:1:101", "coordinate")]
    public void A_damaged_link_gives_a_message(string link, string message) =>
        Assert.Contains(message, new Player().Open(link).Error, StringComparison.Ordinal);

    [Theory]
    [InlineData("scene=9&run=", "insert:50:50,insert:50:50,", "measure,many,measure,check")]
    [InlineData("scene=10&run=", "insert:50:50,insert:50:50,", "many,check")]
    [InlineData("scene=11&run=", "insert:50:50,insert:50:50,", "search:50:50,check")]
    public void A_long_repetition_does_not_blame_the_solution(string start, string repeated, string end)
    {
        var view = new Player().Open(start + string.Concat(Enumerable.Repeat(repeated, 48)) + end);
        Assert.Equal((null, null), (view.Error, view.Replay.Verdict));
    }

    [Theory(Explicit = true)]
    [InlineData("scene=12&run=stall,", "search,sleep,")]
    public void Exhausting_the_scheduler_does_not_blame_the_solution(string start, string repeated) =>
        A_long_repetition_does_not_blame_the_solution(start, repeated, "check");

    [Fact]
    public void The_sliders_trade_money_for_time_at_every_position()
    {
        var moves = Scenes.Rate.Values!.Select(rate => $"rate:{rate}").Concat(Scenes.Interval.Values!.Select(ms => $"interval:{ms}"));
        var view = new Player().Open($"scene=13&run=interval:25,{string.Join(',', moves)},rate:100");
        Assert.Equal((null, null), (view.Error, view.Replay.Verdict));
        Assert.Equal(["$13", "595 ms", "$13", "6 ms"], view.Replay.Steps[^1].Panels!.SelectMany(p => p.Meters!).Select(m => m.Text));
    }

    [Fact]
    public void The_current_state_includes_the_reply_that_follows_the_last_step() =>
        Assert.Contains("row a", Replay.ToJson(new Player().Open("scene=3&run=insert").Now), StringComparison.Ordinal);

    [Fact]
    public void A_run_stops_growing_while_its_link_can_still_be_opened()
    {
        var longest = $"scene=9&run={string.Join(',', Enumerable.Repeat("~search:100:100", Script.MovesMax))}";
        Assert.DoesNotContain(new Player().Open(longest).Controls, control => control.IsAllowed);
        Assert.Contains("more than", new Player().Open($"{longest},go").Error, StringComparison.Ordinal);
    }

    /// <summary>Each run prefers some controls, so that rare combinations repeat. Points are few, so that they coincide.</summary>
    private static Script RandomScript(int number, int seed)
    {
        var (random, script) = (new Random(seed), Script.Parse($"scene={number}"));
        var length = random.Next(5, s_isLong ? Script.MovesMax : 30);
        var controls = random.GetItems(Array.FindAll(script.Scene.Controls, c => c != Control.FinalCheck), random.Next(2, 25));
        var moves = random.GetItems(controls, length).SelectMany(c => Enumerable.Repeat(c, random.Next(8) == 0 ? random.Next(50) : 1));
        return moves.Take(length).Aggregate(script, (before, control) => before.After(
            (random.Next(3) < seed % 4 ? "~" : "") + control.Id + (control.Values is { } values ? $":{values[random.Next(4)]}" : "")
            + (control.TakesPoint && seed % 3 > 0 ? $":{random.Next(seed % 5)}:{100 * random.Next(seed % 3)}" : "")));
    }
}
