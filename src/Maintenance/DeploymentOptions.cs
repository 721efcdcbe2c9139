using MiniMilvus.Core.Concurrency;
using MiniMilvus.Storage.Etcd;
using MiniMilvus.Storage.S3;
using MiniMilvus.Woodpecker;

namespace MiniMilvus.Maintenance;

/// <summary>Where a deployment keeps its state, and the limits of its roles that the doctor judges by.</summary>
public sealed record DeploymentOptions
{
    /// <summary>The folder that holds what lies neither in a bucket nor in an etcd.</summary>
    public required string DataFolder { get; init; }

    /// <summary>Holds the log and the segments; null where the data folder does.</summary>
    public S3Options? Bucket { get; init; }

    /// <summary>Holds the metadata; null where the coordinator does.</summary>
    public EtcdOptions? Etcd { get; init; }

    /// <summary>Whether the bucket or the folder holds the metadata, if there is no etcd. Null searches both.</summary>
    internal bool? IsMetadataInBucket { get; init; }

    /// <summary>HOST:PORT of a coordinator that serves its metadata; empty where its data folder is read.</summary>
    public string CoordinatorAddress { get; init; } = "";

    public WoodpeckerOptions Woodpecker { get; init; } = new();

    /// <summary>How long the coordinator's ownership of an etcd outlives it.</summary>
    public TimeSpan SessionTimeToLive { get; init; }

    /// <summary>The coordinator persists timestamps so far ahead of the clock.</summary>
    public TimeSpan TimestampWindow { get; init; }

    /// <summary>Bytes above the lowest checkpoint from which a streaming node slows appends, and refuses them.</summary>
    public Watermarks Backlog { get; init; }
}
