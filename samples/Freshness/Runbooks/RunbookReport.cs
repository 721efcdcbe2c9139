namespace MiniMilvus.Freshness.Runbooks;

/// <summary>Writes the files of a run, and prints its summary.</summary>
internal static class RunbookReport
{
    public static readonly string[][] Columns =
    [
        ["column or metric", "meaning"],
        ["experiment, backend, repeat", "the runbook, the target and the trial"],
        ["series", "the condition: after updates (a search step), during updates, at rest or fault"],
        ["x", "seconds since the trial began"],
        ["recall, search_ms", "one search; its latency counts from when it was due"],
        ["rejected, failed", "one search without a result, at the time when it was due"],
        ["schedule_s", "the start of open-loop searches; the value is their planned duration"],
        ["client_cores", "this program's own CPU usage during those searches"],
        ["step", "the end of a round; the value is the number of the step that searched"],
        ["cpu_s", "the server's CPU time during one step, or one group of concurrent steps"],
        ["rate_share", "the share of its arrival rate that a step achieved"],
        ["live_mb", "the size of the live vectors as float32"],
        ["empty_mb, memory_mb, peak_mb", "resident memory: before the warm-up, now, and the highest since the process started"],
        ["anonymous_mb", "resident memory without mapped files"],
        ["live_rows, written_rows", "the rows after a step, and those that it inserted or replaced"],
        ["disk_mb, disk_written_mb", "the size of the data folder, and the bytes written since the process started"],
        ["unindexed_rows, deleted_rows, graph_insertions, seals, compiled_methods", "from the /metrics page of MiniMilvus"],
        ["kill_s, freeze_s", "a fault, and the time until the server was ready again"],
    ];

    private static readonly (string Name, Func<TrialResult, double> Of)[] s_figures =
    [
        ("recall@10, mean", t => t.MeanRecall),
        ("recall@10, worst round", t => t.WorstRecall),
        ("server CPU, whole run (s)", t => t.Values("cpu_s").Sum()),
        ("server CPU before faults (s)", t => t.CpuSecondsBeforeFaults),
        ("duration (s)", t => t.Seconds),
        .. from condition in new[] { Player.AfterUpdates, Player.DuringUpdates, Player.AtRest }
           from percent in (int[])[50, 99]
           select ($"search p{percent} {condition} (ms)", (Func<TrialResult, double>)(t => t.Latency(condition, percent))),
        ("p99 during updates / at rest", t => t.Latency(Player.DuringUpdates, 99) / t.Latency(Player.AtRest, 99)),
        ("arrival rate achieved (%)", t => 100 * TrialResult.MedianOf(t.Values("rate_share"))),
        ("empty server (MB)", t => t.Values("empty_mb").Single()),
        ("peak memory (MB)", t => t.Values("peak_mb").Max()),
        ("peak anonymous memory (MB)", t => t.Values("anonymous_mb").Max()),
        ("peak disk (MB)", t => t.Values("disk_mb").Max()),
        ("live vectors (MB)", t => t.Values("live_mb").Max()),
        ("peak above empty / live vectors", t => t.MemoryGrowth / t.Values("live_mb").Max()),
        ("peak dead rows / live rows", t => t.DeadRowsPerLiveRow),
        ("bytes written / vector bytes", t => t.WriteAmplification),
        ("graph insertions / written rows", t => t.PerWrittenRow("graph_insertions")),
        ("ready after kill (s)", t => t.Values("kill_s").Max()),
    ];

