using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Engine.Machine;
using MiniMilvus.Host;
using MiniMilvus.Storage.Cache;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Etcd;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Storage.S3;

namespace MiniMilvus.Engine.Deployment;

/// <summary>
/// The data folder and the clients of the bucket and etcd that the settings name. Each is created at its first use, so a process touches
/// only what its <see cref="DeploymentPlan"/> needs. Calls must not overlap.
/// </summary>
internal sealed class StoreClients(HostOptions options, Platform platform, ServerHooks hooks) : IDisposable
{
    private readonly List<IDisposable> _created = [];
    private IObjectStore? _bucket = hooks.Bucket;
    private IMetaStore? _etcd = hooks.SharedMeta;

    public TimeProvider Time => platform.Time;

    /// <summary>Creates the data folder if it is missing.</summary>
    public IDisk Folder => field ??= platform.Folders.Open(options.DataFolder);

    public static S3Options S3Of(MinioOptions minio) => new()
    {
        Profile = S3Profile.Parse(minio.CloudProvider),
        Endpoint = minio.Address.Length == 0 ? null : ParseAddress(minio.Address),
        Region = minio.Region.Length == 0 ? null : minio.Region,
        Bucket = minio.BucketName,
        RootPath = minio.RootPath,
        CreatesBucket = minio.CreateBucket,
        Credentials = minio.AccessKeyId.Length == 0 && minio.SecretAccessKey.Length == 0
            ? null
            : new S3Credentials(minio.AccessKeyId, minio.SecretAccessKey),
    };

    /// <param name="name">Relative to the data folder.</param>
    public bool HasFolder(string name) => platform.Folders.Exists(Path.Combine(options.DataFolder, name));

    /// <param name="mayCreate">False if the deployment is known to exist, so that a missing bucket is a mistyped name.</param>
    public async ValueTask<IObjectStore> ConnectBucketAsync(bool mayCreate, CancellationToken ct) =>
        _bucket ??= await OpenS3Async(mayCreate, ct);

    public async ValueTask<IMetaStore> ConnectEtcdAsync(EtcdOptions etcd, CancellationToken ct) =>
        _etcd ??= Keep(await EtcdMetaStore.OpenAsync(etcd, Time, ct));

    public void Dispose() => _created.ForEach(client => client.Dispose());

    private static Uri ParseAddress(string text) => Uri.TryCreate(text, UriKind.Absolute, out var address)
        ? address
        : throw MiniMilvusException.Invalid($"setting Minio:Address: expected http://host:port or https://host:port, found '{text}'");

    /// <summary>This is a separate method so that Native AOT can compile the caller without the optional S3 package.</summary>
    private async Task<IObjectStore> OpenS3Async(bool mayCreate, CancellationToken ct)
    {
        var client = S3Of(options.Minio) with { CreatesBucket = options.Minio.CreateBucket && mayCreate };
        if (options.Has(Roles.QueryNode))
        {
            // Cache misses must not take the connections that the log needs.
            client = client with { ConnectionsMax = client.ConnectionsMax + CachingObjectStore.RequestsMax };
        }

        return Keep(await S3ObjectStore.OpenAsync(client, Time, ct));
    }

    private T Keep<T>(T client)
        where T : IDisposable
    {
        _created.Add(client);
        return client;
    }
}
