using MiniMilvus.Experiments;

namespace MiniMilvus.Benchmarks.VectorServers;

/// <summary>Plots throughput against recall: a column for each k, and a row for each measure of throughput.</summary>
internal static class RecallPlot
{
    public static string Render(Dataset data, IReadOnlyList<Target> servers, IReadOnlyList<RecallCurve> curves)
    {
        List<Panel> panels =
        [
            .. Row($"{EffortSweep.Clients} clients", "searches per second", point => point.PerSecond),
            .. Row("one client", "searches per server CPU second", point => point.PerCpuSecond),
        ];
        var figure = new Figure("vectors", $"Search through the server: {data.Name}", "", "Throughput against recall.", panels);
        return FigureSvg.Render(figure,
        [
            $"{data.Table.Index} or k, which doubles at each point. "
                + $"Clients and server share {Environment.ProcessorCount} cores.",
            .. servers.Select(server => $"{server.Name}: {server.Configuration}."),
        ]);

        IEnumerable<Panel> Row(string clients, string unit, Func<CurvePoint, double> rate) => curves.GroupBy(c => c.K).Select(group =>
            new Panel($"k = {group.Key}, {clients}", new Axis($"recall@{group.Key}") { Min = RecallMin(group), Max = 1 }, new Axis(unit),
                [.. group.Select(curve => new Line(curve.Server, [.. curve.Points.Select(p => new Point(p.Recall, rate(p)))]))]));
    }

    private static double RecallMin(IEnumerable<RecallCurve> curves) => Math.Min(0.95, curves.Min(c => c.Points[0].Recall)) - 0.005;
}
