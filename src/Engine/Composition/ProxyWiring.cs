using MiniMilvus.Core.Events;
using MiniMilvus.Core.Query;
using MiniMilvus.Engine.Machine;
using MiniMilvus.Host;
using MiniMilvus.Proxy;
using MiniMilvus.Proxy.Access;
using MiniMilvus.Proxy.Figures;
using MiniMilvus.Proxy.Import;
using MiniMilvus.Proxy.Reading;
using MiniMilvus.Proxy.Subscriptions;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Imports;
using MiniMilvus.Transport;

namespace MiniMilvus.Engine.Composition;

/// <summary>Serves clients: it sends writes to the streaming nodes and reads to the query nodes.</summary>
/// <param name="LogReadiness">Null if this process has a streaming node, whose recovery it waits for instead.</param>
internal sealed record ProxyWiring(ProxyRole Role, LogReadiness? LogReadiness)
{
    /// <param name="queryNode">The one in this process, if any.</param>
    public static async Task<ProxyWiring> StartAsync(
        Node node, CoordinatorWiring coordinator, QueryNodeWiring? queryNode, AccessControl access, AskOpenShards askOpenShards,
        CancellationToken ct)
    {
        var (process, meta) = (node.Process, node.Stores.Meta);
        var meter = new ProcessMeter(node.Address, node.SessionAddress, coordinator.Role is not null, node.Stores.Disk, node.Time);
        var log = node.CreateReader(NoStations.Instance, startsAnywhere: true);
        var role = new ProxyRole(new ProxyDependencies(
            Coordinator: coordinator.Client,
            Catalog: node.Catalog,
            Access: access,
            Streaming: node.Appender,
            QueryNodes: process.Plan.IsStandalone
                ? new SingleQueryNode(QueryNodeAt(node.SessionAddress))
                : new ReplicaRouter(node.Catalog, QueryNodeAt, node.Time),
            Files: node.Files,
            Time: node.Time,
            Stations: process.Stations,
            Loggers: process.Logs,
            Options: node.Options.Proxy)
        {
            LogEntryBytesMax = node.Options.Woodpecker.EntryBytesMax,
            ReadDeploymentId = token => DeploymentMark.FindIdAsync(meta, token),
            Imports = new ImportPlace(
                process.Hooks.Imports(await OpenImportsAsync(node, ct)), process.CreatePool("import", 1), process.Plan.IsStandalone)
            {
                Memory = process.Memory.NewQuota(Math.Min(process.Memory.BytesMax / 4, process.Memory.Messages.CallBytesMax / 4 * 3)),
            },
            Log = log,
            Room = process.Memory.Messages,
            Subscriptions = new SubscriptionSources(log, meta, process.Memory.Messages)
            {
                HasEntry = (channel, at, token) => node.Data.Log.ReadAsync(channel.Name, at, at.Next, token).AnyAsync(token),
            },
            AskOpenShards = askOpenShards,
            FindProblem = () => process.View.Health?.Readiness.Problem,
            MeasureProcess = meter.Measure,
        });
        process.Runner.Start("proxy", process.Owned.Add(role).RunAsync);
        if (node.Options.Has(Roles.StreamingNode))
        {
            return new(role, LogReadiness: null);
        }

        var readiness = new LogReadiness(node.Catalog, node.Appender, node.Time, process.Logger);
        process.Runner.Start("log readiness", readiness.RunAsync);
        return new(role, readiness);

        IQueryNode QueryNodeAt(string address) => process.Hooks.Queries(
            address == node.SessionAddress && queryNode is not null
                ? queryNode.Role
                : new RemoteQueryNode(process.ConnectToNode(address)) { Room = process.Memory.Messages });
    }

    /// <summary>Where users put the files to import. In a data folder, that place is created for them.</summary>
    private static async Task<IImportFiles> OpenImportsAsync(Node node, CancellationToken ct)
    {
        var options = node.Options;
        if (node.Process.Plan.HasBucket)
        {
            return new BucketImports(node.Files, options.Minio.BucketName) { RootPath = options.Minio.RootPath };
        }

        var folder = new FolderImports(node.Process.Platform.Folders.Open(options.DataFolder), Path.GetFullPath(options.DataFolder));
        await folder.CreateAsync(ct);
        return folder;
    }
}
