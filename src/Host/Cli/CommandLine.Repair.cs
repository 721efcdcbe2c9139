using System.CommandLine;
using MiniMilvus.Engine.Configuration;

namespace MiniMilvus.Host.Cli;

/// <content>Repair of damaged logs.</content>
internal static partial class CommandLine
{
    private static Command Repair(Func<ParseResult, Settings> load)
    {
        var name = new Argument<string?>("name") { Description = "The log to repair; default: all", Arity = ArgumentArity.ZeroOrOne };
        var accepts = new Option<bool>("--accept-data-loss")
        {
            Description = "Discard the damaged entries and keep all others; without this option nothing is written",
        };
        var log = new Command(
            "log",
            "List the lost entries of a damaged log, or discard them so that its collections can be used again. "
            + "Exit codes: 0 no damage remains; 1 damage remains or the server is running; 2 invalid arguments or no such log; "
            + "3 folder or metadata store unreachable")
        {
            name, accepts,
        };
        log.TreatUnmatchedTokensAsErrors = false;
        log.SetAction((parsed, ct) => GuardAsync(
            () => RepairVerb.RunAsync(load(parsed).Options, CheckName(parsed.GetValue(name)), parsed.GetValue(accepts), Console.Out,
                TimeProvider.System, ct), Unreachable));
        return new Command("repair", "Repair a data folder; the server must be stopped") { log };
    }
}
