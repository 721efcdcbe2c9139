using System.CommandLine;
using Grpc.Core;
using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Configuration;
using MiniMilvus.Engine.Machine;
using MiniMilvus.Host.Security;
using MiniMilvus.Import.Formats;
using MiniMilvus.Maintenance.Backups;
using MiniMilvus.Maintenance.Commands;
using MiniMilvus.Maintenance.Export;
using MiniMilvus.Maintenance.Import;

namespace MiniMilvus.Host.Cli;

/// <content>The verbs <c>collections</c>, <c>export</c> and <c>import</c>.</content>
internal static partial class CommandLine
{
    private const string RowExitCodes = "Exit codes: 0 complete; 1 incomplete; 2 invalid input or access denied; 3 server unreachable";

    /// <summary>The work of a verb that is a client of a running server. Returns the exit code.</summary>
    private delegate Task<int> ClientAction(ParseResult parsed, CallInvoker server, string address, string database, CancellationToken ct);

    private static Command Collections(Func<ParseResult, Settings> load) => AsClient(
        new Command("collections", $"List the collections of a database with their rows, size, state and lag. {RowExitCodes}"),
        load,
        (_, server, address, database, ct) =>
            new CollectionsVerb(server, address, database, Console.Out, Errors, TimeProvider.System).RunAsync(ct));

    private static Command Export(Func<ParseResult, Settings> load)
    {
        var collection = new Argument<string>("collection") { Description = "Collection name or alias" };
        var filter = new Option<string?>("--filter") { Description = "Only the rows that pass this filter, as in a query" };
        var fields = new Option<string[]>("--fields")
        {
            Description = "Only the key and these fields or dynamic keys, separated by commas",
        };
        var limit = new Option<long?>("--limit") { Description = "At most this many rows" };
        var to = new Option<string?>("--to") { Description = "A .jsonl or .parquet file (default: JSON Lines on standard output)" };
        var export = new Command("export", $"Write the rows of a loaded collection, as they were at one moment. {RowExitCodes}")
        {
            collection, filter, fields, limit, to,
        };
        return AsClient(export, load, async (parsed, server, address, database, ct) =>
        {
            var request = new ExportRequest
            {
                DbName = database,
                CollectionName = parsed.GetRequiredValue(collection),
                Filter = NotBlank(filter.Name, parsed.GetValue(filter)) ?? "",
                OutputFields = { parsed.GetValue(fields)!.SelectMany(list => list.Split(',')).Select(name => NotBlank(fields.Name, name)) },
            };
            var path = parsed.GetValue(to);
            var rowsMax = parsed.GetValue(limit) ?? long.MaxValue;
            if (rowsMax < 0)
            {
                throw MiniMilvusException.Invalid($"--limit: expected at least 0, found {rowsMax}");
            }

            // Rows on the terminal are their own progress.
            using var progress = Progress(isShown: path is not null || Console.IsOutputRedirected);
            var verb = new ExportVerb(server, address, Errors, progress, TimeProvider.System) { Limit = rowsMax };
            return path is null ? await PrintRowsAsync(verb, request, ct) : await SaveRowsAsync(verb, request, path, progress, ct);
        });
    }

    private static async Task<int> PrintRowsAsync(ExportVerb verb, ExportRequest request, CancellationToken ct)
    {
        try
        {
            await using var output = StandardOutput.Open();
            await verb.ToStreamAsync(request, output, ct);
            return 0;
        }
        catch (IOException e) when (ClosedPipe.IsCauseOf(e))
        {
            return 1; // A reader such as `head` has seen enough, so there is no message.
        }
    }

    private static async Task<int> SaveRowsAsync(
        ExportVerb verb, ExportRequest request, string path, ProgressLine progress, CancellationToken ct)
    {
        var rows = await verb.ToFileAsync(request, path, ct);
        progress.Erase();
        await Console.Out.WriteLineAsync(FormattableString.Invariant($"exported {rows} rows to {path}"));
        return 0;
    }

    private static Command Import(Func<ParseResult, Settings> load)
    {
        var collection = new Argument<string>("collection") { Description = "Collection name or alias" };
        var files = new Argument<string[]>("files")
        {
            Description = "JSON, JSON Lines, CSV, TSV, Parquet or NumPy files, or folders of them",
            Arity = ArgumentArity.OneOrMore,
        };
        var options = new Option<string[]>("--option")
        {
            Description = "NAME=VALUE: an option of an import job, such as skip_columns=notes or sep=';'. May be repeated",
        };
        var import = new Command("import", "Insert the rows of local files, in place of any rows with the same keys. "
            + $"All files are checked first, and an interrupted import can be repeated. {RowExitCodes}")
        {
            collection, files, options,
        };
        return AsClient(import, load, async (parsed, invoker, address, database, ct) =>
        {
            var name = parsed.GetRequiredValue(collection);
            var readerOptions = ImportOptions.Of(parsed.GetValue(options)!.Select(ParseImportOption));
            var found = LocalFiles.Find(parsed.GetRequiredValue(files), Errors);
            var server = new RestoreTarget(invoker, address, database, TimeProvider.System);
            var target = new ImportTarget(name, await server.DescribeAsync(name, ct));
            using var pool = new ThreadComputePool("import", threads: 1);
            using var progress = Progress(isShown: true);
            var verb = new ImportVerb(server, target, found, readerOptions, pool, progress, new EscapingWriter(Console.Out), Errors);
            await verb.RunAsync(ct);
            return 0;
        });
    }

    private static KeyValuePair<string, string> ParseImportOption(string option) => option.Split('=', 2) switch
    {
        ["timeout", _] => throw MiniMilvusException.Invalid("--option timeout applies only to import jobs"),
        [var name, var value] => new(name, value),
        _ => throw MiniMilvusException.Invalid($"--option: expected NAME=VALUE, found '{option}'"),
    };

    /// <summary>An unset shell variable must not select everything.</summary>
    private static string? NotBlank(string option, string? value) => value?.Trim().Length == 0
        ? throw MiniMilvusException.Invalid($"{option}: expected a value, found an empty one")
        : value;

    private static ProgressLine Progress(bool isShown) =>
        new(isShown && !Console.IsErrorRedirected ? Console.Error : TextWriter.Null, TimeProvider.System);

    /// <summary>Adds the options that select a server and a database, and connects with the login in MILVUS_TOKEN.</summary>
    private static Command AsClient(Command command, Func<ParseResult, Settings> load, ClientAction action)
    {
        var address = ServerAddress();
        var database = Database("The database (default 'default')");
        var (certificate, key) = ClientCertificateOptions();
        command.Add(address);
        command.Add(database);
        command.Add(certificate);
        command.Add(key);
        command.TreatUnmatchedTokensAsErrors = false;
        command.SetAction((parsed, ct) => GuardAsync(async () =>
        {
            var options = load(parsed).Options;
            var server = parsed.GetValue(address) ?? AddressOf(options);
            using var connections = BackupVerb.Connect(ClientCertificate.Load(parsed.GetValue(certificate), parsed.GetValue(key)));
            try
            {
                return await action(parsed, connections.Connect(server), server, parsed.GetValue(database) ?? "default", ct);
            }
            catch (OperationCanceledException) when (ct.IsCancellationRequested)
            {
                await Errors.WriteLineAsync("minimilvus: interrupted");
                return 1;
            }
        }, Unreachable));
        return command;
    }
}
