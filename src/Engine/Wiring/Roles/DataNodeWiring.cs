using MiniMilvus.Core.Query;
using MiniMilvus.DataNode;
using MiniMilvus.Host;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Transport;

namespace MiniMilvus.Engine.Wiring;

/// <summary>The reader of the log that writes segment files.</summary>
internal static class DataNodeWiring
{
    /// <param name="queryNode">The one in this process, if any.</param>
    public static DataNodeRole Start(Node node, CoordinatorWiring coordinator, QueryNodeWiring? queryNode)
    {
        var (process, options) = (node.Process, node.Options);
        var role = new DataNodeRole(
            logReader: process.Hooks.DataLog(node.DataReads),
            coordinator: coordinator.Client,
            catalog: node.Catalog,
            objects: process.Hooks.SegmentFiles(Roles.DataNode, node.Data.Objects), // The data node does its own retries.
            flushing: process.CreatePool("flush", 1),
            compute: process.CreatePool("data", Environment.ProcessorCount, BackgroundThread.Files, queryNode?.Searching),
            seals: new LogSealRequester(node.Appender),
            graphs: process.IsAlone ? GraphsAt(node.SessionAddress) : new ReplicaGraphs(node.Catalog, GraphsAt, node.Time),
            memory: process.Memory,
            time: node.Time,
            stations: process.Stations,
            logs: process.Logs,
            options: options.DataNode with
            {
                Address = node.SessionAddress,
                PChannels = [.. coordinator.Role?.PChannels ?? []], // A remote coordinator's settings are not known.
                WritesColdIndexes = options.StorageType == StorageType.Remote,
                Compaction = options.DataCoord,
                Retention = options.Common,
            });
        process.Runner.Start("data node", process.Owned.Add(role).RunAsync);
        return role;

        IGrowingGraphs GraphsAt(string address) =>
            address == node.SessionAddress && queryNode is not null ? queryNode.Role : new RemoteQueryNode(process.ConnectToNode(address));
    }
}
