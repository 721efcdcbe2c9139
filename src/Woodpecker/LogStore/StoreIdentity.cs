using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Woodpecker.LogStore;

/// <summary>
/// A log store's identity: an id and an epoch, both stored on its disk. A wiped disk has no id, so it becomes a new store. The epoch is
/// raised first on disk and then in the metadata, so a disk with a lower epoch than the metadata must have been rolled back, and is
/// rejected.
/// </summary>
public sealed class StoreIdentity
{
    private const string FileName = "STORE";
    private readonly IDisk _disk;
    private readonly IMetaStore _meta;
    private StoreFile _file;

    private StoreIdentity(IDisk disk, IMetaStore meta, StoreFile file) => (_disk, _meta, _file) = (disk, meta, file);

    /// <summary>The id of the store's disk.</summary>
    public string Id => _file.Id;

    /// <summary>The metadata key of the store's session.</summary>
    public string SessionKey => StoreJson.Sessions + Id;

    /// <summary>Loads the identity from the disk and checks it against the metadata, or creates an identity if the disk is new.</summary>
    /// <param name="newId">The id to assign if the disk has none.</param>
    /// <exception cref="MiniMilvusException">
    /// Invalid: the disk belongs to another deployment or a removed store. Corrupted: the disk was rolled back.
    /// </exception>
    public static async ValueTask<StoreIdentity> OpenAsync(IDisk disk, IMetaStore meta, string newId, CancellationToken ct)
    {
        var deployment = await DeploymentMark.FindIdAsync(meta, ct) ?? throw MiniMilvusException.Unavailable(
            "log store: expected the deployment's id in the metadata, found none yet; is its server running?");
        if (!await disk.ExistsAsync(FileName, ct))
        {
            if ((await disk.ListFoldersAsync("logs", ct)).Count > 0)
            {
                throw MiniMilvusException.Corrupted(
                    $"log store: expected the file {FileName} beside its logs, found none; with an empty folder it starts as a new store");
            }

            var identity = new StoreIdentity(disk, meta, new StoreFile(newId, deployment, 0));
            await identity.WriteAsync(identity._file, ct);
            return identity;
        }

        var file = await ReadAsync(disk, ct);
        if (file.Deployment != deployment)
        {
            throw MiniMilvusException.Invalid(
                $"log store {file.Id}: its folder belongs to deployment {file.Deployment}, expected {deployment} (from the metadata)");
        }

        var registered = await FindAsync(meta, file.Id, ct);
        // Epoch 1 without a record is allowed: the store may have crashed during its first registration, after writing to its disk.
        if (registered is null && file.Epoch > 1)
        {
            throw MiniMilvusException.Invalid($"log store {file.Id}: no longer registered in the metadata: "
                + $"expected a record of epoch {file.Epoch} or below; with an empty folder it starts as a new store");
        }

        return registered?.Epoch > file.Epoch
            ? throw MiniMilvusException.Corrupted($"log store {file.Id}: expected epoch {registered.Epoch} or later on its disk, "
                + $"found {file.Epoch}: the disk was rolled back, and acknowledged entries may be lost. "
                + "With an empty folder it starts as a new store; the other stores hold copies of its data")
            : new StoreIdentity(disk, meta, file);
    }

    /// <summary>Raises the epoch and publishes the store's status. Throws Fenced if another process uses this identity.</summary>
    public async ValueTask PublishAsync(string address, string zone, bool isFull, bool isDraining, CancellationToken ct)
    {
        var next = _file with { Epoch = _file.Epoch + 1 };
        try
        {
            await WriteAsync(next, ct); // Write to disk first, so that only a rollback can leave the disk's epoch behind the metadata's.
        }
        catch (IOException e)
        {
            throw DiskErrors.ToUnavailable(e, $"log store {Id}"); // A store with a full disk can still serve reads.
        }

        var key = StoreJson.Stores + Id;
        var record = new StoreRecord(Id, address, zone, next.Epoch, isFull, isDraining) { Protocol = ProtocolVersion.Current };
        while (true)
        {
            var found = await _meta.GetAsync(key, ct);
            // A record with this epoch and address is our own earlier write, whose reply was lost.
            if (found is not null && StoreJson.ReadStore(key, found.Value.Span) is var existing
                && (existing.Epoch > next.Epoch || (existing.Epoch == next.Epoch && existing.Address != address)))
            {
                throw MiniMilvusException.Fenced($"log store {Id}: another process uses its identity; was its folder copied?");
            }

            var put = new MetaOperation.Put(key, StoreJson.Write(record));
            if ((await _meta.TransactAsync([new MetaCompare.ModRevision(key, found?.ModRevision ?? 0)], [put], ct)).Succeeded)
            {
                _file = next;
                return;
            }
        }
    }

    private static async ValueTask<StoreRecord?> FindAsync(IMetaStore meta, string id, CancellationToken ct) =>
        await meta.GetAsync(StoreJson.Stores + id, ct) is { } entry ? StoreJson.ReadStore(entry.Key, entry.Value.Span) : null;

    private static async ValueTask<StoreFile> ReadAsync(IDisk disk, CancellationToken ct)
    {
        await using var file = await disk.OpenAsync(FileName, DiskOpenMode.Read, ct);
        var bytes = new byte[file.Length];
        return StoreJson.ReadFile(FileName, bytes.AsSpan(0, await file.ReadAtAsync(0, bytes, ct)));
    }

    private async ValueTask WriteAsync(StoreFile next, CancellationToken ct)
    {
        const string TemporaryName = FileName + ".next";
        await using (var file = await _disk.OpenAsync(TemporaryName, DiskOpenMode.OpenOrCreate, ct))
        {
            await file.SetLengthAsync(0, ct);
            await file.WriteAtAsync(0, StoreJson.Write(next), ct);
            await file.FlushAsync(ct);
        }

        await _disk.RenameAsync(TemporaryName, FileName, ct);
        await _disk.FlushDirectoryAsync("", ct);
    }
}
