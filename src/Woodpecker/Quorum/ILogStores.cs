using MiniMilvus.Woodpecker.LogStore;

namespace MiniMilvus.Woodpecker.Quorum;

/// <param name="Id">Identifies the disk: a wiped store gets a new id.</param>
/// <param name="Zone">Empty if no zone is configured.</param>
/// <param name="IsUp">The store has a session and free space, and is not draining.</param>
public sealed record LogStoreInfo(string Id, string Zone, bool IsUp)
{
    /// <summary>Identifies the store's current session; zero if it has none.</summary>
    public long Session { get; init; }

    /// <summary>It would be up if it had a session. It may still be running, for example just after the coordinator restarted.</summary>
    public bool LacksOnlySession { get; init; }
}

/// <summary>The log stores of a deployment. Errors: Unavailable.</summary>
public interface ILogStores
{
    /// <summary>Lists all registered stores, including those that are down.</summary>
    ValueTask<IReadOnlyList<LogStoreInfo>> ListAsync(CancellationToken ct);

    /// <summary>Returns a client without doing I/O. Its calls throw Unavailable if the store is down or unknown.</summary>
    ILogStore Connect(string id);
}
