namespace MiniMilvus.Storage.Catalog;

/// <summary>The coordinator's side of a <see cref="CatalogLease"/>. Every call may throw Unavailable.</summary>
internal interface ICatalogLessor
{
    /// <summary>Records a lease, which is valid from its first renewal.</summary>
    /// <param name="id">Never used before, even in a failed call.</param>
    /// <param name="process">The proxy's <see cref="ProcessMark"/>.</param>
    ValueTask AcquireAsync(long id, string process, CancellationToken ct);

    /// <summary>Returns the revision that the proxy must reach before the renewal counts, or null if it needs a new lease.</summary>
    /// <param name="confirmed">The proxy no longer acts on a catalog below this revision.</param>
    ValueTask<long?> RenewAsync(long id, long confirmed, CancellationToken ct);

    /// <summary>Removes a lease that the proxy has stopped using. Idempotent.</summary>
    ValueTask ReleaseAsync(long id, CancellationToken ct);

    /// <summary>Returns when every proxy has confirmed the definitions of a revision or lost its lease.</summary>
    ValueTask AwaitProxiesAsync(long revision, CancellationToken ct);
}
