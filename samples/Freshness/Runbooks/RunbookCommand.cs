using System.CommandLine;
using System.Globalization;
using MiniMilvus.Core.Errors;
using static MiniMilvus.Experiments.RunOptions;

namespace MiniMilvus.Freshness.Runbooks;

/// <summary>The command line of <c>runbook</c>. It validates all input before a server starts.</summary>
internal sealed class RunbookCommand : Command
{
    private const int SyntheticWindow = 10_000, WindowsPerDataSet = 4, BurstRows = 250_000, BurstSeconds = 150, DefaultRate = 1000;

    private readonly Argument<string?> _runbook = new("RUNBOOK")
    {
        Arity = ArgumentArity.ZeroOrOne,
        Description = $"A YAML file, burst, or one of {string.Join(", ", BuiltInRunbooks.Names)} (default: the first four)",
    };

    private readonly Option<bool> _noFaults = new("--no-faults") { Description = "Skip kill and freeze" };
    private readonly Option<string>
        _dataSet = Text("--dataset", "NAME", "The data set to play, if the file has several"),
        _scale = Text("--scale", "FRACTION", $"Shrink a runbook file, for example to 0.01; implies --searches {VectorSet.QueriesMax}"),
        _vectors = Text("--vectors", "FILE", $"A file of vectors (default: synthetic): {VectorFile.Extensions}"),
        _queries = Text("--queries", "FILE", "Query vectors (default: up to 300 of the vectors are held out)"),
        _text = Text("--text", "DIR", "Embed the sentences of the documents in this folder, and use them as the vectors"),
        _metric = Text("--metric", "l2|ip|cosine", "The distance (default l2)").AcceptOnlyFromAmong("l2", "ip", "cosine"),
        _targets = Text("--targets", "[LABEL=]A,B", $"The servers (default minimilvus): {TargetSpec.Forms}"),
        _metrics = Text("--metrics", "URL", "The /metrics page of the MiniMilvus at an address, for its unindexed rows"),
        _repeats = Text("--repeats", "N", "Trials for each target; the report shows medians (default 1)"),
        _ef = Text("--ef", "N", "The size of a search's candidate list (default 64)"),
        _searches = Text("--searches", "N", "Use only this many of the queries"),
        _rate = Text("--rate", "N", "Rows/s of a built-in runbook's paced steps (default 1000), or of a file's writes without a rate"),
        _searchRate = Text("--search-rate", "N", "Searches/s during paced writes, rests and faults (default 200)"),
        _window = Text("--window", "N", $"Built-in runbooks: live rows (default: a quarter of the vectors, or {SyntheticWindow})"),
        _turnovers = Text("--turnovers", "N", "Built-in runbooks: how often the window is replaced at full speed (default 3)"),
        _rows = Text("--rows", "N", $"burst: the rows to load (default {BurstRows}, or half of a file that is too small)"),
        _seconds = Text("--seconds", "S", $"burst: the duration of the searches and upserts (default {BurstSeconds})"),
        _warmUp = Text("--warm-up", "S", "The limit of each warm-up in seconds (default 30)");

