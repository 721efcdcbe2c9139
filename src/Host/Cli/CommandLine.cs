using System.CommandLine;
using System.CommandLine.Parsing;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Cli;
using MiniMilvus.Engine.Configuration;
using MiniMilvus.Maintenance.Commands;

namespace MiniMilvus.Host.Cli;

/// <summary>
/// The verbs of <c>minimilvus</c>: run (the default), config, collections, export, import, tail, inspect, verify, doctor, repair,
/// backup, restore, fork, move and remove-log-store.
/// </summary>
internal static partial class CommandLine
{
    /// <summary>What a verb that only looks ends with when it could not look.</summary>
    private const int Unreachable = 3;

    private static readonly (string Option, string Key, string Help)[] Known =
    [
        ("--data", "DataFolder", "The folder that holds the log, the metadata and the segments (default ./minimilvus-data)"),
        ("--listen", "Listen", "The address to listen on (default 127.0.0.1)"),
        ("--grpc-port", "GrpcPort", "The Milvus gRPC port (default 19530; 0 = any free port)"),
        ("--http-port", "HttpPort", "The port for health checks, metrics and /webui/ (default 9091; 0 = any free port)"),
        ("--roles", "Roles", "Comma-separated list of roles to run (default all)"),
        ("--coordinator", "CoordinatorAddress", "HOST:PORT of a remote coordinator; with standbys, a comma-separated list"),
        ("--log-level", "LogLevel", "Trace, Debug, Information, Warning, Error, Critical or None"),
    ];

    /// <summary>How long a verb that is interrupted may take to take away what it has half made.</summary>
    private static readonly TimeSpan s_cleaningTimeMax = TimeSpan.FromMinutes(1);

    /// <summary>The same for a verb that streams rows. It cannot cancel a write to a pipe that is not being read.</summary>
    private static readonly TimeSpan s_streamingStopTimeMax = TimeSpan.FromSeconds(3);

    /// <summary>By default, a value that starts with @, such as a key, would name a file of arguments.</summary>
    private static readonly ParserConfiguration s_parser = new() { ResponseFileTokenReplacer = null };

    /// <summary>Where every verb prints its errors and warnings.</summary>
    private static EscapingWriter Errors => new(Console.Error);

    /// <summary>
    /// Parses and runs. Settings by their own keys (<c>--section.key VALUE</c>) are taken out first: the parser does not know them, and
    /// would take their values for a verb's arguments.
    /// </summary>
    public static Task<int> RunAsync(string[] args, CancellationToken ct = default)
    {
        var (settings, rest) = TakeSettings(args);
        var isAsked = rest.Any(t => t is "--help" or "-h" or "-?" or "--version");
        var parsed = isAsked ? ParseForHelp(rest) : Build(settings).Parse(rest, s_parser);
        return parsed.Errors.Count > 0 && !isAsked
            ? RefuseAsync(parsed)
            : parsed.InvokeAsync(new()
            {
                EnableDefaultExceptionHandler = true,
                ProcessTerminationTimeout = parsed.CommandResult.Command.Name switch
                {
                    "backup" or "restore" => s_cleaningTimeMax,
                    "export" or "import" or "tail" => s_streamingStopTimeMax,
                    _ => null, // A server handles signals itself, and read-only commands exit at once.
                },
            }, ct);
    }

    internal static ParseResult ParseForHelp(IReadOnlyList<string> args)
    {
        var root = Build([]);
        TakeNoMore(root);
        var parsed = root.Parse(args, s_parser);
        var globals = root.Options.Where(option => Known.Any(k => k.Option == option.Name));
        HelpPages.Prepare(PathOf(parsed.CommandResult), parsed.CommandResult.Command, globals);
        return parsed;
    }

    /// <summary>Else the help would offer "additional arguments", which are there only to be refused with a hint.</summary>
    private static void TakeNoMore(Command command)
    {
        command.TreatUnmatchedTokensAsErrors = true;
        foreach (var inner in command.Subcommands)
        {
            TakeNoMore(inner);
        }
    }

    private static async Task<int> RefuseAsync(ParseResult parsed)
    {
        var command = parsed.CommandResult.Command;
        var stray = parsed.UnmatchedTokens.FirstOrDefault(t => !t.StartsWith('-'));
        if (command.Subcommands.Count > 0 && (stray is not null || command is not RootCommand))
        {
            await Errors.WriteLineAsync($"minimilvus: {Stray(command, stray)}");
            return 2;
        }

        foreach (var error in parsed.Errors)
        {
            await Errors.WriteLineAsync($"minimilvus: {Describe(error)}");
        }

        await Errors.WriteLineAsync($"{PathOf(parsed.CommandResult)} --help shows the usage");
        return 2;
    }

