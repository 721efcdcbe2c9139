using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Engine.Ownership;
using MiniMilvus.Maintenance.Commands;
using MiniMilvus.Maintenance.Repair;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Progress;

namespace MiniMilvus.Maintenance.Moving;

/// <summary>Owns the metadata for a move or a repair as a coordinator does, which excludes a server. It never stands by.</summary>
/// <param name="plan">Where the deployment is before the move.</param>
/// <param name="objects">Those of that plan.</param>
internal sealed class MetadataStores(
    CommandContext command, DeploymentPlan plan, ObjectStorage objects, StoreClients clients, OwnedResources resources) : IMetadataStores
{
    private readonly Dictionary<MetadataStoreKind, OwnedMetadata> _owned = [];

    /// <summary>Whether the logs and files move too.</summary>
    public bool MovesData { get; init; }

    /// <summary>A repair also owns metadata that is older than its data.</summary>
    private bool IsRepair { get; init; }

    /// <summary>A store that loses its ownership fails its next transaction, so only a change of files needs this.</summary>
    private Action? Lost { get; init; }

    public static CommandContext RequireOwnSettings(CommandContext command) => command.Options.CoordinatorAddress.Length == 0
        ? command
        : throw MiniMilvusException.Invalid("a repair needs the coordinator's own settings, without --coordinator");

    /// <summary>Deposes all nodes, and owns the metadata until the resources are disposed. Throws if a server is running.</summary>
    /// <param name="plan">The one through which the repair has read the deployment.</param>
    /// <param name="lost">Called if another process takes the metadata or the folder.</param>
    public static async Task<Takeover> TakeOverAsync(
        CommandContext command, DeploymentPlan plan, OwnedResources resources, Action lost, CancellationToken ct)
    {
        var clients = resources.Add(RequireOwnSettings(command).CreateClients());
        var opener = command.OpenerOf(plan, clients, resources, lost);
        var objects = await opener.OpenObjectsAsync(mayCreate: false, ct);
        var quiet = command with { Output = TextWriter.Null };
        var stores = new MetadataStores(quiet, plan, objects, clients, resources) { IsRepair = true, Lost = lost };
        var takeover = new Takeover(await stores.OwnAsync(plan.MetadataKind, ct), objects, opener, command, resources);
        await takeover.DeposeNodesAsync(ct);
        return takeover;
    }

    /// <summary>Applies a repair that changes no record, and can therefore run beside a server.</summary>
    public static async Task ChangeObjectsAsync(CommandContext command, DeploymentPlan plan, List<RepairStep> steps, CancellationToken ct)
    {
        await using var resources = new OwnedResources();
        var opener = command.OpenerOf(plan, resources.Add(command.CreateClients()), resources);
        var objects = await opener.OpenObjectsAsync(mayCreate: false, ct);
        await RepairStep.ApplyAsync(steps, meta: null, objects.Store, ct);
    }

    public string NameOf(MetadataStoreKind kind)
    {
        var options = command.Options;
        return kind switch
        {
            MetadataStoreKind.Folder => $"folder {options.MetaFolder}",
            MetadataStoreKind.Etcd => $"etcd {string.Join(',', options.Etcd.Endpoints)} with root path '{options.Etcd.RootPath}'",
            _ => OpenerOf(kind).Place,
        };
    }

    public async Task<IMetaStore> OwnAsync(MetadataStoreKind kind, CancellationToken ct)
    {
        await command.Output.WriteLineAsync($"locking {NameOf(kind)}");
        _owned[kind] = kind switch
        {
            MetadataStoreKind.Folder => await OpenerOf(kind).OwnFolderAsync(ct),
            MetadataStoreKind.Etcd => await OpenerOf(kind).OwnEtcdAsync(Candidate.OfOneStart(command.Options, command.Time), ct),
            _ => await OwnJournalAsync(ct),
        };
        return _owned[kind].Store;
    }

    /// <summary>A move of only the metadata changes no log, so it does not need the log stores. The next owner fences as usual.</summary>
    public async Task TakeOverAsync(MetadataStoreKind kind, IMetaStore meta, CancellationToken ct)
    {
        var takeover = new Takeover(meta, objects, OpenerOf(kind), command, resources);
        await takeover.DeposeNodesAsync(ct);
        if (MovesData)
        {
            await takeover.FenceLogsAsync(name: null, ct);
        }
    }

    public async Task RequireCurrentAsync(MetadataStoreKind kind, IMetaStore meta, CancellationToken ct)
    {
        var opener = OpenerOf(kind);
        if (await opener.FindMetadataProblemAsync(meta, objects, ct) is { } problem)
        {
            throw MetadataMover.WrongSource(problem.Description);
        }

        if (kind == MetadataStoreKind.Folder && plan.HasBucket)
        {
            // Its lease excludes a server on a copy of the folder.
            await opener.MarkProgressAsync(_owned[kind], objects, NullLogger.Instance, ct);
        }
    }

    private StoreOpener OpenerOf(MetadataStoreKind kind) => command.OpenerOf(plan.WithMetadataIn(kind), clients, resources, Lost);

    private async Task<OwnedMetadata> OwnJournalAsync(CancellationToken ct)
    {
        var opener = command.OpenerOf(plan.WithMetadataIn(MetadataStoreKind.Bucket), clients, resources);
        var journal = opener.JournalIn((await opener.OpenObjectsAsync(mayCreate: false, ct)).Store);
        var isSource = !IsRepair && plan.MetadataKind == MetadataStoreKind.Bucket;
        if (isSource && await DeploymentMark.FindAsync(journal, ct) is not { IsInactive: true })
        {
            await RequireCurrentAsync(MetadataStoreKind.Bucket, journal, ct); // The takeover would reuse the numbers of missing objects.
        }

        if (await opener.ProbeAsync(journal, ct) is { NeedsLock: true, Store: var store })
        {
            throw MiniMilvusException.Invalid(ErrorReason.NotSupported, $"{store} has no conditional puts, so it cannot hold the metadata");
        }

        return await opener.OwnJournalAsync(journal, waiting: null, RejectOwner, ct);
    }

    private void RejectOwner(string holder) => throw MiniMilvusException.Conflict(
        ErrorReason.NotReady, $"bucket '{command.Options.Minio.BucketName}' is in use by {holder}; stop it first");
}
