using System.CommandLine;
using System.CommandLine.Invocation;
using System.Reflection;
using Grpc.Core;
using MiniMilvus.Client;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Wiring;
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

    public IReadOnlyList<Experiment> Experiments { get; init; } =
    [
        .. Assembly.GetEntryAssembly()!.GetTypes().Where(type => type.IsSubclassOf(typeof(Experiment)) && !type.IsAbstract)
            .Select(type => (Experiment)Activator.CreateInstance(type)!).OrderBy(experiment => experiment.Order),
    ];

    /// <summary>Checks the program's own options; throws if one is invalid.</summary>
    public Action<RunSettings> Validate { get; init; } = _ => { };

    /// <inheritdoc cref="RunSettings.IsFlushBudgetSpent"/>
    public bool IsFlushBudgetSpent { get; init; }

    /// <summary>The program's own subcommands.</summary>
    public List<Command> Commands { get; init; } = [];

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
        Commands.ForEach(root.Add);
        root.SetAction((parsed, ct) => MeasureAsync(options.Read(parsed), parsed.GetValue(output)!, ct));
        compare.SetAction(parsed => Comparison.Run(
            name, Experiments, parsed.GetValue(first)!, parsed.GetValue(second)!, parsed.GetValue(output)!, Console.Out));
        try
        {
            var parsed = root.Parse(args);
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

    private async Task<int> MeasureAsync(RunSettings run, string output, CancellationToken ct)
    {
        Validate(run);
        run = run with { IsFlushBudgetSpent = IsFlushBudgetSpent };
        var log = new RunLog();
        if (run.Address is not null)
        {
            log.Note("server", $"{run.Address}, version {await VersionAsync(run.Address, ct)}");
        }

        var settings = run.Address is null ? ServerSettings.Effective(run.Set) : [];
        var shown = run with { Set = run.Set.ToDictionary(s => s.Key, s => settings[s.Key] == "***" ? "***" : s.Value) };
        var record = new RunRecord(name, ThisMachine.Commit, DateTimeOffset.UtcNow, ThisMachine.Describe(), shown);
        var folder = RunFolder.Create(output, name, record.Started);
        var experiments = Experiments.Where(e => run.Experiments.Contains(e.Name)).ToList();
        var status = await Terminal.ShowProgressAsync(progress => new Runner(run, experiments, folder, log).RunAsync(progress, ct));
        record = log.Complete(record with
        {
            Status = status,
            ElapsedSeconds = Math.Round((DateTimeOffset.UtcNow - record.Started).TotalSeconds),
            ServerSettings = settings,
        });
        var figures = Report.Write(folder, record, log.Samples, experiments);
        Terminal.Summarize(record, figures);
        if (summary(run, log.Samples).ToList() is { Count: > 1 } lines)
        {
            var (file, text) = ($"{name.ToLowerInvariant()}.csv", string.Join('\n', lines) + '\n');
            await File.WriteAllTextAsync(Path.Combine(folder, file), text, CancellationToken.None);
            await File.WriteAllTextAsync(Path.Combine(output, file), text, CancellationToken.None);
        }

        Console.WriteLine($"Written: {Path.Combine(folder, "report.html")}");
        return record.Violations.Count > 0 ? Violated
            : status == RunStatus.Failed || figures.Any(figure => figure.Name == Report.ErrorName) ? Failed
            : status == RunStatus.Interrupted ? Interrupted
            : 0;
    }

    private static async Task<string> VersionAsync(string address, CancellationToken ct)
    {
        using var client = Server.Connect(address);
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(ct);
        timeout.CancelAfter(TimeSpan.FromSeconds(10));
        try
        {
            return await client.GetVersionAsync(timeout.Token);
        }
        catch (Exception e) when (e is RpcException or MilvusException)
        {
            var found = timeout.IsCancellationRequested ? "no answer" : Runner.Describe(e.GetBaseException());
            throw MiniMilvusException.Invalid($"--address: expected a Milvus server at {address}, found: {found}");
        }
    }
}