    private static string Describe(ParseError error) => error.SymbolResult is OptionResult { Tokens: [var value] } option
        ? $"{option.Option.Name}: expected {(option.Option.ValueType == typeof(bool) ? "true or false" : "a whole number")}, "
            + $"found '{value.Value}'"
        : error.Message;

    private static string PathOf(SymbolResult result) =>
        result is CommandResult { Parent: { } parent } inner ? $"{PathOf(parent)} {inner.Command.Name}" : "minimilvus";

    internal static (IReadOnlyList<string> Settings, IReadOnlyList<string> Others) TakeSettings(IReadOnlyList<string> args)
    {
        var (settings, rest) = (new List<string>(), new List<string>());
        for (var i = 0; i < args.Count; i++)
        {
            var equals = args[i].IndexOf('=', StringComparison.Ordinal);
            var option = equals < 0 ? args[i] : args[i][..equals];
            var isSetting = option.StartsWith("--", StringComparison.Ordinal)
                && Known.All(k => k.Option != option)
                && Settings.Keys.ContainsKey(option[2..].Replace('.', ':'));
            (isSetting ? settings : rest).Add(args[i]);
            if (isSetting && equals < 0 && i + 1 < args.Count)
            {
                settings.Add(args[++i]);
            }
        }

        return (settings, rest);
    }

    private static RootCommand Build(IReadOnlyList<string> settings)
    {
        var root = new RootCommand(
            "MiniMilvus: a vector database in which the log is the database. "
            + "Every setting is also an option: --section.key VALUE; see `minimilvus config`.");
        var file = new Option<string?>("--config") { Description = "A settings file instead of ./appsettings.json", Recursive = true };
        root.Add(file);
        var options = Known
            .Select(k => (k.Key, Option: new Option<string?>(k.Option) { Description = k.Help, Recursive = true }))
            .ToArray();
        foreach (var (_, option) in options)
        {
            root.Add(option);
        }

        Settings Load(ParseResult parsed)
        {
            var given = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
            foreach (var (key, option) in options)
            {
                if (parsed.GetValue(option) is { } value)
                {
                    given[key] = value;
                }
            }

            AddDotted([.. settings, .. parsed.UnmatchedTokens], given, parsed.CommandResult.Command);
            return Settings.Load(given, parsed.GetValue(file));
        }

        AddRun(root, Load);
        var config = new Command("config", "Print every setting with its effective value and its source")
        {
            TreatUnmatchedTokensAsErrors = false,
        };
        config.SetAction((parsed, _) => GuardAsync(() => Task.FromResult(ConfigVerb.Print(Load(parsed)))));
        root.Add(config);
        root.Add(Collections(Load));
        root.Add(Export(Load));
        root.Add(Import(Load));
        root.Add(Tail(Load));
        root.Add(Inspect(Load));
        root.Add(Verify(Load));
        root.Add(Doctor(Load));
        root.Add(Repair(Load));
        root.Add(Backup(Load));
        root.Add(Restore(Load));
        root.Add(Fork(Load));
        root.Add(Move(Load));
        root.Add(RemoveLogStore(Load));
        root.Add(Cluster(Load, settings));
        return root;
    }

    /// <summary>The root takes the same options, because <c>run</c> is the default command.</summary>
    private static void AddRun(RootCommand root, Func<ParseResult, Settings> load)
    {
        var run = new Command(
            "run", "Start the server (the default command). Every setting is also an option: --section.key VALUE; see `minimilvus config`");
        var exitOnClose = new Option<bool>("--exit-on-stdin-close")
        {
            Description = "Stop when standard input closes, so that the server never outlives the program that started it; "
                + "that program handles Ctrl-C",
        };
        var logStores = new Option<int>("--log-stores")
        {
            Description = "Also start this many log stores as processes on this machine, to try a replicated log (docs/replication.md)",
        };
        foreach (var command in new[] { root, run })
        {
            command.Add(exitOnClose);
            command.Add(logStores);
            command.TreatUnmatchedTokensAsErrors = false;
            command.SetAction((parsed, ct) => GuardAsync(() => RunVerb.RunAsync(
                load(parsed).Options, parsed.GetValue(logStores), parsed.GetValue(exitOnClose) ? Console.OpenStandardInput() : null, ct)));
        }

        root.Add(run);
    }

