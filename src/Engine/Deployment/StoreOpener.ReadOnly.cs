using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Engine.Deployment;

/// <summary>Metadata that another process may own.</summary>
/// <param name="Place">For messages.</param>
/// <param name="ReadAsync">Returns all keys, or null if that place holds no store.</param>
internal sealed record MetadataSource(string Place, Func<CancellationToken, ValueTask<MetaRange?>> ReadAsync)
{
    /// <summary>Null unless the metadata is in the bucket.</summary>
    public BucketJournal? Journal { get; init; }
}

/// <content>Opening the stores read-only: nothing is created, locked or leased, and a server may be running.</content>
internal sealed partial class StoreOpener
{
    private static readonly TimeSpan s_answerTime = TimeSpan.FromSeconds(5);
    private static readonly string[] s_dataFolders = ["logs", "meta", "objects"];

    /// <exception cref="MiniMilvusException">Invalid: no such folder or bucket; Unavailable: the bucket does not answer.</exception>
    public async Task<ObjectStorage> ViewObjectsAsync(CancellationToken ct)
    {
        if (plan.HasBucket)
        {
            var bucket = await clients.ConnectBucketAsync(mayCreate: false, ct);
            return new(new ReadOnlyObjectStore(RetryingObjectStore.ForReaders(bucket, Time)), Folder: null);
        }

        if (!s_dataFolders.Any(clients.HasFolder))
        {
            var found = platform.Folders.Exists(options.DataFolder) ? "a folder without any of them" : "none";
            throw MiniMilvusException.Invalid(
                $"--data '{options.DataFolder}': expected a data folder, with {string.Join(", ", s_dataFolders)} in it, "
                + $"found {found}; for a bucket, use --storageType remote");
        }

        var folder = new ReadOnlyDisk(clients.Folder);
        return new(LocalObjectStore.View(folder, "objects"), folder);
    }

    /// <summary>Does not reach the metadata yet, because some commands continue without it.</summary>
    /// <param name="connect">Returns the metadata that the coordinator at an address serves.</param>
    public async Task<MetadataSource> ViewMetadataAsync(Func<string, IMetaStore> connect, CancellationToken ct) => plan.Metadata switch
    {
        MetadataLocation.Folder => ViewFolder(),
        MetadataLocation.Bucket => ViewJournal(JournalIn(await clients.ConnectBucketAsync(mayCreate: false, ct))),
        MetadataLocation.Etcd => ViewEtcd(),
        MetadataLocation.Coordinator => ViewCoordinator(connect(options.CoordinatorAddress)),
        _ => throw new InvalidOperationException("the plan has not been resolved"),
    };

    private MetadataSource ViewFolder() => new(
        $"folder {options.MetaFolder}",
        async ct => clients.HasFolder("meta") ? await EmbeddedMetaReader.ReadAsync(clients.Folder, "meta", ct) : null);

    private MetadataSource ViewJournal(BucketJournal journal)
    {
        return new(StoreClients.S3Of(options.Minio).Name, ReadAsync) { Journal = journal };

        async ValueTask<MetaRange?> ReadAsync(CancellationToken ct)
        {
            var all = await journal.RangeAsync("", ct);
            return journal.Number > 0 ? all : null;
        }
    }

    private MetadataSource ViewEtcd()
    {
        var etcd = options.Etcd with { RequestTimeout = s_answerTime };
        etcd.Validate();
        return new(etcd.ToString(), async ct => await (await clients.ConnectEtcdAsync(etcd, ct)).RangeAsync("", ct));
    }

    private MetadataSource ViewCoordinator(IMetaStore remote)
    {
        return new($"the coordinator at {options.CoordinatorAddress}", ReadAsync);

        async ValueTask<MetaRange?> ReadAsync(CancellationToken ct)
        {
            using var deadline = new CancellationTokenSource(s_answerTime, Time);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, deadline.Token);
            try
            {
                return await remote.RangeAsync("", either.Token);
            }
            catch (OperationCanceledException) when (!ct.IsCancellationRequested)
            {
                throw MiniMilvusException.Unavailable($"no answer within {s_answerTime.TotalSeconds:0} s");
            }
        }
    }
}
