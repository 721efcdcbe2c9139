using System.Globalization;
using System.Text.RegularExpressions;
using MiniMilvus.Experiments;

namespace MiniMilvus.Benchmarks.Headline;

/// <summary>Plots the throughput of each vector server against its recall, from all repeats of <c>vectors</c>.</summary>
internal static partial class RecallPlot
{
    private const string Image = "images/vector-servers.svg";
    public const string ImageFile = $"docs/{Image}";

    /// <summary>Shows the plot, and names the curves that noise has distorted.</summary>
    public static string Paragraph(IReadOnlyList<StoredRun> runs)
    {
        var curves = CurvesOf(runs);
        if (curves.Count == 0)
        {
            return "The stored run has no curves of throughput against recall.";
        }

        var image = $"![Throughput against recall for each server]({Image})";
        string[] rising = [.. curves.Where(curve => curve.Zip(curve.Skip(1)).Any(Rises)).Select(curve => curve.Key)];
        return rising.Length == 0
            ? image
            : $"{image}\nA larger `ef` means more work, so a curve that rises shows noise: {string.Join(", ", rising)}.";

        static bool Rises((Setting Before, Setting After) step) =>
            step.After.EightClients.Median > step.Before.EightClients.Median || step.After.OneClient.Median > step.Before.OneClient.Median;
    }

    /// <returns>Null if the runs have no curves.</returns>
    public static string? Render(IReadOnlyList<StoredRun> runs)
    {
        var curves = CurvesOf(runs);
        if (curves.Count == 0)
        {
            return null;
        }

        var recall = new Axis("recall@10") { Min = Math.Min(0.95, curves.Min(curve => curve.First().Recall)) - 0.005, Max = 1 };
        Panel[] panels =
        [
            PanelOf("Eight clients", "searches per second", setting => setting.EightClients),
            PanelOf("One client", "searches per server CPU second", setting => setting.OneClient),
        ];
        return FigureSvg.Render(
            new Figure("vectors", "Search through the server", "", "Throughput against recall.", panels),
            ["ef starts at 10 and doubles at each point. Points are medians."]);

        Panel PanelOf(string title, string unit, Func<Setting, Spread> rate) => new(title, recall, new Axis(unit),
            [.. curves.Select(curve => new Line(curve.Key, [.. curve.Select(setting => PointOf(setting.Recall, rate(setting)))]))]);

        static Point PointOf(double x, Spread y) => new(x, new Estimate(y.Median, y.Min, y.Max) { IsRange = true });
    }

    /// <summary>The settings of each server, in order of increasing ef.</summary>
    private static List<IGrouping<string, Setting>> CurvesOf(IReadOnlyList<StoredRun> runs)
    {
        var values = runs.Where(run => run.Benchmark == "vectors").SelectMany(run => run.Figures).ToLookup(f => f.Name, f => f.Value);
        var settings = values.Select(figure => RecallName().Match(figure.Key)).Where(match => match.Success).Select(match =>
        {
            var server = match.Groups["server"].Value;
            var ef = int.Parse(match.Groups["ef"].Value, CultureInfo.InvariantCulture);
            return new Setting(server, ef, Of("recall").Median, Of("8 clients"), Of("one client"));

            Spread Of(string what) => Spread.Of(values[$"{server}, ef {ef}: {what}"]);
        });
        return [.. settings.OrderBy(setting => setting.Ef).GroupBy(setting => setting.Server)];
    }

    [GeneratedRegex(@"^(?<server>.+), ef (?<ef>\d+): recall$")]
    private static partial Regex RecallName();

    private sealed record Setting(string Server, int Ef, double Recall, Spread EightClients, Spread OneClient);
}
