using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.Host;
using MiniMilvus.QueryNode;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Transport;

namespace MiniMilvus.Engine.Composition;

/// <summary>The reader of the log that serves searches.</summary>
/// <param name="Searching">The pool to which background work yields.</param>
internal sealed record QueryNodeWiring(QueryNodeRole Role, IComputePool Searching)
{
    public static async Task<QueryNodeWiring> StartAsync(Node node, CoordinatorWiring coordinator, CancellationToken ct)
    {
        var (process, options) = (node.Process, node.Options);
        var searching = process.CreatePool("query", Environment.ProcessorCount + 1);
        var building = process.CreatePool("graph", options.QueryNode.GraphWorkers, BackgroundThread.Graphs, searching);
        var files = process.Hooks.SegmentFiles(Roles.QueryNode, node.Files);
        var cacheLogger = process.Logs.CreateLogger("MiniMilvus.Cache");
        var cache = await new QueryCache(options, process.Plan, process.Platform.Folders, process.Owned, cacheLogger)
            .OpenAsync(files, node.Stores.Meta, process.Memory, node.Time, ct);
        process.View.Cache = cache;
        cache?.FindObsolete =
            keys => QueryCache.FindObsolete(keys, node.Catalog.Current, node.Time.GetUtcNow() - options.DataCoord.DropTolerance);
        var labels = NodeLabels.Of(Environment.GetEnvironmentVariables());
        var seals = new LogSealRequester(node.Appender);
        var role = new QueryNodeRole(
            log: process.Hooks.QueryLog(node.QueryReads),
            catalog: node.Catalog,
            store: cache ?? files,
            coordinator: coordinator.Client,
            pool: searching,
            building: building,
            memory: process.Memory,
            time: node.Time,
            stations: process.Stations,
            loggers: process.Logs,
            options: options.QueryNode with
            {
                Address = node.SessionAddress,
                Labels = labels,
                GuaranteeAheadMax = options.Proxy.GuaranteeAheadMax,
            })
        {
            ConnectToPeer = address => new RemoteQueryNode(process.ConnectToNode(address)),
            RequestSeal = (shard, stop) => seals.RequestSealAsync(shard, shard.Collection, stop),
        };
        if (options.QueryNode.MeasuresRecall)
        {
            var scanning = process.CreatePool("recall", 1, BackgroundThread.Graphs);
            process.View.Recall = process.Owned.Add(role.MeasureRecall(scanning, new Random(node.Id.GetHashCode())));
        }

        process.View.QueryNode = role;
        process.Runner.Start("query node", process.Owned.Add(role).RunAsync);
        return new(role, searching);
    }

    /// <summary>Waits, for a limited time, until every collection that was loaded has loaded again or is known to be damaged.</summary>
    public async Task WaitForLoadAsync(Node node, CancellationToken ct)
    {
        var began = node.Time.GetTimestamp();
        foreach (var collection in node.Catalog.Current.Collections.Values.Where(c => c is { IsLoaded: true, State: DdlState.Created }))
        {
            while (!Role.IsSettled(collection.Id)
                && node.Time.GetElapsedTime(began) < HostLimits.LoadTime
                && !node.Process.Runner.Failed.IsCompleted)
            {
                await Task.Delay(HostLimits.LoadPoll, node.Time, ct);
            }
        }
    }
}
