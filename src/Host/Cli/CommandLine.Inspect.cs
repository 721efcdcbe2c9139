using System.CommandLine;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Configuration;
using MiniMilvus.Maintenance.Commands;

namespace MiniMilvus.Host.Cli;

/// <content>Inspect.</content>
internal static partial class CommandLine
{
    private static Command Inspect(Func<ParseResult, Settings> load) =>
        new("inspect", "Show a log or the state of a cluster. Read-only; the server may be running")
        {
            InspectLog(load), InspectCluster(load),
        };

    private static Command InspectLog(Func<ParseResult, Settings> load)
    {
        var name = new Argument<string?>("name") { Description = "The log to show (default: list all)", Arity = ArgumentArity.ZeroOrOne };
        var segment = new Option<long?>("--segment") { Description = "Show only this segment of the log" };
        var entries = new Option<bool>("--entries") { Description = "Show the messages of each block" };
        var hex = new Option<bool>("--hex") { Description = "Show the bytes of each block's header" };
        var collection = new Option<string?>("--collection") { Description = "With --key: the row's collection, by name or alias" };
        var key = new Option<string?>("--key")
        {
            Description = "Show each retained change of the row with this primary key, and its segment. "
                + "Only changes that are still in the log have a position. Write --key=KEY if it starts with a dash",
        };
        var database = Database("With --key: the row's database (default 'default')");
        var log = new Command(
            "log",
            "Print the segments, blocks and entries of a log, or the history of a row. Exit codes: 0 success; "
            + "1 confirmed data is damaged; 2 invalid arguments or no such log or collection; 3 folder or bucket unreachable")
        {
            name, segment, entries, hex, collection, key, database,
        };
        log.TreatUnmatchedTokensAsErrors = false;
        log.SetAction((parsed, ct) => GuardAsync(() =>
        {
            var blocks = new InspectRequest(
                CheckName(parsed.GetValue(name)), parsed.GetValue(segment), parsed.GetValue(entries), parsed.GetValue(hex));
            var row = RowRequestOf(parsed.GetValue(database), parsed.GetValue(collection), parsed.GetValue(key));
            if (row is null)
            {
                return InspectVerb.RunAsync(Commands.Of(load(parsed).Options, Console.Out), blocks, ct);
            }

            return blocks is { Log: null, Segment: null, Entries: false, Hex: false }
                ? RowHistoryVerb.RunAsync(Commands.Of(load(parsed).Options, Console.Out), row, ct)
                : throw MiniMilvusException.Invalid("--key cannot be combined with the name of a log, --segment, --entries or --hex");
        }, Unreachable));
        return log;
    }

    private static RowHistoryRequest? RowRequestOf(string? database, string? collection, string? key) => (database, collection, key) switch
    {
        (null, null, null) => null,
        (_, not null, not null) => new RowHistoryRequest(database ?? "default", collection, key),
        _ => throw MiniMilvusException.Invalid("the history of a row needs both --collection and --key"),
    };

    private static string? CheckName(string? name) =>
        name?.StartsWith('-') == true
            ? throw MiniMilvusException.Invalid(
                $"command line: expected the name of a log, found '{name}', which is not a known option or setting")
            : name;
}