    private static Command Verify(Func<ParseResult, Settings> load)
    {
        var againstLog = new Option<bool>("--against-log")
        {
            Description = "Also compare sealed segments and delete files with the retained log",
            DefaultValueFactory = _ => true,
        };
        var verify = new Command(
            "verify",
            "Read every block and object of a data folder or bucket, compare segments with the log, "
            + "and report damage and differences. Read-only. "
            + "Exit codes: 0 success; 1 damage or differences found; 2 invalid arguments; 3 some data could not be read")
        {
            againstLog,
        };
        verify.TreatUnmatchedTokensAsErrors = false;
        verify.SetAction((parsed, ct) => GuardAsync(
            () => VerifyVerb.RunAsync(Commands.Of(load(parsed).Options, Console.Out), parsed.GetValue(againstLog), ct),
            Unreachable));
        return verify;
    }

    private static Command Doctor(Func<ParseResult, Settings> load)
    {
        var json = new Option<bool>("--json") { Description = "Print the findings as JSON" };
        var doctor = new Command(
            "doctor",
            "Check the health of a deployment: storage, metadata, clocks, owners and log truncation. Reads no rows (use verify); "
            + "the server may be running or stopped. Exit codes: 0 success; 1 problems found; 2 invalid arguments")
        {
            json,
        };
        doctor.TreatUnmatchedTokensAsErrors = false;
        doctor.SetAction((parsed, ct) => GuardAsync(
            () => DoctorVerb.RunAsync(Commands.Of(load(parsed).Options, Console.Out), parsed.GetValue(json), ct)));
        return doctor;
    }

    /// <summary><c>--streamingnode.segmentRowsMax 5</c> → <c>StreamingNode:SegmentRowsMax = 5</c>.</summary>
    private static void AddDotted(IReadOnlyList<string> tokens, Dictionary<string, string?> given, Command command)
    {
        for (var i = 0; i < tokens.Count; i++)
        {
            if (!tokens[i].StartsWith("--", StringComparison.Ordinal))
            {
                throw MiniMilvusException.Invalid(Stray(command, tokens[i]));
            }

            var equals = tokens[i].IndexOf('=', StringComparison.Ordinal);
            var name = equals < 0 ? tokens[i][2..] : tokens[i][2..equals];
            if (!Settings.Keys.ContainsKey(name.Replace('.', ':')))
            {
                var known = Known.Select(k => k.Option)
                    .Concat(command.Options.Select(o => o.Name))
                    .Concat(Settings.Keys.Keys.Select(k => $"--{k.Replace(':', '.')}"));
                throw MiniMilvusException.Invalid(
                    $"command line: expected an option or a setting, found '--{name}'{Nearest.Hint($"--{name}", known)} "
                    + "(`minimilvus config` lists every setting)");
            }

            var value = equals >= 0 ? tokens[i][(equals + 1)..]
                : i + 1 < tokens.Count ? tokens[++i]
                : throw MiniMilvusException.Invalid($"command line: '--{name}' needs a value");
            given[name.Replace('.', ':')] = value;
        }
    }

    private static string Stray(Command command, string? found)
    {
        var names = command.Subcommands.Select(c => c.Name).ToList();
        return found is null ? $"command line: expected {string.Join(", ", names)} after '{command.Name}', found nothing"
            : names.Count > 0
            ? $"command line: expected {string.Join(", ", names)} or an option, found '{found}'{Nearest.Hint(found, names)}"
            : $"command line: expected an option, found '{found}'";
    }

    private static async Task<int> GuardAsync(Func<Task<int>> verb, int unavailable = 1)
    {
        await Task.Yield(); // A signal can end the process only after this method has returned its task, and a verb may block.
        try
        {
            return await verb();
        }
        catch (MiniMilvusException e)
        {
            await Errors.WriteLineAsync($"minimilvus: {e.Message}");
            return e.Kind switch
            {
                ErrorKind.Invalid or ErrorKind.NotFound => 2,
                ErrorKind.Unavailable or ErrorKind.OutcomeUnknown when e.Reason != ErrorReason.DiskFull => unavailable,
                _ => 1,
            };
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            await Errors.WriteLineAsync($"minimilvus: {e.Message}"); // which names the file or folder
            return 1;
        }
    }
}
