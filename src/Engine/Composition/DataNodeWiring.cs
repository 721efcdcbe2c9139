using System.Collections.Concurrent;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.DataNode;
using MiniMilvus.Engine.Links;
using MiniMilvus.Host;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Transport;

namespace MiniMilvus.Engine.Composition;

/// <summary>The reader of the log that writes segment files.</summary>
internal static class DataNodeWiring
{
    /// <param name="queryNode">The one in this process, if any.</param>
    public static DataNodeRole Start(Node node, CoordinatorWiring coordinator, QueryNodeWiring? queryNode)
    {
        var (process, options) = (node.Process, node.Options);
        var remotes = new ConcurrentDictionary<string, RemoteQueryNode>();
        var role = new DataNodeRole(
            logReader: process.Hooks.DataLog(node.DataReads),
            coordinator: coordinator.Client,
            catalog: node.Catalog,
            objects: process.Hooks.SegmentFiles(Roles.DataNode, node.Data.Objects), // The data node does its own retries.
            flushing: process.CreatePool("flush", 1),
            compute: process.CreatePool("data", Environment.ProcessorCount, BackgroundThread.Files, queryNode?.Searching),
            seals: new LogSealRequester(node.Appender),
            graphs: process.Plan.IsStandalone ? GraphsAt(node.SessionAddress) : new ReplicaGraphs(node.Catalog, GraphsAt, node.Time),
            memory: process.Memory,
            time: node.Time,
            stations: process.Stations,
            logs: process.Logs,
            options: options.DataNode with
            {
                Address = node.SessionAddress,
                PChannels = [.. coordinator.Role?.PChannels ?? []], // A remote coordinator's settings are not known.
                WritesColdIndexes = process.Plan.HasBucket,
                Compaction = options.DataCoord,
                Retention = options.Common,
                LogSegmentAgeMax = options.Woodpecker.SegmentAgeMax,
            })
        {
            FindServed = FindServedAsync,
        };
        process.Runner.Start("data node", process.Owned.Add(role).RunAsync);
        return role;

        RemoteQueryNode RemoteAt(string address) => remotes.GetOrAdd(address, _ => new(process.ConnectToNode(address)));

        IGrowingGraphs GraphsAt(string address) =>
            address == node.SessionAddress && queryNode is not null ? queryNode.Role : RemoteAt(address);

        async Task<HashSet<SegmentId>> FindServedAsync(CollectionRecord collection, CancellationToken ct)
        {
            var (view, served) = (node.Catalog.Current, new HashSet<SegmentId>());
            var addresses = collection.Channels.SelectMany(c => view.ReplicasOf(c)).Select(r => view.Sessions[r.NodeId].Address).Distinct();
            foreach (var address in process.Plan.IsStandalone ? [node.SessionAddress] : addresses)
            {
                using var timeout = new CancellationTokenSource(LinkMonitor.ProbeTimeout, node.Time);
                using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token);
                IQueryNode peer = address == node.SessionAddress && queryNode is not null ? queryNode.Role : RemoteAt(address);
                try
                {
                    served.UnionWith((await peer.GetLoadStatusAsync(collection.Id, either.Token)).Segments.Select(s => s.Id));
                }
                catch (OperationCanceledException) when (!ct.IsCancellationRequested)
                {
                    throw MiniMilvusException.Unavailable($"query node {address} did not list its segments in time");
                }
            }

            return served;
        }
    }
}
