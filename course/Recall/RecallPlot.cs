namespace MiniMilvus.Course.Recall;

/// <summary>Recall against distance computations. All coordinates are integers, so no culture affects their format.</summary>
internal static class RecallPlot
{
    private const int Width = 480, Height = 400, Left = 50, Right = 462, Top = 84, Bottom = 348;
    private const string Ink = "#1f2933", Gray = "#6b7280", Blue = "#1f6feb", Orange = "#c2410c";

    public static string ToHtml(List<Curve> curves) => $$"""
        <!doctype html>
        <html lang="en">
        <meta charset="utf-8">
        <meta name="viewport" content="width=device-width, initial-scale=1">
        <title>Recall and its cost</title>
        <style>
        body { max-width: 1100px; margin: 0 auto; padding: 12px; font: 16px/1.5 Arial, sans-serif; color: {{Ink}}; background: #fff; }
        main { display: flex; flex-wrap: wrap; gap: 0 32px; align-items: start; }
        svg { flex: 3 1 420px; min-width: 0; height: auto; }
        section { flex: 2 1 380px; min-width: 0; }
        pre { font-size: min(13px, 2.9vw); white-space: pre-wrap; }
        </style>
        <h1>Recall and its cost</h1>
        <main>
        {{ToSvg(curves)}}
        <section>
        <p>Up and to the left is better. Each point is the average of {{RecallWorld.Queries}} searches with one limit. A larger limit
        widens the beam, and only the first {{RecallWorld.Nearest}} results count. The vectors are synthetic and uniformly distributed.</p>
        <pre>{{RecallCommand.Table(curves)}}</pre>
        </section>
        </main>
        </html>

        """;

    public static string ToSvg(List<Curve> curves)
    {
        var points = curves.SelectMany(curve => curve.Points).ToList();
        var least = Math.Clamp(points.Min(point => point.Distances), 1, 60) / 1.25;
        var most = Math.Max(RecallWorld.RowCount, points.Max(point => point.Distances)) * 1.3;
        var lowest = Math.Min(50, (int)(points.Min(point => point.Recall) * 10) * 10);
        var ticks = Enumerable.Range(0, 18).Select(i => (i % 2 == 0 ? 1 : 3) * (int)Math.Pow(10, i / 2));
        var scan = X(RecallWorld.RowCount);
        var labeled = curves[0].IsReference ? curves[0].Points : []; // A second curve would run through the labels.
        string[] lines =
        [
            $"""
            <svg xmlns="http://www.w3.org/2000/svg" width="{Width}" height="{Height}" viewBox="0 0 {Width} {Height}" role="img"
             font-family="Arial, sans-serif" font-size="14" fill="{Ink}">
            """,
            "<title>Recall against distance computations per search</title>",
            $"""<rect width="{Width}" height="{Height}" rx="8" fill="#fff"/>""",
            Text(8, Top - 16, $"recall of the {RecallWorld.Nearest} nearest", anchor: "start"),
            Text((Left + Right) / 2, Height - 10, "distance computations per search (log scale)"),
            .. Enumerable.Range(lowest / 10, 11 - (lowest / 10)).Select(tenth =>
                Grid($"M{Left} {Y(tenth / 10.0)}H{Right}") + Text(Left - 6, Y(tenth / 10.0) + 5, $"{10 * tenth}%", Gray, "end")),
            .. ticks.Where(tick => tick >= least && tick <= most).Select(tick =>
                Grid($"M{X(tick)} {Top}V{Bottom}") + Text(X(tick), Bottom + 20, $"{tick}", Gray)),
            $"""<path d="M{scan} {Top}V{Bottom}" stroke="{Ink}" stroke-dasharray="2 4"/>""",
            $"""<rect x="{scan - 6}" y="{Top - 6}" width="12" height="12"/>{Text(scan, Top - 16, "scan")}""",
            .. curves.OrderBy(curve => !curve.IsReference).Select(Draw),
            .. labeled.Select((point, i) =>
                Text(X(point.Distances) + 8, Y(point.Recall) + 18, i == 0 ? $"limit {point.Limit}" : $"{point.Limit}", Blue, "start")),
            "</svg>\n",
        ];
        return string.Join('\n', lines);

        int X(int distances) => Left + (int)Math.Round((Right - Left) * Math.Log(Math.Max(1, distances) / least) / Math.Log(most / least));

        int Y(double recall) => Bottom - (int)Math.Round((Bottom - Top) * ((100 * recall) - lowest) / (100 - lowest));

        // The learner's rings are larger than the reference's dots, so both stay visible where the curves coincide.
        string Draw(Curve curve)
        {
            var (color, dashes) = (curve.IsReference ? Blue : Orange, curve.Dimensions == 2 ? "5 4" : "none");
            var (x, y) = (curve.Dimensions == 2 ? 250 : 8, curve.IsReference ? 18 : 40);
            var places = curve.Points.Select(point => (X: X(point.Distances), Y: Y(point.Recall))).ToList();
            var path = $"M{x} {y}h36M{string.Join(' ', places.Select(place => $"{place.X} {place.Y}"))}";
            var marks = places.Append((X: x + 18, Y: y)).Select(place => $"""<circle cx="{place.X}" cy="{place.Y}" """
                + (curve.IsReference ? $"""r="3" fill="{color}"/>""" : """r="6"/>"""));
            return $"""<g stroke="{color}" stroke-width="2" fill="none"><path d="{path}" stroke-dasharray="{dashes}"/>"""
                + $"\n{string.Join('\n', marks)}</g>{Text(x + 42, y + 5, $"{curve.Name}, {curve.Dimensions} dimensions", anchor: "start")}";
        }
    }

    private static string Grid(string path) => $"""<path d="{path}" stroke="#e5e7eb"/>""";

    private static string Text(int x, int y, string text, string color = Ink, string anchor = "middle") =>
        $"""<text x="{x}" y="{y}" fill="{color}" text-anchor="{anchor}">{text}</text>""";
}