    public RunbookCommand()
        : base("runbook", "Measure recall, latency, CPU time and memory while rows are inserted, deleted and replaced")
    {
        Add(_runbook);
        Array.ForEach<Option>(
        [
            _dataSet, _scale, _vectors, _queries, _text, _metric, _targets, _metrics, _repeats, _ef, _searches, _rate, _searchRate,
            _window, _turnovers, _rows, _seconds, _warmUp, _noFaults,
        ], Add);
        SetAction(RunAsync);
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken ct)
    {
        var run = new RunbookRun
        {
            Targets = ReadTargets(parsed),
            Repeats = Number(parsed, _repeats, 1, 100) ?? 1,
            Ef = Number(parsed, _ef, Scorer.K, 10_000) ?? 64,
            SearchRate = Number(parsed, _searchRate, 1, 100_000) ?? 200,
            WarmUpSecondsMax = Number(parsed, _warmUp, 0, 3600) ?? 30,
            Output = parsed.GetRequiredValue<string>("--output"),
            Arguments = string.Join(' ', parsed.Tokens.Select(token => token.Value)),
        };
        Require(run.Targets.DistinctBy(t => t.Label).Count() == run.Targets.Count, "--targets: two have the same label; use LABEL=TARGET");
        var plays = await ReadPlaysAsync(parsed, run.Output, ct);
        Require(!run.Targets.Any(target => target.IsRedis) || plays[0].Data.HasUnitVectors,
            "Redis ranks by cosine and Garnet by L2, so they need unit vectors; --metric cosine normalizes them");
        return await run.RunAsync(parsed.GetValue(_noFaults) ? plays.ConvertAll(p => (p.Runbook.WithoutFaults(), p.Data)) : plays, ct);
    }

    private List<TargetSpec> ReadTargets(ParseResult parsed)
    {
        var specs = (parsed.GetValue(_targets) ?? "minimilvus").Split(',', StringSplitOptions.TrimEntries)
            .Select(TargetSpec.Parse).ToList();
        if (parsed.GetValue(_metrics) is { } text)
        {
            Require(Uri.TryCreate(text, UriKind.Absolute, out var url) && url is { Scheme: "http" or "https", UserInfo: "" },
                "--metrics: expected http[s]://HOST:PORT/metrics");
            var running = specs.FindAll(spec => spec is { IsRedis: false, Address: not null });
            Require(running.Count == 1, $"--metrics: expected one http[s] address in --targets, found {running.Count}");
            specs[specs.IndexOf(running[0])] = running[0] with { Metrics = url };
        }

        return specs;
    }

    private async Task<List<(Runbook Runbook, VectorSet Data)>> ReadPlaysAsync(ParseResult parsed, string output, CancellationToken ct)
    {
        var (name, rate) = (parsed.GetValue(_runbook), Number(parsed, _rate, 1, 10_000_000));
        var (window, turnovers) = (Number(parsed, _window, BuiltInRunbooks.WindowMin, 10_000_000), Number(parsed, _turnovers, 0, 100));
        var (isBurst, hasWindow) = (name == BuiltInRunbooks.Burst, name is null || BuiltInRunbooks.Names.Contains(name));
        var names = string.Join(", ", BuiltInRunbooks.Names);
        Require(isBurst || hasWindow || File.Exists(name), $"expected a runbook file or one of burst, {names}, found '{name}'");
        AllowOnlyIf(isBurst, "burst", _rows, _seconds);
        AllowOnlyIf(hasWindow, names, _window, _turnovers);
        AllowOnlyIf(!isBurst && !hasWindow, "a runbook file", _dataSet, _scale);
        if (hasWindow)
        {
            var all = await ReadDataAsync(parsed, output, (window ?? SyntheticWindow) * WindowsPerDataSet, RowSample.All, ct);
            window ??= Math.Max(BuiltInRunbooks.WindowMin, all.Rows.Length / WindowsPerDataSet);
            Require(window <= all.Rows.Length, $"expected at least {window} vectors to fill the window, found {all.Rows.Length}");
            var builtIn = new BuiltInRunbooks(window.Value, turnovers ?? 3, rate ?? DefaultRate);
            return [.. (name is null ? BuiltInRunbooks.Defaults : [name])
                .Select(n => (builtIn.Create(n), n == BuiltInRunbooks.TopicDrift ? all.ByTopic() : all))];
        }

        return [await (isBurst ? ReadBurstAsync(parsed, output, rate ?? DefaultRate, ct) : ReadFileAsync(parsed, output, rate ?? 0, ct))];

        void AllowOnlyIf(bool applies, string runbooks, params Option<string>[] options) => Array.ForEach(
            options, option => Require(applies || parsed.GetValue(option) is null, $"{option.Name} applies only to {runbooks}"));
    }

