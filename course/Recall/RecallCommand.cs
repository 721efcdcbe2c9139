using System.Globalization;
using MiniMilvus.Course.Checking;

namespace MiniMilvus.Course.Recall;

/// <summary><c>recall</c>: measures the index of chapter 9 beside the reference, prints a table and saves a plot.</summary>
internal static class RecallCommand
{
    /// <summary>The graph is four times as large as those of <c>check 9</c>.</summary>
    private static readonly TimeSpan s_timeMax = TimeSpan.FromSeconds(10);
    private static readonly int[] s_dimensions = [VectorSpace.HighDimensions, 2];

    public static string[] Options => ["--solution", "--out"];

    public static List<Curve> Reference => field ??= [.. Measure(null)];

    public static int Run(Arguments arguments, IReadOnlyList<Type> learner, TextWriter output)
    {
        var curves = new List<Curve>();
        foreach (var curve in arguments["--solution"] is null ? Measure(learner).Concat(Reference) : Reference)
        {
            if (curve.Failure is { } failure)
            {
                output.WriteLine($"Cannot measure {curve.Name} in {curve.Dimensions} dimensions. {failure.Explanation}");
                output.WriteLine("Try check 9 --start 9 first: it shows a failure step by step.");
                return 1;
            }

            curves.Add(curve);
        }

        output.WriteLine(Table(curves));
        if (curves[0].Points.All(point => point.Distances >= RecallWorld.RowCount))
        {
            output.WriteLine("Your searches cost at least as much as a scan. Chapter 9 shows how to avoid that.");
        }

        var folder = arguments["--out"] ?? Path.Combine(AppContext.BaseDirectory, "..", "..", "..", "out");
        output.WriteLine($"Plot: {Save(RecallPlot.ToHtml(curves), folder)}");
        return 0;
    }

    /// <summary>One column for each index. The plane gets one row, because its smallest limit already finds everything.</summary>
    public static string Table(List<Curve> curves)
    {
        const int High = VectorSpace.HighDimensions;
        var high = curves.FindAll(curve => curve.Dimensions == High);
        string[] lines =
        [
            $"Recall and distances, with {RecallWorld.RowCount} rows", "",
            Line("dimensions", "operation", high.Select(curve => curve.Name)),
            .. RecallWorld.Limits.Select((limit, i) =>
                Line($"{High}", $"limit {limit}", high.Select(curve => Cell(curve.Points[i])))),
            Line("2", $"limit {RecallWorld.Limits[0]}", curves.Except(high).Select(curve => Cell(curve.Points[0]))),
            Line("any", "scan", high.Select(_ => Cell(new(0, RecallWorld.RowCount, 1)))),
            Line($"{High}", "insert", high.Select(curve => $"{curve.InsertDistances}")),
        ];
        return string.Join('\n', lines);

        static string Line(string dimensions, string operation, IEnumerable<string> cells) =>
            $"{dimensions,10}  {operation,-9}{string.Concat(cells.Select(cell => $"{cell,15}"))}";

        static string Cell(CurvePoint point) =>
            string.Create(CultureInfo.InvariantCulture, $"{100 * point.Recall:0.0}% {point.Distances,5}");
    }

    private static IEnumerable<Curve> Measure(IReadOnlyList<Type>? learner) =>
        s_dimensions.Select(dimensions => RecallWorld.Measure(learner, dimensions, s_timeMax));

    private static string Save(string page, string folder)
    {
        try
        {
            var path = Path.Combine(Directory.CreateDirectory(folder).FullName, "recall.html");
            File.WriteAllText(path, page);
            return path;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new UsageException($"--out: cannot save the plot: {e.Message}");
        }
    }
}
