using System.CommandLine;
using MiniMilvus.Engine.Configuration;
using MiniMilvus.Maintenance.Commands;
using MiniMilvus.Maintenance.Repair;

namespace MiniMilvus.Host.Cli;

/// <content>Repair of logs, segments and metadata.</content>
internal static partial class CommandLine
{
    private static Command Repair(Func<ParseResult, Settings> load)
    {
        var name = new Argument<string?>("name") { Description = "The log to repair; default: all", Arity = ArgumentArity.ZeroOrOne };
        var accepts = new Option<bool>("--accept-data-loss")
        {
            Description = "Discard the damaged entries and keep all others; without this option nothing is written",
        };
        var cuts = new Option<bool>("--cut")
        {
            Description = "Also discard the intact entries after the first lost write, so that only earlier writes remain",
        };
        var log = new Command(
            "log",
            "List the lost entries of a damaged log, or discard them so that its collections can be used again. "
            + "Exit codes: 0 no damage remains; 1 damage remains or the server is running; 2 invalid arguments or no such log; "
            + "3 folder or metadata store unreachable")
        {
            name, accepts, cuts,
        };
        log.TreatUnmatchedTokensAsErrors = false;
        log.SetAction((parsed, ct) => GuardAsync(() => RepairVerb.RunAsync(
            Commands.Of(load(parsed).Options, Console.Out), CheckName(parsed.GetValue(name)), parsed.GetValue(accepts), ct,
            parsed.GetValue(cuts)), Unreachable));

        var collection = new Option<string?>("--destroy")
        {
            HelpName = "COLLECTION",
            Description = "The collection whose files are deleted; DATABASE.COLLECTION outside the default database",
        };
        return new Command("repair", "Repair a deployment; without a confirming option, only show what would change")
        {
            log,
            WithPlan(new("segments", "Read all segment and delete files: rebuild damaged ones and discard lost ones"), load,
                (_, ct) => new(source => new SegmentRepair(source).PlanAsync(ct))),
            WithPlan(new("metadata", "Verify and accept metadata that is older than its data, as in a copy of a running server"), load,
                (_, ct) => new(source => new MetadataRepair(source).PlanAsync(ct), AcceptsOldMetadata: true)),
            WithPlan(new("space", "List the space of each collection, or free a full bucket by deleting one's files") { collection }, load,
                (parsed, ct) => new(source => SpaceRepair.PlanAsync(source, parsed.GetValue(collection), ct)) { RunsBesideServer = true }),
        };
    }

    private static Command WithPlan(
        Command command, Func<ParseResult, Settings> load, Func<ParseResult, CancellationToken, RepairPlanVerb> verb)
    {
        var consents = new Dictionary<Consent, string>
        {
            [Consent.Change] = "Apply the repair if it loses no rows",
            [Consent.DataLoss] = "Apply it even if it loses the listed rows",
            [Consent.Undelete] = "Apply it even if it loses rows and revives deleted ones",
        }.ToDictionary(c => c.Key, c => new Option<bool>(RepairPlanVerb.OptionOf(c.Key)) { Description = c.Value });
        consents.Values.ToList().ForEach(command.Add);
        command.Description += ". Exit codes: 0 done; 1 not applied, or the server is running; 2 invalid arguments; 3 store unreachable";
        command.TreatUnmatchedTokensAsErrors = false;
        command.SetAction((parsed, ct) => GuardAsync(() => verb(parsed, ct).RunAsync(
            Commands.Of(load(parsed).Options, Console.Out), consents.LastOrDefault(c => parsed.GetValue(c.Value)).Key, ct), Unreachable));
        return command;
    }
}
