using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.S3;

namespace MiniMilvus.Engine.Deployment;

/// <summary>
/// Makes a coordinator the owner of the metadata in the bucket (decision 30). Only the data can show that the newest objects of the journal
/// are missing. A takeover would reuse their numbers, so unlike in an <see cref="Election"/>, the checks come first.
/// </summary>
internal sealed class BucketMetadata(ProcessContext process, StoreOpener opener)
{
    private const string Advice =
        "Nothing was changed; see `minimilvus repair metadata` under \"Old or lost metadata\" in docs/operating/troubleshooting.md";

    public async Task<(OwnedMetadata, ObjectStorage)> OwnAsync(CancellationToken ct)
    {
        var objects = await opener.OpenObjectsAsync(mayCreate: true, ct);
        var journal = opener.JournalIn(objects.Store);
        await LoadAsync(journal, ct);
        var probed = await CheckAsync(journal, objects, ct);
        if (probed.NeedsLock)
        {
            throw MiniMilvusException.Invalid(ErrorReason.NotSupported,
                $"{probed.Store} has no conditional puts, so it cannot hold the metadata; use --metaType etcd, "
                + "or --metaType embedded and keep the data folder, without which the bucket cannot be read");
        }

        if (journal.Number == 0)
        {
            Log.NewBucketDeployment(process.Logger, process.Options.Minio.BucketName, process.Options.Minio.RootPath);
        }

        return (await TakeOverAsync(journal, ct), objects with { Probed = probed });
    }

    private async Task LoadAsync(BucketJournal journal, CancellationToken ct)
    {
        try
        {
            await journal.CatchUpAsync(ct);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
        {
            throw MiniMilvusException.Corrupted($"{process.Options.DataPlace}: {e.Message}. {Advice}", e);
        }
    }

    /// <summary>Compares the journal with the data, and probes the bucket.</summary>
    private async Task<StoreCapabilities> CheckAsync(BucketJournal journal, ObjectStorage objects, CancellationToken ct)
    {
        var loaded = ReadOnlyMetaStore.Of(journal.Read(state => new MetaRange(state.Range(""), state.Revision)));
        var isNew = journal.Number == 0;
        var comparing = RequireCurrentAsync(journal, loaded, objects, ct);
        if (isNew)
        {
            // The bucket may be that of another deployment, so nothing is written to it before the comparison has passed.
            await comparing;
            return await opener.ProbeAsync(loaded, ct);
        }

        // The short probe of a known bucket runs meanwhile, and so adds no round trip.
        var probing = opener.ProbeAsync(loaded, ct);
        _ = (await Task.WhenAny(Task.WhenAll(comparing, probing))).Exception; // Each error is thrown below.
        await comparing;
        return await probing;
    }

    /// <param name="loaded">Costs no requests. A running owner outdates it, so a finding counts only if the journal confirms it.</param>
    private async Task RequireCurrentAsync(BucketJournal journal, IMetaStore loaded, ObjectStorage objects, CancellationToken ct)
    {
        if (await opener.FindMetadataProblemAsync(loaded, objects, ct) is null
            || await opener.FindMetadataProblemAsync(journal, objects, ct) is not { } problem)
        {
            return;
        }

        if (journal.Number == 0 || await DeploymentMark.FindAsync(journal, ct) is { IsInactive: true })
        {
            throw problem.ToError();
        }

        throw MiniMilvusException.Corrupted($"{journal.Objects.NameOf(journal.Number + 1)} is missing, or {problem.Description}. {Advice}");
    }

    private async Task<OwnedMetadata> TakeOverAsync(BucketJournal journal, CancellationToken ct)
    {
        var time = process.Time;
        long? waitingSince = null;
        var owned = await opener.OwnJournalAsync(journal, Wait, StandBy, ct);
        process.Hooks.WaitedForLease(waitingSince is { } since ? time.GetElapsedTime(since) : TimeSpan.Zero);
        return owned;

        void Wait(string holder)
        {
            waitingSince ??= time.GetTimestamp();
            Log.WaitingForBucket(process.Logger, BucketOwner.TakeoverDelay.TotalSeconds, holder);
        }
    }

    private void StandBy(string holder)
    {
        var inUse = $"{process.Options.DataPlace} is in use by {holder}";
        if (!process.Standby.WaitsForBucket && !process.Options.Coordinator.EnableActiveStandby)
        {
            throw MiniMilvusException.Conflict(
                ErrorReason.Unspecified, $"{inUse}; stop it, or set Coordinator:EnableActiveStandby to wait until it stops");
        }

        process.Standby.Began();
        Log.StandingBy(process.Logger, inUse);
    }
}
