using System.CommandLine;
using System.Runtime.InteropServices;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Configuration;
using MiniMilvus.Host.Cluster;
using MiniMilvus.Maintenance.Commands;

namespace MiniMilvus.Host.Cli;

/// <content>A cluster on one machine.</content>
internal static partial class CommandLine
{
    /// <param name="settings">The settings on the command line, which <c>up</c> passes to every role.</param>
    private static Command Cluster(Func<ParseResult, Settings> load, IReadOnlyList<string> settings)
    {
        var node = new Argument<string>("node") { Description = "The node's name as shown by `cluster status`, such as querynode-1" };
        var etcd = new Option<string?>("--etcd")
        {
            Description = "Keep the metadata in the etcd at HOST:PORT; without an address, start etcd from the PATH",
            Arity = ArgumentArity.ZeroOrOne,
            HelpName = "address",
        };
        var s3 = new Option<string?>("--s3")
        {
            Description = "Keep the data in the S3 server at this URL; without a URL, start minio from the PATH",
            Arity = ArgumentArity.ZeroOrOne,
            HelpName = "url",
        };
        var demo = new Option<bool>("--demo")
        {
            Description = $"Write and read back rows in the collection {DemoWorkload.Collection}; the page shows lost rows and pauses",
        };
        var refuse = new Option<bool>("--refuse") { Description = "Reset and refuse the connections instead of letting them hang" };
        Task<int> UpAsync(ClusterVerbs verbs, ParseResult parsed, CancellationToken ct)
        {
            string[] Forward(string option) => parsed.GetValue<string?>(option) is { } value ? [option, value] : [];
            string[] forwarded = [.. Forward("--config"), .. Forward("--log-level"), .. settings];
            var options = load(parsed).Options;
            var layout = new ClusterLayout(options, ProcessLauncher.Self, forwarded)
            {
                Etcd = AddressOf(parsed, etcd), S3 = AddressOf(parsed, s3),
            };
            return UntilSignalAsync(stop => verbs.UpAsync(options, layout.Build(), parsed.GetValue(demo), stop), ct);
        }

        Command Verb(Command command, Func<ClusterVerbs, ParseResult, CancellationToken, Task<int>> run, int unavailable = Unreachable)
        {
            command.TreatUnmatchedTokensAsErrors = false;
            command.SetAction((parsed, ct) => GuardAsync(
                () => run(new(new ClusterFolder(load(parsed).Options.DataFolder), Console.Out, TimeProvider.System), parsed, ct),
                unavailable));
            return command;
        }

        Command Signal(string name, ControlVerb verb, string help) =>
            Verb(new(name, help) { node }, (verbs, parsed, ct) => verbs.SignalAsync(verb, parsed.GetValue(node)!, ct));

        Command Link(Command command, ControlVerb verb, ArgumentArity arity)
        {
            var caller = new Argument<string?>("node") { Description = "The caller: a node, a role such as proxy, or all", Arity = arity };
            var peer = new Argument<string?>("peer") { Description = "What it calls: a node, a role, etcd, minio or all", Arity = arity };
            command.Add(caller);
            command.Add(peer);
            return Verb(command, (verbs, parsed, ct) => verbs.ChangeLinksAsync(
                new(verb, parsed.GetValue(caller) ?? LinkCuts.All, parsed.GetValue(peer) ?? LinkCuts.All, parsed.GetValue(refuse)), ct));
        }

        return new Command(
            "cluster",
            "Run every role as its own process on this machine, and inject faults. "
            + "Exit codes: 0 success; 1 failure; 2 invalid arguments; 3 no cluster is running in the data folder")
        {
            Verb(new("up", "Run the cluster until Ctrl-C or `cluster down`. Settings apply to every role") { demo, etcd, s3 }, UpAsync, 1),
            Verb(new("status", "Show the process ID, state, restarts and addresses of each node"), (verbs, _, ct) => verbs.StatusAsync(ct)),
            Signal("kill", ControlVerb.Kill, "Kill a node with SIGKILL; it restarts after a second"),
            Signal("pause", ControlVerb.Pause, "Freeze a node with SIGSTOP"),
            Signal("resume", ControlVerb.Resume, "Resume a paused node"),
            Link(new("cut", "Cut the connections that a node opens to a peer") { refuse }, ControlVerb.Cut, ArgumentArity.ExactlyOne),
            Link(new("repair", "Repair cut links; by default, all of them"), ControlVerb.Repair, ArgumentArity.ZeroOrOne),
            Verb(new("logs", "Print a node's log") { node }, (verbs, parsed, ct) => verbs.LogsAsync(parsed.GetValue(node)!, ct)),
            Verb(new("down", "Stop the cluster and keep its data"), (verbs, _, ct) => verbs.DownAsync(ct)),
        };
    }

    private static Command InspectCluster(Func<ParseResult, Settings> load)
    {
        var json = new Option<bool>("--json") { Description = "Print the snapshot as JSON, with all recent events" };
        var address = CoordinatorAddress();
        var cluster = new Command(
            "cluster",
            "Print the nodes, channels, shards, lag and recent moves of the cluster at --address, or of the `cluster up` in --data. "
            + "Exit codes: 0 success; 2 invalid arguments or rejected credentials; 3 no leader answers")
        {
            address, json,
        };
        cluster.TreatUnmatchedTokensAsErrors = false;
        cluster.SetAction((parsed, ct) => GuardAsync(() =>
        {
            var options = WithCoordinator(load(parsed).Options, parsed.GetValue(address));
            var local = new ClusterVerbs(new(options.DataFolder), Console.Out, TimeProvider.System);
            return InspectClusterVerb.RunAsync(Commands.Of(options, Console.Out), parsed.GetValue(json), () => local.InspectAsync(ct));
        }, Unreachable));
        return cluster;
    }

    private static Option<string?> CoordinatorAddress() =>
        new("--address") { Description = "HOST:PORT of the server or its coordinator; with standbys, a comma-separated list" };

    private static HostOptions WithCoordinator(HostOptions options, string? address) =>
        options with { CoordinatorAddress = address ?? options.CoordinatorAddress };

    /// <summary>Null without the option, empty without a value.</summary>
    private static string? AddressOf(ParseResult parsed, Option<string?> option) =>
        parsed.GetResult(option) is null ? null
        : parsed.GetValue(option) is ['-', ..] stray
        ? throw MiniMilvusException.Invalid($"{option.Name}: expected an address or a known option, found '{stray}'")
        : parsed.GetValue(option) ?? "";

    private static async Task<int> UntilSignalAsync(Func<CancellationToken, Task<int>> run, CancellationToken ct)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
        return await run(stop.Token);

        // A second signal ends this process at once, and the nodes with it.
        void Stop(PosixSignalContext signal)
        {
            signal.Cancel = !stop.IsCancellationRequested;
            stop.Cancel();
        }
    }
}
