using System.CommandLine;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Configuration;
using MiniMilvus.Host.Security;
using MiniMilvus.Maintenance.Commands;

namespace MiniMilvus.Host.Cli;

/// <content>Backup and restore.</content>
internal static partial class CommandLine
{
    private static Command Backup(Func<ParseResult, Settings> load)
    {
        var collection = new Argument<string?>("collection") { Description = "Collection name or alias", Arity = ArgumentArity.ZeroOrOne };
        var all = new Option<bool>("--all") { Description = "Back up all databases, collections, aliases, users and grants" };
        var to = new Option<string>("--to") { Description = "Destination folder; must be empty or not exist yet", Required = true };
        var at = new Option<string?>("--at") { Description = "The point to back up: a tick (470621567287558144), "
            + "a time (2026-11-30T12:00:00Z) or a log entry (0/17, LOG@0/17); default: the latest" };
        var database = Database("The collection's database (default 'default')");
        var backup = new Command("backup", "Back up a collection, as it is or was, or the whole deployment to a folder. Read-only; "
            + "the server may be running or stopped. Exit codes: 0 complete; 1 incomplete, or disk full; 2 invalid arguments or "
            + "no such collection; 3 bucket or metadata store unreachable")
        {
            collection, all, to, at, database,
        };
        backup.TreatUnmatchedTokensAsErrors = false;
        backup.SetAction((parsed, ct) => GuardAsync(() =>
        {
            var (name, point, within) = (parsed.GetValue(collection), parsed.GetValue(at), parsed.GetValue(database));
            return parsed.GetValue(all) ? (name ?? point ?? within) is null
                    ? BackupVerb.BackupAllAsync(Commands.Of(load(parsed).Options, Console.Out), parsed.GetValue(to)!, ct)
                    : throw MiniMilvusException.Invalid("--all cannot be combined with a collection, --database or --at")
                : BackupVerb.BackupAsync(
                    Commands.Of(load(parsed).Options, Console.Out),
                    new BackupRequest(
                        within ?? "default",
                        name ?? throw MiniMilvusException.Invalid("Required argument 'collection' missing; name one, or pass --all"),
                        parsed.GetValue(to)!, point),
                    ct);
        }, Unreachable));
        return backup;
    }

    private static Command Restore(Func<ParseResult, Settings> load)
    {
        var from = new Option<string>("--from") { Description = "The backup folder", Required = true };
        var to = ServerAddress("--to");
        var collection = new Option<string?>("--collection") { Description = "Target collection (default: the original name)" };
        var database = Database("Target database (default: the original database)");
        var check = new Option<bool>("--check") { Description = "Verify the backup without restoring it" };
        var shards = new Option<int?>("--shards") { Description = "The number of shards of each collection (default: as in the source)" };
        var resume = new Option<bool>("--resume") { Description = "Continue the restore of a deployment: skip what it has restored" };
        var revive = new Option<bool>("--revive-expired")
        {
            Description = "Also restore the rows that have expired since the backup, and restart the time to live of all rows",
        };
        var (certificate, key) = ClientCertificateOptions();
        var restore = new Command("restore", "Restore the backup of a collection or a deployment on a running server. "
            + "A collection gets its final name on completion. Exit codes: 0 success; 1 damaged or incomplete backup; "
            + "2 invalid arguments or name already in use; 3 server unreachable")
        {
            from, to, collection, database, shards, resume, revive, check, certificate, key,
        };
        restore.TreatUnmatchedTokensAsErrors = false;
        restore.SetAction((parsed, ct) => GuardAsync(() =>
        {
            var options = load(parsed).Options;
            var server = parsed.GetValue(to) ?? AddressOf(options);
            var request = new RestoreRequest(
                parsed.GetValue(from)!, server, parsed.GetValue(database), parsed.GetValue(collection), parsed.GetValue(check))
            {
                Certificate = ClientCertificate.Load(parsed.GetValue(certificate), parsed.GetValue(key)),
                Shards = parsed.GetValue(shards) is not (< 1 and var few)
                    ? parsed.GetValue(shards)
                    : throw MiniMilvusException.Invalid($"--shards: expected at least 1, found {few}"),
                Resumes = parsed.GetValue(resume),
                RevivesExpired = parsed.GetValue(revive),
            };
            return BackupVerb.RestoreAsync(request, Console.Out, TimeProvider.System, ct);
        }, Unreachable));
        return restore;
    }

    private static Option<string?> ServerAddress(params string[] aliases) =>
        new("--address", aliases) { Description = "HOST:PORT of the server, https://HOST:PORT with TLS (default: as in the settings)" };

    private static string AddressOf(HostOptions options) =>
        FormattableString.Invariant($"{(options.Security.TlsMode == 0 ? "" : "https://")}{options.Listen}:{options.GrpcPort}");

    private static (Option<string?> Certificate, Option<string?> Key) ClientCertificateOptions() => (
        new("--client-cert") { Description = "PEM file with the client certificate, for a server that requires one" },
        new("--client-key") { Description = "PEM file with the client key (default: the certificate file)" });

    private static Option<string?> Database(string description) => new("--database") { Description = description };
}
