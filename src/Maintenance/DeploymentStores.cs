using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Maintenance;

/// <summary>How a <see cref="Deployment"/> reaches the stores that its settings name.</summary>
/// <param name="Bucket">Replaces the S3 client.</param>
/// <param name="Etcd">Replaces the etcd client.</param>
internal sealed record DeploymentStores(
    Func<string, bool> FolderExists, Func<string, IDisk> OpenFolder, IObjectStore? Bucket, IMetaStore? Etcd)
{
    public static readonly DeploymentStores Real = new(Directory.Exists, path => new RealDisk(path), null, null);
}
