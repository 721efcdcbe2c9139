using System.Text.Json;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Engine.Composition;
using MiniMilvus.Engine.Ownership;
using MiniMilvus.Storage.Etcd;
using MiniMilvus.Woodpecker;

namespace MiniMilvus.Engine.ClusterView;

/// <summary>The faults that only a running process knows. The catalog has the others.</summary>
/// <param name="Timeline">Lets <c>doctor</c> recognize the server of another deployment on the same port.</param>
internal sealed record ProcessFaults(long Timeline, FaultReport[] Faults)
{
    public const string JsonPath = "/metrics/faults";
    public const string FullBucketAdvice = "raise its quota, or run `minimilvus repair space`";
    private const string SeeLog = "the node's log has the error";

    public static ProcessFaults Parse(string? json) =>
        (string.IsNullOrEmpty(json) ? null : JsonSerializer.Deserialize(json, StatisticsJson.Default.ProcessFaults)) ?? new(0, []);

    public static string JsonOf(RoleHost host) => host.Node is { } node
        ? JsonSerializer.Serialize(new(node.Catalog.Current.Timeline, [.. Find(host, node)]), StatisticsJson.Default.ProcessFaults)
        : "";

    private static IEnumerable<FaultReport> Find(RoleHost host, Node node)
    {
        if (node.Stores.Bucket is { IsFull: true })
        {
            yield return FaultReport.OfWrites("bucket", "the bucket is full", FullBucketAdvice);
        }
        else if (host.StreamingNode is not null && node.Data.Log is WoodpeckerEngine { Backend.Headroom.Rejection: not null })
        {
            yield return FaultReport.OfWrites("disk", "the disk is full", "free space, or drop data");
        }

        if (node.Stores.Etcd is { IsFull: true })
        {
            yield return FaultReport.OfWrites("etcd", OwnedMetaStore.Full, EtcdErrors.FullAdvice);
        }

        foreach (var fault in host.StreamingNode?.Rejections ?? [])
        {
            yield return fault;
        }

        foreach (var shard in host.QueryNode?.Role.FailingShards ?? [])
        {
            yield return new(FaultReport.FailingReads, shard.Name, $"query node {node.Address} cannot load all of the shard", SeeLog);
        }

        foreach (var id in host.Coordinator?.Role?.Abandoned.Failing ?? [])
        {
            yield return new(FaultReport.FailingJob, $"dropped collection {id}", "its files cannot be deleted", SeeLog);
        }
    }
}
