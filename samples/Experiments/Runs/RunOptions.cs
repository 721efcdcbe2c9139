using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Experiments;

/// <summary>An option that takes some of the known names, separated by commas.</summary>
internal sealed class NamesOption : Option<string>
{
    public NamesOption(string name, string description, string[] known)
        : base(name) => (HelpName, Description, Known) = ("NAMES", description, known);

    public string[] Known { get; }
}

/// <summary>The options that both sample programs have, and their validation.</summary>
/// <param name="own">The program's own options. Each is a <see cref="NamesOption"/> or takes a list of whole numbers.</param>
internal sealed class RunOptions(IReadOnlyList<Experiment> experiments, IReadOnlyList<Option<string>> own)
{
    private const int RepeatsMax = 100;
    private const int VariantsMax = 32;
    private const int ShardsMax = 16;
    private const int SecondsMax = 86_400;

    /// <summary>Vectors that are read beyond a collection's size, for its inserts.</summary>
    private const int SpareRows = 100_000;

    private readonly Option<bool> _quick = new("--quick") { Description = "Shorter trials, and 1 or 2 repeats instead of 5" };
    private readonly Option<string> _only = Text(
        "--only", "NAMES", $"The experiments to run: {string.Join(", ", experiments.Select(e => e.Name))}");
    private readonly Dictionary<string, Option<bool>> _onRequest = experiments.Where(e => e.OptionHelp is not null)
        .ToDictionary(e => e.Name, e => new Option<bool>($"--{e.Name}") { Description = e.OptionHelp });
    private readonly TargetOptions _targets = new();
    private readonly Option<string> _repeats = Text("--repeats", "N", "How often each trial runs");
    private readonly Option<string> _warmUp = Text(
        "--warm-up", "S", "The limit of each warm-up in seconds (default 40, runbooks 30, --quick 2)");
    private readonly Option<string> _seed = Text("--seed", "N", "Determines the data, the schedules and the order of trials (default 1)");
    private readonly Option<string> _shards = Text(Experiment.ShardsOption, "N", "The shards of each collection (default 1, takeover 2)");
    private readonly Option<string[]> _set = new("--set") { HelpName = "NAME=VALUE", Description = "A server setting; repeatable" };
    private readonly Option<string[]> _sweep = new("--sweep")
    {
        HelpName = "NAME=A,B,C",
        Description = "Measure each value of a server setting, or of rows, seconds, shards or an experiment's own number; repeatable",
    };

    public Option<string> Rows { get; } = Text(Experiment.RowsOption, "N", "The size of a collection; replay and lost-machine take a list");

    public Option<string> Seconds { get; } = Text(Experiment.SecondsOption, "S", "The duration of each measured load");

    public DataOptions Data { get; } = new();

    /// <summary>The options that a subcommand can take too, before or after its name.</summary>
    public IEnumerable<Option> Shared => [.. _targets.All, .. Data.All, Rows, Seconds, _shards, _set, _sweep, _repeats, _warmUp, _seed];

    public IEnumerable<Option> All => [_quick, _only, .. _onRequest.Values, .. Shared, .. own];

    /// <summary>The options that take whole numbers. <c>--sweep</c> knows them by their names without the dashes.</summary>
    private IEnumerable<Option<string>> Numbers => [Rows, Seconds, _shards, .. own.Where(option => option is not NamesOption)];

    public static IEnumerable<OptionResult> Given(ParseResult parsed) =>
        parsed.RootCommandResult.Children.Union(parsed.CommandResult.Children).OfType<OptionResult>().Where(result => !result.Implicit);

    public static Option<string> Text(string name, string value, string description) =>
        new(name) { HelpName = value, Description = description };

