using System.CommandLine;
using System.Globalization;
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
        _searches = Text("--searches", "N", "Use only this many of the queries"),
        _rate = Text("--rate", "N", "Rows/s of a built-in runbook's paced steps (default 1000), or of a file's writes without a rate"),
        _searchRate = Text("--search-rate", "N", "Searches/s during paced writes, rests and faults (default 200)"),
        _window = Text("--window", "N", $"Built-in runbooks: live rows (default: a quarter of the vectors, or {SyntheticWindow})"),
        _turnovers = Text("--turnovers", "N", "Built-in runbooks: how often the window is replaced at full speed (default 3)");

    private readonly RunOptions _shared;

    public RunbookCommand(RunOptions shared)
        : base("runbook", "Measure recall, latency, CPU time and memory while rows are inserted, deleted and replaced")
    {
        _shared = shared;
        Add(_runbook);
        Array.ForEach<Option>([_dataSet, _scale, _searches, _rate, _searchRate, _window, _turnovers, _noFaults, .. shared.Shared], Add);
        SetAction(RunAsync);
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken ct)
    {
        var run = await _shared.ReadSharedAsync(parsed, new() { WarmUpSecondsMax = 30 }, (null, "minimilvus"));
        var swept = run.SweptOptions.Keys.FirstOrDefault(option => option != Experiment.ShardsOption);
        Require(swept is null, $"--sweep: a runbook cannot vary {swept}");
        var searchRate = Number(parsed, _searchRate, 1, 100_000) ?? 200;
        var plays = await ReadPlaysAsync(parsed, run, ct);
        plays = parsed.GetValue(_noFaults) ? plays.ConvertAll(p => (p.Runbook.WithoutFaults(), p.Data)) : plays;
        Require(run.StopCommand is null || plays[0].Runbook.Steps.Any(step => step.Operation == Operation.Kill),
            "--stop-command applies only to a runbook with a kill");
        return await RunbookExperiment.RunAsync(run, plays, searchRate, ct);
    }

    private async Task<List<(Runbook Runbook, VectorSet Data)>> ReadPlaysAsync(ParseResult parsed, RunSettings run, CancellationToken ct)
    {
        var (name, rate) = (parsed.GetValue(_runbook), Number(parsed, _rate, 1, 10_000_000));
        var (window, turnovers) = (Number(parsed, _window, BuiltInRunbooks.WindowMin, 10_000_000), Number(parsed, _turnovers, 0, 100));
        var (isBurst, hasWindow) = (name == BuiltInRunbooks.Burst, name is null || BuiltInRunbooks.Names.Contains(name));
        var names = string.Join(", ", BuiltInRunbooks.Names);
        Require(isBurst || hasWindow || File.Exists(name), $"expected a runbook file or one of burst, {names}, found '{name}'");
        AllowOnlyIf(isBurst, "burst", _shared.Rows, _shared.Seconds);
        AllowOnlyIf(hasWindow, names, _window, _turnovers);
        AllowOnlyIf(!isBurst && !hasWindow, "a runbook file", _dataSet, _scale);
        if (hasWindow)
        {
            var all = await ReadDataAsync(parsed, run, (window ?? SyntheticWindow) * WindowsPerDataSet, RowSample.All, ct);
            window ??= Math.Max(BuiltInRunbooks.WindowMin, all.Rows.Length / WindowsPerDataSet);
            Require(window <= all.Rows.Length, $"expected at least {window} vectors to fill the window, found {all.Rows.Length}");
            var builtIn = new BuiltInRunbooks(window.Value, turnovers ?? 3, rate ?? DefaultRate);
            return [.. (name is null ? BuiltInRunbooks.Defaults : [name])
                .Select(n => (builtIn.Create(n), n == BuiltInRunbooks.TopicDrift ? all.ByTopic() : all))];
        }

        return [await (isBurst ? ReadBurstAsync(parsed, run, rate ?? DefaultRate, ct) : ReadFileAsync(parsed, run, rate ?? 0, ct))];

        void AllowOnlyIf(bool applies, string runbooks, params Option<string>[] options) => Array.ForEach(
            options, option => Require(applies || parsed.GetValue(option) is null, $"{option.Name} applies only to {runbooks}"));
    }

    private async Task<(Runbook, VectorSet)> ReadBurstAsync(ParseResult parsed, RunSettings run, int rate, CancellationToken ct)
    {
        var rows = Number(parsed, _shared.Rows, BuiltInRunbooks.WindowMin, 100_000_000);
        var seconds = Number(parsed, _shared.Seconds, 1, Math.Min(3600, 1_500_000_000 / rate)) ?? BurstSeconds;
        var needed = (rows ?? BurstRows) + (rate * seconds);
        var data = await ReadDataAsync(parsed, run, needed, new(needed), ct);
        rows ??= data.Rows.Length >= needed ? BurstRows : Math.Clamp(data.Rows.Length / 2, BuiltInRunbooks.WindowMin, BurstRows);
        Require(rows <= data.Rows.Length, $"expected at least {rows} vectors to load, found {data.Rows.Length}");
        return (BuiltInRunbooks.CreateBurst(rows.Value, rate, seconds), data);
    }

    private async Task<(Runbook, VectorSet)> ReadFileAsync(ParseResult parsed, RunSettings run, int rate, CancellationToken ct)
    {
        Require(!run.Given.Contains("--vectors") || run.Given.Contains("--queries"),
            "--queries is required with a runbook file, because holding out queries would renumber the vectors");
        var text = parsed.GetValue(_scale) ?? "1";
        Require(decimal.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var scale) && scale is > 0 and <= 1,
            $"--scale: expected a fraction above 0 and up to 1, such as 0.01, found '{text}'");
        var full = RunbookFile.Read(parsed.GetValue(_runbook)!, parsed.GetValue(_dataSet));
        var steps = full.Steps.Select(step => step is { IsWrite: true, Rate: 0 } ? step with { Rate = rate } : step);
        var runbook = full with { Steps = [.. steps.Select(step => step.Scale(scale))] };
        Require(runbook.Steps.Any(s => s.Count > 0 && s.Operation != Operation.Delete), $"--scale: {text} leaves no row to insert");
        var data = await ReadDataAsync(parsed, run, runbook.RowsNeeded, new(runbook.RowsNeeded, full.RowsNeeded), ct);
        RunbookFile.CheckRanges(runbook, data.Rows.Length);
        return (runbook, data);
    }

    private async Task<VectorSet> ReadDataAsync(
        ParseResult parsed, RunSettings run, int syntheticRows, RowSample rows, CancellationToken ct)
    {
        var searches = Number(parsed, _searches, 1, int.MaxValue)
            ?? (parsed.GetValue(_scale) is null ? int.MaxValue : VectorSet.QueriesMax);
        var data = await _shared.Data.ReadAsync(parsed, run, syntheticRows, rows, ct);
        return data with { Queries = VectorSet.Spread(data.Queries, searches) };
    }
}
