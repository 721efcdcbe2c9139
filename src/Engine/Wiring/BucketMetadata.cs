using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Host;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Storage.Progress;
using MiniMilvus.Storage.S3;

namespace MiniMilvus.Engine.Wiring;

/// <summary>Decides whether a coordinator keeps its metadata in the bucket, and makes it the owner (decision 30).</summary>
internal sealed class BucketMetadata(
    HostOptions options, ServerHooks hooks, Standby standby, Platform platform, Action<Exception> failed, ILogger logger)
{
    private const string Advice =
        "Nothing was changed; see `minimilvus repair metadata` under \"Old or lost metadata\" in docs/operating/troubleshooting.md";

    public static async Task<bool> IsPossibleAsync(
        HostOptions options, Folders folders, Func<Task<IObjectStore>> bucket, CancellationToken ct) =>
        options.ChosenMetaType == MetaType.Bucket
        || (options is { StorageType: StorageType.Remote, ChosenMetaType: null }
            && !(folders.Exists(Path.Combine(options.DataFolder, "meta"))
                && await MetadataPlace.IsInFolderAsync(folders.Open(options.DataFolder), bucket, ct)));

    /// <summary>Returns null if the metadata belongs in the folder.</summary>
    /// <param name="findProblem">Compares the journal with the data (D2).</param>
    public async Task<BucketMetaStore?> OpenAsync(
        BucketJournal journal, Func<IMetaStore, Task<MetadataProblem?>> findProblem, Func<IMetaStore, Task<StoreCapabilities>> probe,
        CancellationToken ct)
    {
        var isRequired = await ExistsAsync(journal, ct) || options.ChosenMetaType == MetaType.Bucket;

        // A log on log stores must accept writes while the bucket is unreachable.
        if (!isRequired && ((options.Roles & Roles.All) != Roles.All || options.Woodpecker.IsReplicated))
        {
            return null;
        }

        // Only the data can show that the newest objects are missing. The takeover would reuse their numbers, so it comes afterwards.
        // The loaded state costs no requests. A running owner outdates it, so a finding counts only if the journal confirms it.
        var loaded = ReadOnlyMetaStore.Of(journal.Read(state => new MetaRange(state.Range(""), state.Revision)));
        var finding = findProblem(loaded);
        var probing = journal.Number > 0 ? probe(loaded) : null;
        _ = (await Task.WhenAny(Task.WhenAll(finding, probing ?? Task.CompletedTask))).Exception; // Each error is thrown below.
        if (await finding is not null && await findProblem(journal) is { } problem)
        {
            throw journal.Number == 0 || await DeploymentMark.FindAsync(journal, ct) is { IsInactive: true }
                ? problem.ToError()
                : MiniMilvusException.Corrupted(
                    $"{journal.Objects.NameOf(journal.Number + 1)} is missing, or {problem.Description}. {Advice}");
        }

        if (await (probing ?? probe(loaded)) is { NeedsLock: true, Store: var store })
        {
            throw MiniMilvusException.Invalid(ErrorReason.NotSupported,
                $"{store} has no conditional puts, so it cannot hold the metadata; use --metaType etcd, "
                + "or --metaType embedded and keep the data folder, without which the bucket cannot be read");
        }

        if (journal.Number == 0)
        {
            Log.NewBucketDeployment(logger, options.Minio.BucketName, options.Minio.RootPath);
        }

        var time = platform.Time;
        long? waitingSince = null;
        var owner = new BucketOwner(platform.Processes.Self, platform.RandomHex(16))
        {
            IsAlive = platform.Processes.IsAlive,
            Waiting = holder =>
            {
                waitingSince ??= time.GetTimestamp();
                Log.WaitingForBucket(logger, BucketOwner.TakeoverDelay.TotalSeconds, holder);
            },
            FoundAlive = StandBy,
            Failed = failure => failed(MiniMilvusException.Unavailable(failure.Message, failure)),
        };
        var meta = await BucketMetaStore.OpenAsync(journal, owner, time, ct);
        hooks.WaitedForLease(waitingSince is { } since ? time.GetElapsedTime(since) : TimeSpan.Zero);
        return meta;
    }

    private async Task<bool> ExistsAsync(BucketJournal journal, CancellationToken ct)
    {
        try
        {
            return await MetadataPlace.IsInBucketAsync(journal, ct);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
        {
            throw MiniMilvusException.Corrupted($"{options.DataPlace}: {e.Message}. {Advice}", e);
        }
    }

    private void StandBy(string holder)
    {
        var inUse = $"{options.DataPlace} is in use by {holder}";
        if (!standby.WaitsForBucket && !options.Coordinator.EnableActiveStandby)
        {
            throw MiniMilvusException.Conflict(
                ErrorReason.Unspecified, $"{inUse}; stop it, or set Coordinator:EnableActiveStandby to wait until it stops");
        }

        standby.Began();
        Log.StandingBy(logger, inUse);
    }
}
