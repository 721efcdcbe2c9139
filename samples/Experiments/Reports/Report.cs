using System.Globalization;

namespace MiniMilvus.Experiments;

/// <summary>Writes the files of a run.</summary>
internal static class Report
{
    /// <summary>The name of the figure that stands for an experiment whose plot threw an exception.</summary>
    public const string ErrorName = "error";

    public const string FileName = "report.html";

    private static readonly string[] Method =
    [
        "Load is open-loop: requests are sent on a schedule, whether or not earlier ones have been answered, and each is timed from when "
            + "it was due. A stall therefore counts against every request that it delays.",
        "Before latency is measured, a warm-up repeats the same kinds of requests until their latency is stable and the JIT compiler is "
            + "idle. A footnote names the setups on which it reached its time limit first. A restarted process is measured cold.",
        "A finding states a difference only if Welch's t-test on the repeats shows it, with false discoveries held to 5 %. "
            + "\"No difference was measurable\" does not mean that there is none. A median from one repeat is given as the range of the "
            + "medians of its four quarters; another repeat may fall outside that range.",
        "Each repeat visits the setups in a new random order, so a machine that slows down widens the intervals instead of biasing "
            + "one setup.",
        "Numbers in brackets are 95 % confidence intervals. Unless a caption says otherwise, they come from the variation between repeats "
            + $"(a jackknife that leaves out one repeat at a time), and need {Statistics.IntervalRepeatsMin} repeats. Numbers in "
            + "parentheses are the range of the repeats; a p99 always has that. A percentile is shown only with at least five samples on "
            + "either side: 10 samples for the median, 500 for p99.",
    ];

    private static readonly string[][] Columns =
    [
        ["column", "meaning"],
        ["experiment", "the experiment's name, as in --only"],
        ["backend", "where the log was stored, or the target"],
        ["variant", "the swept values; empty without --sweep"],
        ["repeat", "the repeat, from 1"],
        ["series", "a categorical condition; may be empty"],
        ["x", "a numeric condition, or the time in seconds in a timeline"],
        ["metric", "what was measured; the name ends in its unit"],
        ["value", "the measurement"],
    ];

    public static IReadOnlyList<Figure> Write(
        string folder, RunRecord record, IReadOnlyList<Sample> samples, IReadOnlyList<Experiment> experiments)
    {
        // The measurements come first, so that a bug in a plot cannot lose them.
        RunFiles.Write(folder, record, samples);
        var plots = WritePlots(folder, samples, experiments, [record]);
        var title = $"MiniMilvus: {record.Program}";
        File.WriteAllText(Path.Combine(folder, FileName), Html.Page(title,
        [
            Html.Violations(record.Violations),
            Banner(record, "This run"),
            .. plots.Where(plot => plot.Figure.Name == ErrorName).Select(plot => plot.Html),
            Html.Element("h1", title),
            Html.Element("p", Summary(record, samples), "soft"),
            Html.List(record.Notes),
            samples.Count == 0 ? Html.Element("p", "No trial finished, so there is nothing to plot.") : "",
            .. plots.Where(plot => plot.Figure.Name != ErrorName).Select(plot => plot.Html),
            Html.Element("h2", "Method"),
            .. Method.Select(text => Html.Element("p", text)),
            Html.Element("h2", "Columns of samples.csv"),
            Html.Element("p", "Each row is one measurement. Text that starts with =, +, -, @ or an apostrophe is preceded by an "
                + "apostrophe, so that spreadsheets do not evaluate it."),
            Html.Table(Columns),
            .. experiments.DistinctBy(e => e.GetType()).Select(e => Html.Element("h3", e.Name)
                + Html.Table([["column or metric", "meaning"], .. e.Columns.Select(c => new[] { c.Name, c.Meaning })])),
            Html.Element("h2", "Machine and settings"),
            Html.Table([["property", "value"], .. Properties(record).Select(p => new[] { p.Key, p.Value })]),
            record.ServerSettings.Count == 0 ? "" : $"<details>{Html.Element("summary", "All server settings (also in run.json)")}"
                + $"{Html.Table([["setting", "value"], .. record.ServerSettings.Select(s => new[] { s.Key, s.Value })])}</details>\n",
        ]));
        return plots.ConvertAll(plot => plot.Figure);
    }

    /// <summary>Writes each figure's SVG. If an experiment fails to plot, its error takes the place of a finding.</summary>
    public static List<(Figure Figure, string Html)> WritePlots(
        string folder, IReadOnlyList<Sample> samples, IReadOnlyList<Experiment> experiments, RunRecord[] runs)
    {
        var plots = new List<(Figure, string)>();
        var byExperiment = samples.ToLookup(s => s.Experiment);
        foreach (var experiment in experiments.Where(e => byExperiment.Contains(e.Name)))
        {
            var own = byExperiment[experiment.Name].ToList();
            try
            {
                foreach (var figure in experiment.Plot(own))
                {
                    var svg = FigureSvg.Render(figure, Footnotes(experiment, own, runs));
                    File.WriteAllText(Path.Combine(folder, $"{figure.Name}.svg"), svg);
                    plots.Add((figure, $"<figure>\n{svg}<figcaption>{Html.Element("p", figure.Finding, "finding")}"
                        + $"{Html.Element("p", figure.Caption, "soft")}</figcaption></figure>\n{Html.Table(figure.Table)}"
                        + string.Concat(figure.Summaries.Select(Html.Table))));
                }
            }
            catch (Exception e) when (e is not IOException)
            {
                var error = new Figure(ErrorName, $"ERROR: {experiment.Name} could not be plotted", "", e.ToString(), []);
                plots.Add((error, Html.Element("p", $"{error.Title}: {Runner.Describe(e)}", "banner")));
            }
        }

        return plots;
    }

