using System.Globalization;
using System.Xml.Linq;
using MiniMilvus.Course.Recall;

namespace MiniMilvus.Course.Tests;

public sealed class RecallTests : IDisposable
{
    private const string Search = "[.. Walk(query, Descend(query, 0), 0, Math.Max(limit, Width), accept).Take(limit)]";
    private readonly TemporaryFolder _out = new();

    private string Page => Path.Combine(_out.Path, "recall.html");

    public void Dispose() => _out.Delete();

    [Fact]
    public void Width_buys_recall_in_32_dimensions_but_is_not_needed_in_two()
    {
        var (high, plane) = (RecallCommand.Reference[0].Points, RecallCommand.Reference[1].Points);
        Assert.All(high.Zip(high.Skip(1)), p => Assert.True(p.First.Recall < p.Second.Recall && p.First.Distances < p.Second.Distances));
        Assert.InRange(high[0].Recall, 0.3, 0.7);
        Assert.InRange(high[^1].Recall, 0.95, 1);
        Assert.InRange(plane[0].Recall, 0.99, 1);
    }

    /// <summary>Set MINIMILVUS_WRITE_DOCS=1 to update the picture. The table and the text around it are updated by hand.</summary>
    [Fact]
    public void Chapter_shows_the_current_table_and_plot()
    {
        var (code, output) = Run([], "--solution");
        var (image, plot) = (Path.Combine(Learner.CourseFolder, "Chapters/images/9-recall.svg"), RecallPlot.ToSvg(RecallCommand.Reference));
        if (Environment.GetEnvironmentVariable("MINIMILVUS_WRITE_DOCS") == "1")
        {
            File.WriteAllText(image, plot);
        }

        Assert.Equal(0, code);
        Assert.Equal(plot, File.ReadAllText(image));
        Assert.Contains(plot, File.ReadAllText(Page));
        Assert.Contains(output[..output.IndexOf("Plot: ", StringComparison.Ordinal)],
            File.ReadAllText(Path.Combine(Learner.CourseFolder, "Chapters/9-hnsw.md")));
    }

    [Fact]
    public void Starter_is_an_exact_scan_beside_the_reference()
    {
        var (code, output) = Run(Parts.Starter);
        Assert.Equal(0, code);
        Assert.Matches(@"your index +reference\n +32 +limit 10 +100\.0% +4000 +\d\d\.\d% +\d{3}\n", output);
        Assert.Contains("at least as much as a scan", output);
        Assert.Contains("your index, 32 dimensions", File.ReadAllText(Page));
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(3, 0.07)]
    [InlineData(900_000, 1)]
    public void Any_result_fits_into_the_plot(int distances, double recall)
    {
        var svg = XElement.Parse(RecallPlot.ToSvg([new(false, 32, 0, [new(10, distances, recall)]), .. RecallCommand.Reference]));
        Assert.All(svg.Descendants().Attributes().Where(a => a.Name.LocalName is "cx" or "cy"), a =>
            Assert.InRange(int.Parse(a.Value, CultureInfo.InvariantCulture), 0, (int)svg.Attribute(a.Name == "cx" ? "width" : "height")!));
    }

    [Theory]
    [InlineData("var level = 0;", "var level = 1 / (graph.Count - 7) * 0;", "DivideByZeroException")]
    [InlineData("var level = 0;", "var level = Random.Shared.Next(1);", "randomness")]
    [InlineData(Search, "[new(0, 0)]", "not its distance from the query")]
    public void Broken_index_gets_an_explanation_and_no_plot(string old, string edited, string message)
    {
        var (code, output) = Run(Learner.Compile(Learner.Edit(9, old, edited)));
        Assert.Equal(1, code);
        Assert.StartsWith("Cannot measure your index in 32 dimensions.", output);
        Assert.Contains(message, output);
        Assert.False(File.Exists(Page));
    }

    [Fact]
    public void Endless_loop_is_reported_with_its_step()
    {
        var key = Guid.NewGuid().ToString();
        var loop = $"while (graph.Count == 7 && AppContext.GetData(\"{key}\") is null) {{ }} ArgumentOutOfRangeException.ThrowIfEqual("
            + "graph.Count, 7); var level = 0;";
        var curve = RecallWorld.Measure(Learner.Compile(Learner.Edit(9, "var level = 0;", loop)), 32, TimeSpan.FromSeconds(0.5));
        AppContext.SetData(key, "stop");
        Assert.Contains("\"inserts row 7\", your code kept computing", curve.Failure?.Explanation);
    }

    [Fact]
    public void Operand_and_unwritable_folder_are_usage_errors()
    {
        Assert.Equal("expected no argument, found 1", Assert.Throws<UsageException>(() => Run([], "9")).Message);
        Directory.CreateDirectory(Page);
        Assert.StartsWith("--out: cannot save", Assert.Throws<UsageException>(() => Run([], "--solution")).Message);
    }

    private (int Code, string Output) Run(IReadOnlyList<Type> learner, params string[] arguments)
    {
        using var output = new StringWriter { NewLine = "\n" };
        var parsed = Arguments.OnlyOptions([.. arguments, "--out", _out.Path], RecallCommand.Options);
        return (RecallCommand.Run(parsed, learner, output), output.ToString());
    }
}