    private async Task<(Runbook, VectorSet)> ReadBurstAsync(ParseResult parsed, string output, int rate, CancellationToken ct)
    {
        var rows = Number(parsed, _rows, BuiltInRunbooks.WindowMin, 100_000_000);
        var seconds = Number(parsed, _seconds, 1, Math.Min(3600, 1_500_000_000 / rate)) ?? BurstSeconds;
        var needed = (rows ?? BurstRows) + (rate * seconds);
        var data = await ReadDataAsync(parsed, output, needed, new(needed), ct);
        rows ??= data.Rows.Length >= needed ? BurstRows : Math.Clamp(data.Rows.Length / 2, BuiltInRunbooks.WindowMin, BurstRows);
        Require(rows <= data.Rows.Length, $"expected at least {rows} vectors to load, found {data.Rows.Length}");
        return (BuiltInRunbooks.CreateBurst(rows.Value, rate, seconds), data);
    }

    private async Task<(Runbook, VectorSet)> ReadFileAsync(ParseResult parsed, string output, int rate, CancellationToken ct)
    {
        Require(parsed.GetValue(_vectors) is null || parsed.GetValue(_queries) is not null,
            "--queries is required with a runbook file, because holding out queries would renumber the vectors");
        var text = parsed.GetValue(_scale) ?? "1";
        Require(decimal.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var scale) && scale is > 0 and <= 1,
            $"--scale: expected a fraction above 0 and up to 1, such as 0.01, found '{text}'");
        var full = RunbookFile.Read(parsed.GetValue(_runbook)!, parsed.GetValue(_dataSet));
        var steps = full.Steps.Select(step => step is { IsWrite: true, Rate: 0 } ? step with { Rate = rate } : step);
        var runbook = full with { Steps = [.. steps.Select(step => step.Scale(scale))] };
        Require(runbook.Steps.Any(s => s.Count > 0 && s.Operation != Operation.Delete), $"--scale: {text} leaves no row to insert");
        var data = await ReadDataAsync(parsed, output, runbook.RowsNeeded, new(runbook.RowsNeeded, full.RowsNeeded), ct);
        RunbookFile.CheckRanges(runbook, data.Rows.Length);
        return (runbook, data);
    }

    private async Task<VectorSet> ReadDataAsync(ParseResult parsed, string output, int syntheticRows, RowSample rows, CancellationToken ct)
    {
        var (vectors, queries) = (parsed.GetValue(_vectors), parsed.GetValue(_queries));
        var searches = Number(parsed, _searches, 1, int.MaxValue)
            ?? (parsed.GetValue(_scale) is null ? int.MaxValue : VectorSet.QueriesMax);
        if (parsed.GetValue(_text) is { } text)
        {
            Require(vectors is null, "--text cannot be combined with --vectors");
            Require(Directory.Exists(text), $"--text: expected a folder at '{text}', found none");
            vectors = Path.Combine(Directory.CreateDirectory(output).FullName, $"text-{DateTime.UtcNow:yyyyMMdd-HHmmss}.fvecs");
            await VectorSet.EmbedAsync(Path.GetFullPath(text), vectors, ct);
        }

        Require(vectors is not null || queries is null, "--queries needs --vectors or --text");
        var data = vectors is null ? VectorSet.Synthetic(syntheticRows) : await VectorSet.ReadAsync(vectors, queries, rows, ct);
        var metric = Enum.Parse<SimilarityMetricType>(parsed.GetValue(_metric) ?? "l2", ignoreCase: true);
        if (metric == SimilarityMetricType.Cosine)
        {
            Array.ForEach([.. data.Rows, .. data.Queries], VectorSet.Normalize);
        }

        return data with { Metric = metric, Queries = VectorSet.Spread(data.Queries, searches) };
    }
}