    /// <exception cref="MiniMilvusException">An option is invalid.</exception>
    public async Task<RunSettings> ReadAsync(ParseResult parsed, Action<RunSettings> validate, CancellationToken ct)
    {
        var (isQuick, names) = (parsed.GetValue(_quick), ReadExperiments(parsed));
        var selected = experiments.Where(e => names.Contains(e.Name)).ToList();
        var run = await ReadSharedAsync(
            parsed, new() { IsQuick = isQuick, Repeats = isQuick ? 2 : 5, WarmUpSecondsMax = isQuick ? 2 : 40, Experiments = names },
            ("local,bucket,quorum", selected.Max(e => e.DefaultTargets)));
        Require(run.Builds.Count == 0 || !selected.TrueForAll(e => e.UsesInstruments(run)),
            $"--server does not apply to {string.Join(", ", names)}, because a shipped server has no instruments; see --native");
        var used = selected.SelectMany(e => e.BackendsOf(run)).ToList();
        var unused = used.Count == 0 ? run.Backends : [.. run.Targets.Keys.Except(used)];
        Require(unused.Count == 0, $"none of the experiments ({string.Join(", ", names)}) can run on {string.Join(" or ", unused)}"
            + (selected.Exists(e => e.NeedsCrash) ? "; a crash needs a durable server, and at an address --stop-command" : ""));
        var variants = Variant.Of(run).ConvertAll(variant => variant.Run);
        variants.ForEach(validate);
        var ignored = selected.Where(e => e.BackendsOf(run).Any()).Select(e => IgnoredBy(e, run)).Aggregate(Enumerable.Intersect).ToList();
        Require(ignored.Count == 0, $"{ignored.FirstOrDefault()} does not apply to {string.Join(", ", names)}");

        var hasFile = run.Given.Intersect(["--vectors", "--text"]).Any();
        var file = hasFile ? null : (await Task.WhenAll(selected.Select(e => e.FindVectorsAsync(run, ct)))).Max();
        var rows = variants.Max(variant => variant.Options.GetValueOrDefault(Experiment.RowsOption)?.Max() ?? SpareRows) + SpareRows;
        return hasFile || file is not null || run.Given.Intersect(["--metric", "--queries"]).Any()
            || run.Targets.Any(t => !t.Value.IsMilvus)
            ? run with { Data = await Data.ReadAsync(parsed, run, rows, new(rows), ct, file) }
            : run;
    }

    /// <inheritdoc cref="TargetOptions.ReadAsync"/>
    public async Task<RunSettings> ReadSharedAsync(ParseResult parsed, RunSettings run, (string?, string?) defaults)
    {
        var sweep = Assignments(parsed, _sweep);
        var sweptOptions = new Dictionary<string, int[]>();
        foreach (var option in Numbers)
        {
            if (sweep.Remove(option.Name.TrimStart('-'), out var values))
            {
                Require(parsed.GetValue(option) is null, $"{option.Name} cannot be both given and swept");
                sweptOptions[option.Name] = [.. WholeNumbers(option, values).Distinct()];
            }
        }

        run = run with
        {
            Seed = Number(parsed, _seed, 0, int.MaxValue) ?? run.Seed,
            Repeats = Number(parsed, _repeats, 1, RepeatsMax) ?? run.Repeats,
            WarmUpSecondsMax = Number(parsed, _warmUp, 0, 3600) ?? run.WarmUpSecondsMax,
            Output = parsed.GetRequiredValue<string>("--output"),
            Index = Data.ReadIndex(parsed),
            Given = [.. Given(parsed).Select(result => result.Option.Name), .. sweptOptions.Keys],
            Set = Assignments(parsed, _set),
            Sweep = sweep.ToDictionary(s => s.Key, s => s.Value.Split(',').Distinct().ToArray()),
            SweptOptions = sweptOptions,
            Names = own.OfType<NamesOption>().Where(option => parsed.GetValue(option) is not null)
                .ToDictionary(option => option.Name, option => Names(option, parsed.GetValue(option)!, option.Known)),
            Options = Numbers.Where(option => parsed.GetValue(option) is not null)
                .ToDictionary(option => option.Name, option => WholeNumbers(option, parsed.GetValue(option)!)),
        };
        var counts = run.Sweep.Values.Select(values => values.Length).Concat(sweptOptions.Values.Select(values => values.Length));
        Require(counts.Aggregate(1.0, (product, count) => product * count) <= VariantsMax,
            $"--sweep: expected at most {VariantsMax} combinations");
        Require(!run.Sweep.Keys.Any(name => name.Contains("Secret", StringComparison.Ordinal)
            || name.Contains("Password", StringComparison.Ordinal)), "--sweep: the values of a secret would appear in the report");
        foreach (var variant in Variant.Of(run))
        {
            _ = ServerSettings.Parse(variant.Run.Set);
            RequireOneNumber(variant.Run, Seconds, SecondsMax);
            RequireOneNumber(variant.Run, _shards, ShardsMax);
        }

        // Settings and commands may hold secrets. The report lists the settings, masked.
        var hidden = Given(parsed).Where(r => r.Option == _set || Experiment.CrashOptions.Contains(r.Option.Name))
            .SelectMany(r => r.Tokens);
        var arguments = string.Join(' ', parsed.Tokens.Select(token => hidden.Contains(token) ? "…" : token.Value));
        run = await _targets.ReadAsync(parsed, run with { Arguments = arguments }, defaults);
        Require(!run.Given.Contains(_shards.Name) || run.Backends.Any(run.HasShards), $"{_shards.Name} does not apply to other engines");
        return run;
    }