    /// <summary>Says that a run is incomplete, and why each of its failed trials failed.</summary>
    public static string Banner(RunRecord record, string subject)
    {
        if (record.Status == RunStatus.Complete)
        {
            return "";
        }

        var outcome = record.Status == RunStatus.Failed ? "failed" : "was interrupted";
        var text = Html.Element("p", $"{subject} {outcome}. Only finished trials are shown.");
        return $"<div class=\"banner\">{text}{Html.List(record.Failures)}</div>\n";
    }

    /// <summary>What describes a run, apart from the server's settings.</summary>
    public static OrderedDictionary<string, string> Properties(RunRecord record)
    {
        var (machine, run) = (record.Machine, record.Settings);
        (string Name, object? Value)[] all =
        [
            ("commit", record.Commit), ("operating system", machine.OperatingSystem), ("processor", machine.Processor),
            ("cores", machine.Cores), ("memory (GiB)", Statistics.Format(machine.MemoryBytes / Math.Pow(2, 30))),
            ("runtime", machine.Runtime), ("seed", run.Seed), ("repeats", run.Repeats), ("quick", run.IsQuick ? "yes" : "no"),
            ("experiments", string.Join(", ", run.Experiments)), ("backends", string.Join(", ", run.Backends)),
            ("warm-up limit (s)", run.WarmUpSecondsMax), ("address", run.Address), ("S3 endpoint", run.S3), ("native server", run.Native),
            ("simulated bucket latency (ms)", run.SimulatesBucket ? run.BucketLatencyMs : null),
            ("arguments", run.Arguments), ("conditions", record.Conditions),
            .. run.Set.Select(s => ($"--set {s.Key}", s.Value)),
            .. run.Sweep.Select(s => ($"--sweep {s.Key}", string.Join(", ", s.Value))),
            .. run.SweptOptions.Select(s => ($"--sweep {s.Key.TrimStart('-')}", string.Join(", ", s.Value))),
            .. run.Options.Select(s => (s.Key, string.Join(", ", s.Value))),
            .. run.Names.Select(s => (s.Key, string.Join(", ", s.Value))),
            .. record.ExperimentSettings.Select(s => ($"set by {s.Key}", string.Join(", ", s.Value))),
        ];
        return new(all.Where(p => p.Value is not null).DistinctBy(p => p.Name)
            .Select(p => KeyValuePair.Create(p.Name, Convert.ToString(p.Value, CultureInfo.InvariantCulture)!)));
    }

    public static string Summary(RunRecord record, IReadOnlyList<Sample> samples)
    {
        var repeats = samples.Select(sample => sample.Repeat).DefaultIfEmpty().Max();
        return string.Create(CultureInfo.InvariantCulture,
            $"{record.Started.UtcDateTime:yyyy-MM-dd HH:mm} UTC · {string.Join(", ", record.Settings.Backends)} · {repeats} "
            + $"{(repeats == 1 ? "repeat" : "repeats")}{(record.Settings.IsQuick ? " (quick)" : "")} · "
            + $"{samples.Count:N0} samples in {record.ElapsedSeconds:N0} s · {record.Machine.Cores} cores · "
            + $"commit {string.Concat(record.Commit.Take(8))}");
    }

    private static IEnumerable<string> Footnotes(Experiment experiment, List<Sample> samples, RunRecord[] runs)
    {
        var repeats = samples.Max(s => s.Repeat);
        foreach (var conditions in runs.Select(run => string.Join("; ",
        [
            $"{repeats} {(repeats == 1 ? "repeat" : "repeats")} on {run.Machine.Cores} cores",
            .. experiment.Options is [] ? [] : new[] { run.Conditions },
            .. run.ExperimentSettings.GetValueOrDefault(samples[0].Experiment, []).Select(setting => setting.Split('=', 2))
                .GroupBy(pair => pair[0], (name, pairs) => $"{name}={string.Join(',', pairs.Select(pair => pair[^1]))}"),
        ])).Distinct())
        {
            yield return $"{conditions}.";
        }

        if (repeats < Statistics.IntervalRepeatsMin)
        {
            yield return $"Too few repeats for a confidence interval, which needs {Statistics.IntervalRepeatsMin}.";
        }

        var measured = samples.Select(s => s.Setup.Backend).ToHashSet();
        foreach (var (label, description) in runs.SelectMany(run => run.Targets).Distinct().Where(target => measured.Contains(target.Key)))
        {
            yield return $"{label}: {description}.";
        }

        if (runs.SelectMany(run => run.UnstableSetups.GetValueOrDefault(samples[0].Experiment, [])).Distinct().ToList() is [_, ..] unstable)
        {
            yield return $"The warm-up did not stabilize on {string.Join("; ", unstable)}, so the results may include startup costs.";
        }

        if (samples.Exists(s => Backends.IsBucket(s.Setup.Backend)) && runs.Any(run => run.Settings.SimulatesBucket))
        {
            var latencies = runs.Where(run => runs.Length == 1 || run.Settings.SimulatesBucket)
                .Select(run => $"{Statistics.Format(run.Settings.BucketLatencyMs)} ms").Distinct();
            yield return "The bucket is simulated: the real object-storage log over a local store, with an injected median latency of "
                + $"{string.Join(" (A) and ", latencies)}{(latencies.Count() > 1 ? " (B)" : "")} per request.";
        }

        if (samples.Exists(s => s.Setup.Backend == Backends.SimulatedDisk))
        {
            yield return "The disk is simulated: these results come from a model of a disk, not from hardware.";
        }
    }
}
