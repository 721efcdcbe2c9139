using System.CommandLine;
using MiniMilvus.Engine.Configuration;
using MiniMilvus.Host.Security;
using MiniMilvus.Transport;
using MiniMilvus.Woodpecker.LogStore;

namespace MiniMilvus.Host.Cli;

/// <content>The way out for a log store that is lost.</content>
internal static partial class CommandLine
{
    private const int SegmentsShown = 3;

    private static Command RemoveLogStore(Func<ParseResult, Settings> load)
    {
        var id = new Argument<string>("id") { Description = "The log store's ID, as shown by `inspect log` and `doctor`" };
        var address = CoordinatorAddress();
        var remove = new Command(
            "remove-log-store",
            "Remove a permanently lost log store from the metadata of a running deployment. Exit codes: 0 success; "
            + "1 the store is up or log segments still need it; 2 invalid arguments or no such store; 3 coordinator unreachable")
        {
            id, address,
        };
        remove.TreatUnmatchedTokensAsErrors = false;
        remove.SetAction((parsed, ct) => GuardAsync(() => RemoveLogStoreAsync(
            WithCoordinator(load(parsed).Options, parsed.GetValue(address)), parsed.GetValue(id)!, Console.Out, ct), Unreachable));
        return remove;
    }

    internal static async Task<int> RemoveLogStoreAsync(HostOptions options, string id, TextWriter output, CancellationToken ct)
    {
        using var connections = Connections.ToRoles(options.RoleSecret, RoleTls.Load(options, TimeProvider.System));
        var coordinator = options.CoordinatorAddress.Length > 0 ? options.CoordinatorAddress
            : FormattableString.Invariant($"{options.Listen}:{options.GrpcPort}");
        var needing = await new StoreRemoval(new RemoteMetaStore(connections.Connect(coordinator))).RemoveAsync(id, ct);
        var shown = string.Join(", ", needing.Take(SegmentsShown)) + (needing.Count > SegmentsShown ? ", …" : "");
        await output.WriteLineAsync(needing.Count == 0
            ? $"log store {id} is removed; to rejoin, it must start with an empty folder"
            : $"log store {id} was not removed: {needing.Count} log segments reference it ({shown}). "
            + $"Once {options.Woodpecker.Replicas} other stores are up, these segments move to the object store; retry then");
        return needing.Count == 0 ? 0 : 1;
    }
}
