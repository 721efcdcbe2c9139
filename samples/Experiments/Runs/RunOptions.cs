using System.CommandLine;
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

    private readonly Option<bool> _quick = new("--quick") { Description = "Shorter trials, and 1 or 2 repeats instead of 5" };
    private readonly Option<string> _only = Text(
        "--only", "NAMES", $"The experiments to run: {string.Join(", ", experiments.Select(e => e.Name))}");
    private readonly Dictionary<string, Option<bool>> _onRequest = experiments.Where(e => e.OptionHelp is not null)
        .ToDictionary(e => e.Name, e => new Option<bool>($"--{e.Name}") { Description = e.OptionHelp });
    private readonly Option<string> _backends = Text("--backends", "NAMES", "Where the log is stored (default local,bucket,quorum)");
    private readonly Option<string> _s3 = Text("--s3", "URL", "Use this S3 endpoint for the bucket instead of simulating one");
    private readonly Option<string> _latency = Text("--bucket-latency", "MS", "Median latency of the simulated bucket (default 30)");
    private readonly Option<string> _address = Text(
        "--address", "HOST:PORT", "Measure a running Milvus or MiniMilvus server; MILVUS_TOKEN holds user:password");
    private readonly Option<string> _native = Text(
        "--native", "FILE", "Measure the server built by: dotnet publish samples/Experiments -p:Native=true");
    private readonly Option<string> _repeats = Text("--repeats", "N", "How often each trial runs");
    private readonly Option<string> _warmUp = Text("--warm-up", "S", "The limit of each warm-up in seconds (default 40; with --quick 2)");
    private readonly Option<string> _seed = Text("--seed", "N", "Determines the data, the schedules and the order of trials (default 1)");
    private readonly Option<string[]> _set = new("--set") { HelpName = "NAME=VALUE", Description = "A server setting; repeatable" };
    private readonly Option<string[]> _sweep = new("--sweep")
    {
        HelpName = "NAME=A,B,C",
        Description = "Measure each value of a server setting; repeatable",
    };

    public IEnumerable<Option> All =>
        [_quick, _only, .. _onRequest.Values, _backends, _s3, _latency, _address, _native, _set, _sweep, _repeats, _warmUp, _seed, .. own];

    public static Option<string> Text(string name, string value, string description) =>
        new(name) { HelpName = value, Description = description };

    /// <exception cref="MiniMilvusException">An option is invalid.</exception>
    public RunSettings Read(ParseResult parsed)
    {
        var isQuick = parsed.GetValue(_quick);
        var run = new RunSettings
        {
            IsQuick = isQuick,
            Seed = Number(parsed, _seed, 0, int.MaxValue) ?? 1,
            Repeats = Number(parsed, _repeats, 1, RepeatsMax) ?? (isQuick ? 2 : 5),
            WarmUpSecondsMax = Number(parsed, _warmUp, 0, 3600) ?? (isQuick ? 2 : 40),
            Experiments = ReadExperiments(parsed),
            Backends = ReadBackends(parsed),
            Address = parsed.GetValue(_address),
            Native = parsed.GetValue(_native),
            S3 = parsed.GetValue(_s3),
            BucketLatencyMs = Number(parsed, _latency, 0, 1000) ?? new RunSettings().BucketLatencyMs,
            Set = Assignments(parsed, _set),
            Sweep = Assignments(parsed, _sweep).ToDictionary(s => s.Key, s => s.Value.Split(',').Distinct().ToArray()),
            Names = own.OfType<NamesOption>().Where(option => parsed.GetValue(option) is not null)
                .ToDictionary(option => option.Name, option => Names(parsed, option, option.Known)),
            Options = own.Where(option => option is not NamesOption && parsed.GetValue(option) is not null).ToDictionary(
                option => option.Name,
                option => parsed.GetValue(option)!.Split(',').Select(text => Number(option, text, 0, int.MaxValue)).ToArray()),
        };
        Require(run.Native is null || run.Address is null, "--native cannot be combined with --address");
        Require(run.Native is null || File.Exists(run.Native), $"--native: there is no file '{run.Native}'");
        Require(run.Address is null || run.Set.Count + run.Sweep.Count == 0, "--set and --sweep cannot change the server at --address");
        Require(run.Sweep.Values.Aggregate(1.0, (n, values) => n * values.Length) <= VariantsMax,
            $"--sweep: expected at most {VariantsMax} combinations");
        Require(!run.Sweep.Keys.Any(name => name.Contains("Secret", StringComparison.Ordinal)
            || name.Contains("Password", StringComparison.Ordinal)), "--sweep: the values of a secret would appear in the report");
        ServerSettings.Variants(run).ForEach(variant => ServerSettings.Parse(variant.Settings));
        Require(experiments.Any(e => run.Experiments.Contains(e.Name) && e.Select(run.Backends).Any()),
            $"none of the experiments ({string.Join(", ", run.Experiments)}) can run on {string.Join(" or ", run.Backends)}");
        return run;
    }

    private string[] ReadExperiments(ParseResult parsed)
    {
        string[] known = [.. experiments.Select(e => e.Name)];
        string[] requested = [.. _onRequest.Keys.Where(name => parsed.GetValue(_onRequest[name]))];
        return parsed.GetValue(_only) is not null ? [.. Names(parsed, _only, known).Union(requested)]
            : requested.Length > 0 ? requested
            : [.. known.Except(_onRequest.Keys)];
    }

    private string[] ReadBackends(ParseResult parsed)
    {
        var s3 = parsed.GetValue(_s3);
        if (parsed.GetValue(_address) is { } address)
        {
            Require(parsed.GetValue(_backends) is null && s3 is null, "--address cannot be combined with --backends or --s3");
            Require(IsEndpoint(address.Contains("://", StringComparison.Ordinal) ? address : $"http://{address}"),
                "--address: expected HOST:PORT, optionally with http:// or https://");
            return [Backends.External];
        }

        var names = Names(parsed, _backends, ["local", "bucket", "quorum"]);
        Require(s3 is null || IsEndpoint(s3), "--s3: expected http://HOST:PORT or https://HOST:PORT");
        Require(s3 is null || names.Contains("bucket"), "--s3: expected bucket among the --backends");
        return [.. names.Select(name => name != "bucket" ? name : s3 is null ? Backends.SimulatedBucket : Backends.S3Bucket)];
    }

    /// <summary>Credentials in a URL are rejected because run.json would record them.</summary>
    private static bool IsEndpoint(string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out var uri) && uri is { Scheme: "http" or "https", UserInfo: "" };

    private static Dictionary<string, string> Assignments(ParseResult parsed, Option<string[]> option) =>
        (parsed.GetValue(option) ?? []).Select(text => ServerSettings.Split(option.Name, text))
            .GroupBy(s => s.Name).ToDictionary(g => g.Key, g => g.Last().Value);

    private static string[] Names(ParseResult parsed, Option<string> option, string[] known)
    {
        var names = parsed.GetValue(option)?.Split(',', StringSplitOptions.TrimEntries).Distinct().ToArray() ?? known;
        var unknown = names.FirstOrDefault(name => !known.Contains(name));
        Require(unknown is null, $"{option.Name}: expected some of {string.Join(", ", known)}, found '{unknown}'");
        return names;
    }

    public static int? Number(ParseResult parsed, Option<string> option, int min, int max) =>
        parsed.GetValue(option) is { } text ? Number(option, text, min, max) : null;

    private static int Number(Option option, string text, int min, int max) =>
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
