using System.CommandLine;
using MiniMilvus.Engine.Configuration;
using MiniMilvus.Maintenance.Backups;

namespace MiniMilvus.Host.Cli;

/// <content>The verb <c>fork</c>.</content>
internal static partial class CommandLine
{
    private static Command Fork(Func<ParseResult, Settings> load)
    {
        var collection = new Argument<string>("collection") { Description = "Collection name or alias" };
        var at = new Option<string>("--at")
        {
            Description = "now, a time (2026-11-30T12:00:00Z) or a timestamp (470621567287558144) within the retention period",
            Required = true,
        };
        var to = new Option<string>("--to") { Description = "Name of the new collection", Required = true };
        var fork = new Command("fork", "Create a collection with the rows that another one had at a given time, on a running server. "
            + "The two share their files. Exit codes: 0 success; 2 invalid arguments, no such collection, time not retained or name "
            + "already in use; 3 server unreachable")
        {
            collection, at, to,
        };
        return AsClient(fork, load, async (parsed, server, address, database, ct) =>
        {
            var (source, time, name) = (parsed.GetRequiredValue(collection), parsed.GetRequiredValue(at), parsed.GetRequiredValue(to));
            await new RestoreTarget(server, address, database, TimeProvider.System).ForkAsync(source, time, name, ct);
            await Console.Out.WriteLineAsync($"forked collection '{source}' at {time} as '{name}'; load it before searching");
            return 0;
        });
    }
}
