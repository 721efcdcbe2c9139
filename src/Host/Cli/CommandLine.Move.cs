using System.CommandLine;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Configuration;
using MiniMilvus.Maintenance.Commands;

namespace MiniMilvus.Host.Cli;

/// <content>Moving a folder to a bucket, or the metadata to another store.</content>
internal static partial class CommandLine
{
    private static Command Move(Func<ParseResult, Settings> load)
    {
        var to = new Option<string>("--to")
        {
            Description = "bucket moves everything; folder (see --data) and etcd (see --etcd.endpoints) move the metadata",
            HelpName = "folder|etcd|bucket",
            Required = true,
        };
        var move = new Command(
            "move",
            "Move a stopped database from its folder to a bucket, or only its metadata to another store. Pass the server's current "
            + "settings and those of the target. If the command is interrupted, repeat it. Exit codes: 0 success; "
            + "1 the server is running, or data is damaged; 2 invalid arguments, source or target; 3 a store is unreachable")
        {
            to,
        };
        move.TreatUnmatchedTokensAsErrors = false;
        move.SetAction((parsed, ct) => GuardAsync(async () =>
        {
            var target = parsed.GetValue(to)!.ToLowerInvariant() switch
            {
                "folder" => MetaType.Embedded,
                "etcd" => MetaType.Etcd,
                "bucket" => MetaType.Bucket,
                var other => throw MiniMilvusException.Invalid($"--to: expected folder, etcd or bucket, found '{other}'"),
            };
            await MoveVerb.RunAsync(new(load(parsed).Options, Console.Out), target, ct);
            return 0;
        }, Unreachable));
        return move;
    }
}
