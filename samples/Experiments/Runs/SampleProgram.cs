using System.CommandLine;
using System.CommandLine.Invocation;
using System.Reflection;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Machine;
using MiniMilvus.Host.Wiring;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Experiments;

/// <summary>The command line of a sample program: runs the experiments of its assembly, or compares two runs.</summary>
/// <param name="name">Freshness or Recovery.</param>
/// <param name="summary">The lines of the summary, <c>freshness.csv</c> or <c>recovery.csv</c>, with their header.</param>
internal sealed class SampleProgram(
    string name, string description, Func<RunSettings, IReadOnlyList<Sample>, IEnumerable<string>> summary, params Option<string>[] own)
{
    public const int Violated = 1, BadInput = 2, Failed = 3, Interrupted = 130;
    private static readonly TimeSpan s_cleanUpTimeMax = TimeSpan.FromMinutes(2);

    public IReadOnlyList<Experiment> Experiments { get; init; } = ExperimentsOf(Assembly.GetEntryAssembly()!);

    /// <summary>Checks the program's own options; throws if one is invalid.</summary>
    public Action<RunSettings> Validate { get; init; } = _ => { };

    /// <inheritdoc cref="RunSettings.IsFlushBudgetSpent"/>
    public bool IsFlushBudgetSpent { get; init; }

    /// <summary>The program's own subcommands.</summary>
    public Func<RunOptions, Command[]> Commands { get; init; } = _ => [];

    public static List<Experiment> ExperimentsOf(Assembly assembly) =>
    [
        .. assembly.GetTypes().Where(type => type.IsSubclassOf(typeof(Experiment)) && type.GetConstructor([]) is not null)
            .Select(type => (Experiment)Activator.CreateInstance(type)!).OrderBy(experiment => experiment.Order),
    ];

    public Task<int> RunAsync(string[] args)
    {
        Gen0Size.Enlarge();
        if (!OwnProcess.TryUsePreciseTimers())
        {
            Console.Error.WriteLine("warning: 1 ms timers are not available, so latencies may be up to 16 ms too high");
        }

        return args is [ServeVerb.Name] ? ServeVerb.RunAsync() : InvokeAsync(args);
    }

    public async Task<int> InvokeAsync(string[] args)
    {
        var options = new RunOptions(Experiments, own);
        var output = new Option<string>("--output")
        {
            HelpName = "DIR",
            Description = "Each run writes a new folder here. The servers' data is stored here too while they run",
            DefaultValueFactory = _ => "out",
            Recursive = true,
        };
        var (first, second) = (new Argument<string>("A"), new Argument<string>("B"));
        var compare = new Command("compare", "Overlay the runs in the folders A and B, and list the differences that exceed the noise")
        {
            first, second,
        };
        var root = new RootCommand($"{description}\nExit codes: 0 success; 1 a row was lost or duplicated, or a read broke its guarantee; "
            + "2 invalid input; 3 a trial failed; 130 interrupted") { output, compare };
        options.All.ToList().ForEach(root.Options.Add);
        Array.ForEach(Commands(options), root.Add);
        root.SetAction((parsed, ct) => MeasureAsync(options, parsed, ct));
        compare.SetAction(parsed => Comparison.Run(
            name, Experiments, parsed.GetValue(first)!, parsed.GetValue(second)!, parsed.GetValue(output)!, Console.Out));
        try
        {
            var parsed = root.Parse(args);
            var command = parsed.CommandResult.Command;
            var misplaced = RunOptions.Given(parsed).Select(r => r.Option).Except(command.Options).FirstOrDefault(o => !o.Recursive);
            RunOptions.Require(misplaced is null, $"{misplaced?.Name} does not apply to {command.Name}");
            return parsed.Action is ParseErrorAction
                ? throw MiniMilvusException.Invalid($"{parsed.Errors[0].Message} See --help.")
                : await parsed.InvokeAsync(new() { EnableDefaultExceptionHandler = false, ProcessTerminationTimeout = s_cleanUpTimeMax });
        }
        catch (OperationCanceledException)
        {
            return Interrupted;
        }
        catch (Exception e) when (e is MiniMilvusException or IOException or UnauthorizedAccessException)
        {
            await Console.Error.WriteLineAsync($"{name}: {Runner.Describe(e)}");
            return e is MiniMilvusException ? BadInput : Failed;
        }
    }

    private async Task<int> MeasureAsync(RunOptions options, ParseResult parsed, CancellationToken ct)
    {
        var run = await options.ReadAsync(parsed, Validate, ct) with { IsFlushBudgetSpent = IsFlushBudgetSpent };
        var (experiments, log) = (Experiments.Where(e => run.Experiments.Contains(e.Name)).ToList(), new RunLog());
        foreach (var ignored in from e in experiments from option in options.IgnoredBy(e, run) group e.Name by option)
        {
            log.Note(ignored.Key, $"does not apply to {string.Join(", ", ignored)}");
        }

        return await Runner.MeasureAsync(name, run, experiments, log, WriteSummary, ct);

        void WriteSummary(string folder)
        {
            var lines = summary(run, log.Samples).ToList();
            foreach (var to in lines.Count > 1 ? [folder, run.Output] : Array.Empty<string>())
            {
                File.WriteAllText(Path.Combine(to, $"{name.ToLowerInvariant()}.csv"), string.Join('\n', lines) + '\n');
            }
        }
    }
}
