using MiniMilvus.Woodpecker.LogStore;

namespace MiniMilvus.Maintenance.Commands;

/// <summary><c>minimilvus remove-log-store</c>: forgets a lost log store. Exits with 1 if log segments still need it.</summary>
internal static class RemoveLogStoreVerb
{
    private const int SegmentsShown = 3;

    public static async Task<int> RunAsync(CommandContext command, string id, CancellationToken ct)
    {
        var (options, output) = command;
        using var connections = command.Connect();
        var coordinator = options.CoordinatorAddress.Length > 0 ? options.CoordinatorAddress
            : FormattableString.Invariant($"{options.Listen}:{options.GrpcPort}");
        var needing = await new StoreRemoval(connections.ConnectMetadata(coordinator)).RemoveAsync(id, ct);
        var shown = string.Join(", ", needing.Take(SegmentsShown)) + (needing.Count > SegmentsShown ? ", …" : "");
        await output.WriteLineAsync(needing.Count == 0
            ? $"log store {id} is removed; to rejoin, it must start with an empty folder"
            : $"log store {id} was not removed: {needing.Count} log segments reference it ({shown}). "
            + $"Once {options.Woodpecker.Replicas} other stores are up, these segments move to the object store; retry then");
        return needing.Count == 0 ? 0 : 1;
    }
}
