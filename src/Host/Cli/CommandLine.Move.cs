using System.CommandLine;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Configuration;
using MiniMilvus.Engine.Wiring;

namespace MiniMilvus.Host.Cli;

/// <content>Moving the metadata to another store.</content>
internal static partial class CommandLine
{
    private static Command MoveMetadata(Func<ParseResult, Settings> load)
    {
        var to = new Option<string>("--to")
        {
            Description = "The new store: folder (see --data), etcd (see --etcd.endpoints) or bucket",
            HelpName = "folder|etcd|bucket",
            Required = true,
        };
        var move = new Command(
            "move-metadata",
            "Move the metadata of a stopped deployment to another store. Pass the server's current settings. "
            + "If the command is interrupted, repeat it. Exit codes: 0 success; 1 the server is running; "
            + "2 invalid arguments, source or target; 3 a store is unreachable")
        {
            to,
        };
        move.TreatUnmatchedTokensAsErrors = false;
        move.SetAction((parsed, ct) => GuardAsync(async () =>
        {
            var target = parsed.GetValue(to)!.ToLowerInvariant() switch
            {
                "folder" or "embedded" => MetaType.Embedded,
                "etcd" => MetaType.Etcd,
                "bucket" => MetaType.Bucket,
                var other => throw MiniMilvusException.Invalid($"--to: expected folder, etcd or bucket, found '{other}'"),
            };
            await MetadataStores.MoveAsync(load(parsed).Options, target, ServerHooks.None, Console.Out, TimeProvider.System, ct);
            return 0;
        }, Unreachable));
        return move;
    }
}
