using MiniMilvus.Core.Concurrency;
using MiniMilvus.Engine.Wiring;
using MiniMilvus.Host;

namespace MiniMilvus.Maintenance.Commands;

/// <summary>The settings of a server, as the verbs need them that look at its deployment.</summary>
internal static class DeploymentSettings
{
    public static DeploymentOptions Of(HostOptions options) => new()
    {
        DataFolder = options.DataFolder,
        Bucket = options.StorageType == StorageType.Remote ? Stores.S3Of(options.Minio) : null,
        Etcd = options.MetaType == MetaType.Etcd ? options.Etcd : null,
        IsMetadataInBucket = options.ChosenMetaType is { } chosen ? chosen == MetaType.Bucket : null,
        CoordinatorAddress = options.CoordinatorAddress,
        Woodpecker = options.Woodpecker,
        SessionTimeToLive = options.Etcd.SessionTimeToLive,
        TimestampWindow = options.Coordinator.TimestampWindow,
        Backlog = Watermarks.Of(options.StreamingNode.BacklogBytesMax, options.StreamingNode.BacklogSlowFrom),
    };
}
