using MiniMilvus.Simulation.Golden;

namespace MiniMilvus.Simulation;

/// <summary>
/// Scripts that tell a protocol as a story, carried out on the production code in worlds that differ in the order of everything that
/// is ready at the same time: each has to give the transcript in the file. With MINIMILVUS_WRITE_GOLDEN=FOLDER the files are written again.
/// </summary>
[Collection(nameof(Simulation))]
public sealed class GoldenTests(ITestOutputHelper output)
{
    private static readonly int Worlds = WorldProcess.IsLong ? 20 : 5;
    private static readonly int WorldsOfExercise = WorldProcess.IsLong ? 5 : 2;
    private static readonly string ExerciseFolder = Path.Combine(AppContext.BaseDirectory, "Exercises");

    public static TheoryData<string> Exercises =>
        [.. Directory.GetFiles(ExerciseFolder, "*.script").Select(f => Path.GetFileNameWithoutExtension(f)).Order(StringComparer.Ordinal)];

    [Theory]
    [InlineData("tick")]
    [InlineData("cut")]
    [InlineData("delete")]
    [InlineData("transaction")]
    [InlineData("handoff")]
    [InlineData("compaction")]
    [InlineData("takeover")]
    [InlineData("stores")]
    public void Golden_script_reproduces_its_transcript(string topic)
    {
        var file = Path.Combine(AppContext.BaseDirectory, "Golden", $"{topic}.golden");
        if (Environment.GetEnvironmentVariable("MINIMILVUS_WRITE_GOLDEN") is { Length: > 0 } folder)
        {
            var transcript = WorldProcess.Run(output, "transcript", file);
            file = Path.Combine(folder, $"{topic}.golden");
            File.WriteAllText(file, transcript);
        }

        WorldProcess.Run(output, "golden", file, $"{Worlds}");
    }

    [Theory]
    [MemberData(nameof(Exercises))]
    [Trait("Speed", "Slow")]
    public void Solution_of_an_exercise_is_what_happens(string exercise)
    {
        var solution = Path.Combine(ExerciseFolder, $"{exercise}.golden");
        Assert.Equal(Steps(Path.Combine(ExerciseFolder, $"{exercise}.script")), Steps(solution));
        WorldProcess.Run(output, "golden", solution, $"{WorldsOfExercise}");

        static IEnumerable<string> Steps(string file) => File.ReadLines(file).Where(l => GoldenScript.StepOf(l) is not null);
    }

    [Fact]
    public void Unknown_step_is_refused_with_its_line()
    {
        Assert.Null(GoldenSteps.FindUnknown(["# A story", "> create 1 shard", "  log 0/0", "> search @now"]));
        Assert.StartsWith("line 2: expected one of ", GoldenSteps.FindUnknown(["> create 1 shard", "> jump"]), StringComparison.Ordinal);
    }

    [Fact]
    public void Transcript_difference_names_the_line_and_shows_both_versions()
    {
        string[] expected = ["# S6", "> delete a", "  acked at t2", "> search @now", "  sees b"];
        Assert.Null(GoldenScript.Difference("x", expected, [.. expected]));
        var difference = GoldenScript.Difference("x", expected, [.. expected[..4], "  sees a b"]);
        Assert.Equal(
            "x, line 5: expected '  sees b', found '  sees a b'\n"
                + "--- expected\n> search @now\n  sees b\n--- found\n> search @now\n  sees a b",
            difference);
        Assert.Contains("expected '(the end)'", GoldenScript.Difference("x", expected, [.. expected, "  more"]), StringComparison.Ordinal);
        Assert.Contains("found '(the end)'", GoldenScript.Difference("x", expected, expected[..4]), StringComparison.Ordinal);
    }
}
