using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Host;
using MiniMilvus.Maintenance.Moving;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Storage.Progress;

namespace MiniMilvus.Maintenance.Commands;

/// <summary><c>minimilvus move</c>: moves a folder to a bucket, or only the metadata to another store.</summary>
internal sealed class MoveVerb(CommandContext command, StoreClients clients, OwnedResources resources)
{
    /// <param name="command">Has the settings of the server before the move.</param>
    public static async Task RunAsync(CommandContext command, MetaType to, CancellationToken ct)
    {
        var (options, target) = (command.Options, DeploymentPlan.KindOf(to));
        var given = DeploymentPlan.OfOwner(options);
        var isToBucket = target == MetadataStoreKind.Bucket;
        if (isToBucket && !given.HasBucket && options.Minio == new MinioOptions())
        {
            throw MiniMilvusException.Invalid("--to bucket requires the bucket's settings, such as --minio.address and --minio.bucketName");
        }

        await using var resources = new OwnedResources();
        var clients = resources.Add(command.CreateClients());
        var hasFiles = clients.HasFolder("objects");
        if (!given.HasBucket && !hasFiles)
        {
            throw MiniMilvusException.Invalid($"--data '{options.DataFolder}' holds no database; for a bucket, use --storageType remote");
        }

        var verb = new MoveVerb(command, clients, resources);
        if (isToBucket && hasFiles && await verb.TryMoveFolderAsync(given, ct))
        {
            return;
        }

        var source = isToBucket ? DeploymentPlan.OfOwner(options, ObjectLocation.Bucket) : given;
        await verb.MoveMetadataAsync(await source.ResolveAsync(clients, ct), target, ct);
    }

    /// <summary>Returns false if the data is already in the bucket, so that at most the metadata must move.</summary>
    /// <param name="given">Users pass the storage type of either side.</param>
    private async Task<bool> TryMoveFolderAsync(DeploymentPlan given, CancellationToken ct)
    {
        var plan = given.InFolder();
        var source = command.OpenerOf(plan, clients, resources);
        var target = command.OpenerOf(plan.WithMetadataIn(MetadataStoreKind.Bucket), clients, resources);
        var files = await source.OpenObjectsAsync(mayCreate: false, ct);

        // The layer above the counter expects logs to be written in order.
        var bucket = RetryingObjectStore.ForReaders((await target.OpenObjectsAsync(mayCreate: true, ct)).Counter!, command.Time);
        var own = await DeploymentMark.FindAsync(files.Store, ct);
        var there = await DeploymentMark.FindAsync(bucket, ct);

        // A deployment on etcd and a bucket does not use its folder, which may therefore hold any other database.
        if (there is { IsInactive: false } && ((own is { IsInactive: true } && own.Id == there.Id) || (given.HasBucket && given.HasEtcd)))
        {
            return false;
        }

        var stores = new MetadataStores(command, plan, files, clients, resources) { MovesData = true };
        var copy = new FolderCopy(clients.Folder, files.Store, bucket, target.Place, command.Output, command.Time);
        var mover = new MetadataMover(bucket, target.Place, stores) { Folder = copy };
        await mover.MoveAsync(plan.MetadataKind, MetadataStoreKind.Bucket, NewId(), ct);
        await command.Output.WriteLineAsync($"the database is now in {target.Place}; {source.Place} is retired");
        await command.Output.WriteLineAsync("start the server with these settings and --storageType remote, without --metaType");
        return true;
    }

    private async Task MoveMetadataAsync(DeploymentPlan plan, MetadataStoreKind to, CancellationToken ct)
    {
        var opener = command.OpenerOf(plan, clients, resources);
        var objects = await opener.OpenObjectsAsync(mayCreate: false, ct);
        var stores = new MetadataStores(command, plan, objects, clients, resources);
        var hasMoved = await new MetadataMover(objects.Store, opener.Place, stores).MoveAsync(plan.MetadataKind, to, NewId(), ct);
        await command.Output.WriteLineAsync($"the metadata is {(hasMoved ? "now" : "already")} in {stores.NameOf(to)}");
        await command.Output.WriteLineAsync($"start the server with these settings{ChangeOfSettings(to)}");
    }

    private string ChangeOfSettings(MetadataStoreKind to)
    {
        if (to == MetadataStoreKind.Etcd)
        {
            return " and --metaType etcd";
        }

        return command.Options.MetaType is { } chosen && DeploymentPlan.KindOf(chosen) != to ? ", but without --metaType" : "";
    }

    private long NewId() => (BitConverter.ToInt64(command.Platform.RandomBytes(sizeof(long))) & long.MaxValue) | 1;
}
