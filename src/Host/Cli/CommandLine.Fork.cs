using System.CommandLine;
using MiniMilvus.Engine.Configuration;
using MiniMilvus.Host.Security;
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
        var address = ServerAddress();
        var database = Database("The database of both collections (default 'default')");
        var (certificate, key) = ClientCertificateOptions();
        var fork = new Command("fork", "Create a collection with the rows that another one had at a given time, on a running server. "
            + "The two share their files. Exit codes: 0 success; 2 invalid arguments, no such collection, time not retained or name "
            + "already in use; 3 server unreachable")
        {
            collection, at, to, address, database, certificate, key,
        };
        fork.TreatUnmatchedTokensAsErrors = false;
        fork.SetAction((parsed, ct) => GuardAsync(async () =>
        {
            var options = load(parsed).Options;
            var server = parsed.GetValue(address) ?? AddressOf(options);
            var (source, time, name) = (parsed.GetRequiredValue(collection), parsed.GetRequiredValue(at), parsed.GetRequiredValue(to));
            using var connections = BackupVerb.Connect(ClientCertificate.Load(parsed.GetValue(certificate), parsed.GetValue(key)));
            var target = new RestoreTarget(
                connections.Connect(server), server, parsed.GetValue(database) ?? "default", TimeProvider.System);
            await target.ForkAsync(source, time, name, ct);
            await Console.Out.WriteLineAsync($"forked collection '{source}' at {time} as '{name}'; load it before searching");
            return 0;
        }, Unreachable));
        return fork;
    }
}
