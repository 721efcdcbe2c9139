using MiniMilvus.Coordinator;
using MiniMilvus.Coordinator.Channels;
using MiniMilvus.Coordinator.Replicas;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Host;
using MiniMilvus.Segments;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Transport;
using MiniMilvus.Woodpecker.Inspection;

namespace MiniMilvus.Engine.Composition;

/// <summary>The coordinator, which is either the <paramref name="Role"/> in this process or <paramref name="Remote"/>.</summary>
internal sealed record CoordinatorWiring(ICoordinator Client, IChannelAssigner Assigner, CoordinatorRole? Role, RemoteCoordinator? Remote)
{
    /// <summary>A local coordinator accepts calls afterwards, but its background work begins with <see cref="Lead"/>.</summary>
    public static async Task<CoordinatorWiring> StartAsync(Node node, CancellationToken ct)
    {
        var (process, options, meta) = (node.Process, node.Options, node.Stores.Meta);
        if (node.Stores.Ownership is not { } ownership)
        {
            var lost = process.Runner.StopFor("coordinator session");
            var remote = new RemoteCoordinator(process.ToCoordinator, node.Time, lost, process.Logger);
            node.Catalog.Feed = new RemoteCatalogFeed(process.ToCoordinator, node.SessionAddress);
            return new(process.Hooks.Coordinator(remote, node.Catalog), remote, Role: null, remote);
        }

        await Timelines.BeginAsync(meta, node.Id & long.MaxValue, ct);
        var channels = await ChannelCount.ResolveAsync(meta, options.Coordinator, isCluster: !process.Plan.IsStandalone, ct);
        var role = new CoordinatorRole(
            meta: meta,
            objects: node.Data.Objects,
            streaming: node.Appender,
            options: options.Coordinator with
            {
                PChannels = channels,
                Compaction = options.DataCoord,
                Retention = options.Common,
                ShardsMax = options.Proxy.ShardsMax,
                FieldsMax = options.Proxy.FieldsMax,
                DimMax = options.Proxy.DimMax,
                PartitionsMax = options.Proxy.PartitionsMax,
            },
            ownership: ownership,
            probe: process.Platform.PortProbe,
            time: node.Time,
            logger: process.Logs.CreateLogger<CoordinatorRole>());
        await role.StartAsync(ct);
        role.History.LeaderElected(node.Address);
        return new(process.Hooks.Coordinator(role, node.Catalog), role, role, Remote: null);
    }

    /// <summary>Starts the work that only the leader does. Does nothing in other processes.</summary>
    public void Lead(Node node)
    {
        if (Role is null || node.Stores.Ownership is not { } ownership)
        {
            return;
        }

        var (process, runner, meta) = (node.Process, node.Process.Runner, node.Stores.Meta);
        process.Owned.Add(process.View.Lead(node.Address, Role, ownership, node.Catalog, meta, runner));
        runner.Start("coordinator", Role.RunAsync);
        var balancer = new ReplicaBalancer(meta, node.Catalog, node.Time, process.Logs.CreateLogger<ReplicaBalancer>());
        runner.Start("replica balancer", balancer.RunAsync);
        if (!process.Plan.HasBucket || node.Options.Scrub.Remote)
        {
            var reports = new DamageReports(node.Catalog, Client);
            var scrub = new Scrub(() => BeginScrub(node), reports.ReportAsync, node.Options.Scrub, node.Time, process.Logger);
            runner.Start("scrub", process.Owned.Add(scrub).RunAsync);
        }
    }

    private static Verification BeginScrub(Node node)
    {
        var (options, folders) = (node.Options, node.Process.Platform.Folders);
        var folder = node.Process.Plan.HasBucket ? null : new ReadOnlyDisk(folders.Open(options.DataFolder));
        var objects = folder is null ? node.Files : LocalObjectStore.View(folder, "objects");
        return new(
            new LogInspector(folder, objects, node.Data.LogStores, MetadataAsync, options.Woodpecker, node.Time, LogConsumers.ConsumedOf),
            new ObjectCheck(objects, MetadataAsync));

        async ValueTask<MetaRange?> MetadataAsync(CancellationToken ct) => await node.Stores.Meta.RangeAsync("", ct);
    }
}
