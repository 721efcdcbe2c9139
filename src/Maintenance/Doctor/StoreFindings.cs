using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Etcd;
using MiniMilvus.Storage.S3;

namespace MiniMilvus.Maintenance.Doctor;

/// <summary>What a bucket does with conditional puts, how etcd's members do, whose clock is off.</summary>
internal static class StoreFindings
{
    private static readonly TimeSpan ClockWarning = TimeSpan.FromSeconds(5);

    /// <summary>S3 servers refuse what is signed a quarter of an hour away from their own time.</summary>
    private static readonly TimeSpan SignatureLimit = TimeSpan.FromMinutes(15);

    public static HealthFinding OfProbe(StoreCapabilities found)
    {
        const string What = "conditional puts";
        try
        {
            found.RequireSafe();
        }
        catch (MiniMilvusException e)
        {
            return HealthFinding.Problem(What, e.Message, $"'{found.Condition}' to be honoured",
                "use another store, or select the profile for this store (Minio:CloudProvider)");
        }

        return found.NeedsLock
            ? HealthFinding.Ok(What, $"'{found.Condition}' is not supported ({found.Evidence}): "
                + "a lock in the metadata fences old writers and is checked for each group of appends; reads return the latest write")
            : HealthFinding.Ok(What, $"honoured: '{found.Condition}', {found.Evidence}; reads return the latest write");
    }

    /// <summary>The answer of the first start, which decided how logs are fenced, against that of today.</summary>
    public static HealthFinding OfFence(StoreCapabilities decided, StoreCapabilities found) =>
        decided.ConditionalPuts == found.ConditionalPuts
            ? HealthFinding.Ok("fence of logs",
                decided.NeedsLock ? "the lock in the metadata, as at the first start" : "conditional puts, as at the first start")
            : HealthFinding.Problem(
                "fence of logs", $"{found.Store}: {found.Evidence}", $"the answer of the first start ({decided.Store}: {decided.Evidence})",
                "use the object store on which the logs were created: a streaming node will not start on this one");

    /// <summary>Null if there are none.</summary>
    public static async Task<HealthFinding?> OfDeleteMarkersAsync(S3ObjectStore store, CancellationToken ct)
    {
        const string What = "delete markers";
        try
        {
            return await store.CountDeleteMarkersAsync(ct) is > 0 and var count
                ? HealthFinding.Warning(What, $"at least {count}: the bucket is versioned, so deleted objects keep their rows and space",
                    "none", "suspend versioning, and add a lifecycle rule that removes noncurrent versions and expired delete markers")
                : null;
        }
        catch (MiniMilvusException)
        {
            return HealthFinding.Ok(What, "not checked: the store did not list its versions (s3:ListBucketVersions)");
        }
    }

    public static HealthFinding OfLocalMetadata(string folder, string target) => HealthFinding.Warning(
        "metadata store", $"the bucket cannot be read without {folder}", "metadata that survives this machine",
        $"stop the server and run minimilvus move --to {target}");

    public static IEnumerable<HealthFinding> OfMembers(IReadOnlyList<EtcdMember> members)
    {
        foreach (var member in members)
        {
            var what = $"etcd {member.Endpoint}";
            var found = $"answers in {HealthReportText.Milliseconds(member.Latency)}, "
                + (member is { Version: { } version, DatabaseBytes: { } bytes }
                    ? $"version {version}, database {HealthReportText.Bytes(bytes)}"
                    : "and reports its version, size and alarms to administrators only");
            yield return !member.HasLeader
                ? HealthFinding.Problem(what, $"{found}, sees no leader", "a cluster with a leader",
                    "start the other members: without a majority writes fail")
                : !member.Errors.IsEmpty
                    ? HealthFinding.Problem(what, $"{found}, alarms: {string.Join("; ", member.Errors)}", "no alarms",
                        "NOSPACE: compact and defragment etcd, then etcdctl alarm disarm")
                : HealthFinding.Ok(what, found);
            if (OfClock($"clock of {member.Endpoint}", member.ClockAhead, isSigned: false) is { } clock)
            {
                yield return clock;
            }
        }

        if (members.Select(m => m.Cluster).Distinct().Count() > 1)
        {
            yield return HealthFinding.Problem(
                "etcd cluster", string.Join(", ", members.Select(m => $"{m.Endpoint} in {m.Cluster}")), "members of one cluster",
                "list endpoints of one cluster only (Etcd:Endpoints)");
        }
    }

    /// <param name="ahead">Null when it could not be had: then there is nothing to say.</param>
    /// <param name="isSigned">Requests carry a signed time.</param>
    public static HealthFinding? OfClock(string what, TimeSpan? ahead, bool isSigned)
    {
        if (ahead is not { } difference)
        {
            return null;
        }

        var found = FormattableString.Invariant(
            $"{difference.Duration().TotalSeconds:0} s {(difference < TimeSpan.Zero ? "behind" : "ahead of")} ours (to about a second)");
        return difference.Duration() >= SignatureLimit && isSigned
            ? HealthFinding.Problem(what, found, "less than 15 min, or every request is rejected", "synchronize clocks with NTP")
            : difference.Duration() >= ClockWarning
                ? HealthFinding.Warning(
                    what, found, FormattableString.Invariant($"less than {ClockWarning.TotalSeconds:0} s"), "synchronize clocks with NTP")
                : HealthFinding.Ok(what, found);
    }
}