    /// <summary>The given options that an experiment does not apply.</summary>
    public IEnumerable<string> IgnoredBy(Experiment experiment, RunSettings run) => run.Given
        .Intersect([.. Experiment.Sized, .. Experiment.CrashOptions, "--queries", .. own.Select(option => option.Name)])
        .Except(experiment.Options ?? run.Given);

    private string[] ReadExperiments(ParseResult parsed)
    {
        string[] known = [.. experiments.Select(e => e.Name)];
        string[] requested = [.. _onRequest.Keys.Where(name => parsed.GetValue(_onRequest[name]))];
        return parsed.GetValue(_only) is { } only ? [.. Names(_only, only, known).Union(requested)]
            : requested.Length > 0 ? requested
            : [.. known.Except(_onRequest.Keys)];
    }

    private static int[] WholeNumbers(Option option, string list) =>
        [.. list.Split(',').Select(text => Number(option, text, 0, int.MaxValue))];

    private static void RequireOneNumber(RunSettings run, Option option, int max)
    {
        if (run.Options.TryGetValue(option.Name, out var numbers))
        {
            _ = Number(option, string.Join(',', numbers), 1, max);
        }
    }

    private static Dictionary<string, string> Assignments(ParseResult parsed, Option<string[]> option) =>
        (parsed.GetValue(option) ?? []).Select(text => ServerSettings.Split(option.Name, text))
            .GroupBy(s => s.Name).ToDictionary(g => g.Key, g => g.Last().Value);

    public static string[] Names(Option option, string text, string[] known)
    {
        var names = text.Split(',', StringSplitOptions.TrimEntries).Distinct().ToArray();
        var unknown = names.FirstOrDefault(name => !known.Contains(name));
        Require(unknown is null, $"{option.Name}: expected some of {string.Join(", ", known)}, found '{unknown}'");
        return names;
    }

    public static int? Number(ParseResult parsed, Option<string> option, int min, int max) =>
        parsed.GetValue(option) is { } text ? Number(option, text, min, max) : null;

    public static int Number(Option option, string text, int min, int max) =>
        int.TryParse(text, CultureInfo.InvariantCulture, out var number) && number >= min && number <= max
            ? number
            : throw MiniMilvusException.Invalid($"{option.Name}: expected a whole number from {min} to {max}, found '{text}'");

    public static void Require(bool holds, string message)
    {
        if (!holds)
        {
            throw MiniMilvusException.Invalid(message);
        }
    }
}
