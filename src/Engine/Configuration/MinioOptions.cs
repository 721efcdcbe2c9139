namespace MiniMilvus.Host;

/// <summary>The bucket, for <see cref="StorageType.Remote"/>; named as Milvus names it, whatever the store.</summary>
public sealed record MinioOptions
{
    /// <summary>http://host:port or https://host:port; empty takes the provider's own.</summary>
    public string Address { get; init; } = "";

    public string BucketName { get; init; } = "minimilvus";

    /// <summary>Where in the bucket the keys begin.</summary>
    public string RootPath { get; init; } = "";

    /// <summary>Empty asks where AWS programs look: environment, profile file, the instance's role.</summary>
    public string AccessKeyId { get; init; } = "";

    public string SecretAccessKey { get; init; } = "";

    /// <summary>s3, minio, gcs, oss or generic (docs/backends.md).</summary>
    public string CloudProvider { get; init; } = "generic";

    public string Region { get; init; } = "";

    /// <summary>Creates the bucket when it does not exist.</summary>
    public bool CreateBucket { get; init; } = true;
}
