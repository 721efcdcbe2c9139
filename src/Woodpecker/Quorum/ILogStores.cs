using MiniMilvus.Woodpecker.LogStore;

namespace MiniMilvus.Woodpecker.Quorum;

/// <summary>A registered log store and its availability for new segments.</summary>
/// <param name="Id">Identifies the disk: a wiped store gets a new id.</param>
/// <param name="Zone">Empty if no zone is configured.</param>
/// <param name="IsUp">The store has a session (a live lease in the metadata) and free space, and is not draining.</param>
public sealed record LogStoreInfo(string Id, string Zone, bool IsUp)
{
    /// <summary>Identifies the store's current session; zero if it has none.</summary>
    public long Session { get; init; }

    /// <summary>
    /// Whether the store counts as down only because it has no session. Such a store may still be running, for example just after the
    /// coordinator restarted.
    /// </summary>
    public bool LacksOnlySession { get; init; }
}

/// <summary>The log stores of a deployment. Failures are reported as Unavailable.</summary>
public interface ILogStores
{
    /// <summary>Lists all registered stores, including those that are down.</summary>
    ValueTask<IReadOnlyList<LogStoreInfo>> ListAsync(CancellationToken ct);

    /// <summary>Returns a client without doing I/O. Its calls throw Unavailable if the store is down or unknown.</summary>
    ILogStore Connect(string id);
}