    public static void Write(
        string folder, RunRecord record, List<Sample> samples, (Runbook Runbook, VectorSet Data) play, Dictionary<string, TargetInfo> infos)
    {
        var (data, figures) = (play.Data, play.Runbook.IsBurst ? BurstReport.Figures : s_figures);
        RunFiles.Write(folder, record, samples);
        var (body, summary) = (new List<string>(), new List<object[]>());
        foreach (var runbook in samples.GroupBy(sample => sample.Experiment))
        {
            var byTarget = runbook.ToLookup(sample => sample.Setup.Backend);
            var targets = record.Settings.Backends.Where(byTarget.Contains).Select(label =>
                new TargetResult(label, infos[label], [.. byTarget[label].GroupBy(s => s.Repeat).Select(g => new TrialResult(g))]))
                .ToList();
            List<List<string[]>> tables = [Table(runbook.Key, targets, figures)];
            var live = targets[0].Median(t => t.Values("live_mb").Max()) / (4e-6 * data.Dimension);
            var setup = $"Up to {live:N0} live {data.Dimension}-dimensional vectors ({data.Name}), "
                + $"ef {record.Settings.Options["--ef"][0]}, {record.Machine.Cores} cores.";
            if (play.Runbook.IsBurst)
            {
                tables.AddRange(targets.Select(BurstReport.WindowTable));
                setup += $" {record.Settings.Options["--search-rate"][0]:N0} searches and "
                    + $"{play.Runbook.Steps.Max(step => step.Rate):N0} upserts per second.";
                body.AddRange([Plot(BurstReport.Plot(targets), setup), .. tables.Select(table => Html.Table(table))]);
            }
            else
            {
                body.AddRange([Plot(RunbookFigures.Overview(runbook.Key, targets), setup), Html.Table(tables[0])]);
                body.AddRange(targets.Select((t, i) => Plot(RunbookFigures.Timeline($"{runbook.Key}-{i + 1}", runbook.Key, t), setup)));
            }

            summary.AddRange(targets.SelectMany(t => figures.Select(f => new object[] { runbook.Key, t.Label, f.Name, t.Median(f.Of) })));
            tables.ForEach(Print);
        }

        RunFiles.WriteCsv(Path.Combine(folder, "summary.csv"), ["runbook", "target", "figure", "median"], summary);
        var (title, path) = ("MiniMilvus: runbooks", Path.Combine(folder, Report.FileName));
        File.WriteAllText(path, Html.Page(title,
        [
            Html.Violations(record.Violations), Report.Banner(record, "This run"), Html.Element("h1", title),
            Html.Element("p", Report.Summary(record, samples), "soft"), Html.List(record.Notes), .. body,
            Html.Element("h2", "Method"),
            Html.Element("p", "Tables show the median of the repeats, with their range in brackets. A dash means not measured, or too few "
                + "samples: except in a burst, p99 needs 500. Latencies in tables end at the first kill. "
                + "docs/runbooks.md describes the method."),
            Html.Element("h2", "Columns of samples.csv"), Html.Table(Columns),
            Html.Element("h2", "Machine and settings"),
            Html.Table([["property", "value"], .. Report.Properties(record).Select(p => new[] { p.Key, p.Value })]),
        ]));
        Terminal.Summarize(record, []);
        Console.WriteLine($"Written: {path}");

        string Plot(Figure figure, string footnote)
        {
            var svg = FigureSvg.Render(figure, [footnote]);
            File.WriteAllText(Path.Combine(folder, $"{figure.Name}.svg"), svg);
            return $"<figure>\n{svg}{Html.Element("figcaption", figure.Caption, "soft")}</figure>\n";
        }
    }

    private static void Print(List<string[]> table)
    {
        Console.WriteLine();
        table.ForEach(row => Console.WriteLine(
            string.Join("   ", row.Select((cell, column) => cell.PadRight(table.Max(r => r[column].Length)))).TrimEnd()));
    }

    private static List<string[]> Table(string runbook, List<TargetResult> targets, (string Name, Func<TrialResult, double> Of)[] figures)
    {
        List<string[]> rows = [Row(runbook, t => t.Label), Row("durability", t => t.Info.Durability)];
        rows.AddRange(figures.Select(figure => Row(figure.Name, target => Cell([.. target.Trials.Select(figure.Of)]))));
        if (targets.Count > 1 && figures == s_figures)
        {
            var reference = targets[0].Median(t => t.CpuSecondsBeforeFaults);
            rows.Add(Row("CPU before faults / first target", target => Cell([target.Median(t => t.CpuSecondsBeforeFaults) / reference])));
        }

        return rows;

        string[] Row(string name, Func<TargetResult, string> cell) => [name, .. targets.Select(cell)];
    }

    public static string Cell(double[] values) => values.Any(double.IsNaN) ? "-"
        : Format(TrialResult.MedianOf(values)) + (values.Length > 1 ? $" [{Format(values.Min())}, {Format(values.Max())}]" : "");
}
