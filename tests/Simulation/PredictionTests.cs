using MiniMilvus.Simulation.Golden;

namespace MiniMilvus.Simulation;

/// <summary>Tests of "transcript FILE --check".</summary>
[Collection(nameof(Simulation))]
public sealed class PredictionTests(ITestOutputHelper output) : IDisposable
{
    private readonly TemporaryFolder _folder = new(isUnderTest: false);

    public void Dispose() => _folder.Delete();

    [Theory]
    [InlineData("sees a b (after t4)", "sees a b", true)]
    [InlineData("sees a b (after t4)", "sees  a b (after t4)", true)]
    [InlineData("sees a b (after t4)", "sees a", false)]
    [InlineData("sees a b (after t4)", "sees a b (after t5)", false)]
    [InlineData("acked at t4", "acked", true)]
    [InlineData("not acked: Fenced", "acked", false)]
    [InlineData("not acked: Fenced", "not acked", true)]
    [InlineData("owner 2 acks the retry of insert b at t5", "owner 2 acks the retry of insert b", true)]
    [InlineData("log 0/3    t4   insert a into s1", "log insert a into s1", true)]
    [InlineData("log 0/3    t4   insert a into s1", "log 0/4 t4 insert a into s1", false)]
    [InlineData("retriable error: shard p0: expected tSafe", "retriable error", true)]
    public void Prediction_may_omit_details_but_not_rows(string line, string prediction, bool isCorrect) =>
        Assert.Equal(isCorrect, GoldenPredictions.Check("x", ["> step", $"\t{prediction}"], ["> step", $"  {line}"]).Errors.Count == 0);

    [Fact]
    public void Prediction_matches_one_line_of_its_own_step_in_order()
    {
        string[] transcript = ["> first", "  x", "  y", "> second", "  z"];
        Assert.Empty(GoldenPredictions.Check("f", ["> first", "  y", "> second"], transcript).Errors);
        Assert.Single(GoldenPredictions.Check("f", ["> first", "  z", "> second"], transcript).Errors);
        Assert.Single(GoldenPredictions.Check("f", ["> first", "  y", "  x", "> second"], transcript).Errors);
        Assert.Single(GoldenPredictions.Check("f", ["> first", "  x", "  x", "> second"], transcript).Errors);
        Assert.Single(GoldenPredictions.Check("f", ["  x", "> first", "> second"], transcript).Errors);
        Assert.Single(GoldenPredictions.Check("f", ["> first", "> second", "> did not run", "  z"], transcript).Errors);
    }

    [Fact]
    public void Check_accepts_partial_predictions_except_in_a_golden_file()
    {
        Assert.Contains("1 prediction is correct", Check("mine.script", "  sees a", exitCode: 0), StringComparison.Ordinal);
        Assert.Contains(
            "mine.script, line 4: the prediction 'sees b' is wrong\n> search @now\n--- expected\n  sees b\n--- found\n  sees a (after t4)",
            Check("mine.script", "  sees b", exitCode: 1).ReplaceLineEndings("\n"), StringComparison.Ordinal);
        Assert.Contains("expected predictions, found none", Check("mine.script", "", exitCode: 1), StringComparison.Ordinal);
        Assert.Contains("line 2: expected", Check("mine.golden", "  sees a (after t4)", exitCode: 1), StringComparison.Ordinal);
    }

    private string Check(string name, string prediction, int exitCode)
    {
        var file = Path.Combine(_folder.Path, name);
        File.WriteAllLines(file, ["> create 1 shard", "> insert a", "> search @now", prediction]);
        return WorldProcess.Run(output, exitCode, "transcript", file, "--check");
    }
}
