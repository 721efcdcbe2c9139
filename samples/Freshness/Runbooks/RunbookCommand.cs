using System.CommandLine;
using MiniMilvus.Core.Errors;
using static MiniMilvus.Experiments.RunOptions;

namespace MiniMilvus.Freshness.Runbooks;

/// <summary>The command line of <c>runbook</c>. It validates all input before a server starts.</summary>
internal sealed class RunbookCommand : Command
{
    private const int SyntheticWindow = 10_000, WindowsPerDataSet = 4;

    private readonly Argument<string?> _runbook = new("RUNBOOK")
    {
        Arity = ArgumentArity.ZeroOrOne,
        Description = $"A YAML file, or one of {string.Join(", ", BuiltInRunbooks.Names)} (default: all four)",
    };

    private readonly Option<bool> _noFaults = new("--no-faults") { Description = "Skip kill and freeze" };
    private readonly Option<string>
        _dataSet = Text("--dataset", "NAME", "The data set to play, if the file has several"),
        _vectors = Text("--vectors", "FILE", "A .fbin, .fvecs, .npy or .parquet file (default: synthetic vectors)"),
        _queries = Text("--queries", "FILE", "Query vectors (default: up to 300 of the vectors are held out)"),
        _text = Text("--text", "DIR", "Embed the sentences of the documents in this folder, and use them as the vectors"),
        _metric = Text("--metric", "l2|ip|cosine", "The distance (default l2)").AcceptOnlyFromAmong("l2", "ip", "cosine"),
        _targets = Text("--targets", "[LABEL=]A,B", $"The servers (default minimilvus): {TargetSpec.Forms}"),
        _repeats = Text("--repeats", "N", "Trials for each target; the report shows medians (default 1)"),
        _ef = Text("--ef", "N", "The size of a search's candidate list (default 64)"),
        _searches = Text("--searches", "N", "Use only this many of the queries"),
        _rate = Text("--rate", "N", "Rows/s of a built-in runbook's paced steps (default 1000), or of a file's writes without a rate"),
        _searchRate = Text("--search-rate", "N", "Searches/s during paced writes, rests and faults (default 200)"),
        _window = Text("--window", "N", $"Built-in runbooks: live rows (default: a quarter of the vectors, or {SyntheticWindow})"),
        _turnovers = Text("--turnovers", "N", "Built-in runbooks: how often the window is replaced at full speed (default 3)"),
        _warmUp = Text("--warm-up", "S", "The limit of each warm-up in seconds (default 30)");

    public RunbookCommand()
        : base("runbook", "Measure recall, latency, CPU time and memory while rows are inserted, deleted and replaced")
    {
        Add(_runbook);
        Array.ForEach<Option>(
        [
            _dataSet, _vectors, _queries, _text, _metric, _targets, _repeats, _ef, _searches, _rate, _searchRate, _window, _turnovers,
            _warmUp, _noFaults,
        ], Add);
        SetAction(RunAsync);
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken ct)
    {
        var run = new RunbookRun
        {
            Targets = [.. (parsed.GetValue(_targets) ?? "minimilvus").Split(',', StringSplitOptions.TrimEntries).Select(TargetSpec.Parse)],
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

    private async Task<List<(Runbook Runbook, VectorSet Data)>> ReadPlaysAsync(ParseResult parsed, string output, CancellationToken ct)
    {
        var (name, rate) = (parsed.GetValue(_runbook), Number(parsed, _rate, 1, 10_000_000));
        var (window, turnovers) = (Number(parsed, _window, BuiltInRunbooks.WindowMin, 10_000_000), Number(parsed, _turnovers, 0, 100));
        if (name is null || BuiltInRunbooks.Names.Contains(name))
        {
            Require(parsed.GetValue(_dataSet) is null, "--dataset applies only to a runbook file");
            var all = await ReadDataAsync(parsed, output, (window ?? SyntheticWindow) * WindowsPerDataSet, int.MaxValue, ct);
            window ??= Math.Max(BuiltInRunbooks.WindowMin, all.Rows.Length / WindowsPerDataSet);
            Require(window <= all.Rows.Length, $"expected at least {window} vectors to fill the window, found {all.Rows.Length}");
            var builtIn = new BuiltInRunbooks(window.Value, turnovers ?? 3, rate ?? 1000);
            return [.. BuiltInRunbooks.Names.Where(n => n == (name ?? n))
                .Select(n => (builtIn.Create(n), n == BuiltInRunbooks.TopicDrift ? all.ByTopic() : all))];
        }

        Require(File.Exists(name), $"expected a runbook file or one of {string.Join(", ", BuiltInRunbooks.Names)}, found '{name}'");
        Require(window is null && turnovers is null, "--window and --turnovers apply only to built-in runbooks");
        Require(parsed.GetValue(_vectors) is null || parsed.GetValue(_queries) is not null,
            "--queries is required with a runbook file, because holding out queries would renumber the vectors");
        var runbook = RunbookFile.Read(name, parsed.GetValue(_dataSet));
        var data = await ReadDataAsync(parsed, output, runbook.RowsNeeded, runbook.RowsNeeded, ct);
        RunbookFile.CheckRanges(runbook, data.Rows.Length);
        var steps = runbook.Steps.Select(step => step is { IsWrite: true, Rate: 0 } ? step with { Rate = rate ?? 0 } : step);
        return [(runbook with { Steps = [.. steps] }, data)];
    }

    private async Task<VectorSet> ReadDataAsync(ParseResult parsed, string output, int syntheticRows, int rowsMax, CancellationToken ct)
    {
        var (vectors, queries) = (parsed.GetValue(_vectors), parsed.GetValue(_queries));
        var searches = Number(parsed, _searches, 1, int.MaxValue) ?? int.MaxValue;
        if (parsed.GetValue(_text) is { } text)
        {
            Require(vectors is null, "--text cannot be combined with --vectors");
            Require(Directory.Exists(text), $"--text: expected a folder at '{text}', found none");
            vectors = Path.Combine(Directory.CreateDirectory(output).FullName, $"text-{DateTime.UtcNow:yyyyMMdd-HHmmss}.fvecs");
            await VectorSet.EmbedAsync(Path.GetFullPath(text), vectors, ct);
        }

        Require(vectors is not null || queries is null, "--queries needs --vectors or --text");
        var data = vectors is null ? VectorSet.Synthetic(syntheticRows) : await VectorSet.ReadAsync(vectors, queries, rowsMax, ct);
        var metric = Enum.Parse<SimilarityMetricType>(parsed.GetValue(_metric) ?? "l2", ignoreCase: true);
        if (metric == SimilarityMetricType.Cosine)
        {
            Array.ForEach([.. data.Rows, .. data.Queries], VectorSet.Normalize);
        }

        return data with { Metric = metric, Queries = VectorSet.Spread(data.Queries, searches) };
    }
}
