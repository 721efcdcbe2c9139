namespace MiniMilvus.Maintenance.Doctor;

/// <summary>Who owns the metadata and the log's folder: the lock of a folder, the lease in an etcd.</summary>
internal static class OwnerFindings
{
    /// <param name="owner">Who holds the lock, "process 17"; null when nobody does.</param>
    public static HealthFinding OfFolder(string folder, string? owner) => HealthFinding.Ok(
        $"lock of {folder}", owner is null ? "free: no server is using this folder" : $"held by {owner}");

    public static HealthFinding OfBucket(string? owner) =>
        HealthFinding.Ok("owner lease", owner is null ? "free: no server is using this bucket" : $"held by {owner}");

    /// <param name="owner">What the key says, machine/process/life; null when there is no such key.</param>
    /// <param name="isAlive">False only when that process is known to have ended.</param>
    public static HealthFinding OfLease(string? owner, bool isAlive, TimeSpan timeToLive) => owner switch
    {
        null => HealthFinding.Ok("owner lease", "free: no coordinator is running"),
        _ when isAlive => HealthFinding.Ok("owner lease", $"held by {owner} (machine/process/instance), its lease is alive"),
        _ => HealthFinding.Warning(
            "owner lease", $"held by {owner}, a process that has exited", "a live owner or none",
            FormattableString.Invariant(
                $"start the server: it takes over at once on this machine, elsewhere within {timeToLive.TotalSeconds:0} s")),
    };
}
