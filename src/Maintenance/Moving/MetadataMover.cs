using System.Buffers;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Storage.Progress;
using Mark = MiniMilvus.Storage.DeploymentMark.Mark;

namespace MiniMilvus.Maintenance.Moving;

// Each step but the second is one atomic write of the deployment's mark, so the process can be killed at any point.
//
//   step                     source     target     deployment.json    a server can use
//   1. reserve the target    active     incoming   the source         the source
//   2. copy the keys         active     incoming   the source         the source
//   3. retire the source     retired    incoming   the source         neither
//   4. record the move       retired    incoming   the target         neither
//   5. activate the target   retired    active     the target         the target
//
// Step 3 decides the move, because the source's ownership fences it: a frozen process cannot retire a source that is served again.
// Step 4 invalidates backups of the source. Every mark has the current cluster version, which earlier releases reject.
//
// If the data moves too, from a folder to a bucket, step 2 first copies the logs and files, and step 4 first retires the folder's own
// deployment.json. Until then, the bucket's is only a reservation.

/// <summary>Moves a deployment's metadata to another store. Repeating an interrupted move finishes it.</summary>
/// <param name="objects">The storage after the move.</param>
/// <param name="place">That storage, as messages name it.</param>
internal sealed class MetadataMover(IObjectStore objects, string place, IMetadataStores stores)
{
    /// <summary>Null if the data is already in the storage.</summary>
    public FolderCopy? Folder { get; init; }

    public static MiniMilvusException WrongSource(string problem) =>
        MiniMilvusException.Invalid($"{problem}. Nothing was moved: --metaType and --data must say where the metadata is now");

    /// <param name="id">Random and positive.</param>
    /// <returns>False if the metadata was already there.</returns>
    public async Task<bool> MoveAsync(MetadataStoreKind from, MetadataStoreKind to, long id, CancellationToken ct)
    {
        var stored = await ReadSourceAsync(ct);
        if (stored.Move?.To == to || from == to)
        {
            return await ActivateAsync(await stores.OwnAsync(to, ct), ct);
        }

        var source = await stores.OwnAsync(from, ct);
        stored = await ReadSourceAsync(ct); // Another move may have finished before this one became the owner.
        if (stored.Move?.To == to)
        {
            return await ActivateAsync(await stores.OwnAsync(to, ct), ct); // The put of a killed attempt can arrive this late.
        }

        var known = await DeploymentMark.FindAsync(source, ct);
        if (known?.Id == stored.Id && known.Move is { State: CopyState.Retired } decided && decided.Number > (stored.Move?.Number ?? 0))
        {
            return decided.To == to && await stores.OwnAsync(to, ct) is var copy
                && (await DeploymentMark.FindAsync(copy, ct))?.Move?.Id == decided.Id
                ? await FinishAsync(copy, stored, decided, ct)
                : throw MiniMilvusException.Invalid($"{decided.DescribeInterruption()} with the same target");
        }

        await stores.RequireCurrentAsync(from, source, ct);
        await (Folder?.RequireMovableAsync(await ReadKeysAsync(source, ct), ct) ?? Task.CompletedTask);
        var target = await stores.OwnAsync(to, ct);
        var move = new MetadataMove((known?.Move?.Number ?? 0) + 1, id, to, stores.NameOf(to), CopyState.Incoming);
        await RequireVacantAsync(target, move.Place, stored, ct);
        await stores.TakeOverAsync(from, source, ct);
        await MarkAsync(target, stored, move, ct);
        await CopyAsync(await ExportAsync(source, Encode(stored, move), ct), target, id, ct);
        await MarkAsync(source, stored, move with { State = CopyState.Retired }, ct);
        return await FinishAsync(target, stored, move, ct);
    }

    /// <summary>Only a copy that a move of this deployment left behind may be overwritten.</summary>
    private static async Task RequireVacantAsync(IMetaStore target, string name, Mark stored, CancellationToken ct)
    {
        var known = await DeploymentMark.FindAsync(target, ct);
        var content = known is null ? (await ReadKeysAsync(target, ct)).Entries is [var first, ..] ? $"the key '{first.Key}'" : null
            : known.Id != stored.Id ? $"the metadata of another deployment ({known.Id})"
            : !known.IsInactive ? "a backup or clone of this deployment's metadata"
            : null;
        if (content is not null)
        {
            throw MiniMilvusException.Invalid($"{name} already holds {content}. Nothing was moved: choose an empty folder or root path");
        }
    }

    private async Task<MetaRange> ExportAsync(IMetaStore source, byte[] reservation, CancellationToken ct)
    {
        var keys = await ReadKeysAsync(source, ct);
        try
        {
            return Folder is null ? keys : await Folder.CopyAsync(keys, reservation, ct);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
        {
            throw MiniMilvusException.Corrupted($"{e.Message}. The folder is still in use; run `minimilvus verify` on it", e);
        }
    }

    private static async Task CopyAsync(MetaRange keys, IMetaStore target, long id, CancellationToken ct)
    {
        await target.DeleteAsync((await ReadKeysAsync(target, ct)).Entries.Select(entry => entry.Key), ct);
        var (batch, bytes) = (new List<MetaOperation>(), 0);
        foreach (var put in Timelines.Export(keys, id))
        {
            // Half the limit leaves space for the comparison that fences the owner.
            var size = put.Key.Length + put.Value.Length;
            if (batch.Count == MetaLimits.OperationsMax || bytes + size > MetaLimits.TransactionBytesMax / 2)
            {
                await target.TransactAsync([], [.. batch], ct);
                (batch, bytes) = ([], 0);
            }

            batch.Add(put);
            bytes += size;
        }

        await target.TransactAsync([], [.. batch], ct);
    }

    /// <summary>Omits the mark, and keys with a lease, which belong to this process or to stopped ones.</summary>
    private static async Task<MetaRange> ReadKeysAsync(IMetaStore meta, CancellationToken ct)
    {
        var all = await meta.RangeAsync("", ct);
        return new MetaRange([.. all.Entries.Where(entry => entry.Lease == 0 && entry.Key != DeploymentMark.MetaKey)], all.Revision);
    }

    private static byte[] Encode(Mark stored, MetadataMove move) =>
        (stored with { Version = ProtocolVersion.Current, Move = move }).Encode();

    private static async Task MarkAsync(IMetaStore meta, Mark stored, MetadataMove move, CancellationToken ct) =>
        await meta.TransactAsync([], [new MetaOperation.Put(DeploymentMark.MetaKey, Encode(stored, move))], ct);

    private async Task<bool> FinishAsync(IMetaStore target, Mark stored, MetadataMove move, CancellationToken ct)
    {
        await RequireProgressAsync(Folder?.Files ?? objects, target, ct);
        await (Folder?.RetireAsync(stored, move, ct) ?? Task.CompletedTask);
        var record = new ReadOnlySequence<byte>(Encode(stored, move with { State = CopyState.Active }));
        await objects.PutAsync(DeploymentMark.ObjectKey, record, PutCondition.Always, ct);
        return await ActivateAsync(target, ct);
    }

    private async Task<bool> ActivateAsync(IMetaStore target, CancellationToken ct)
    {
        var stored = await ReadStoredAsync(ct);
        var isPending = (await DeploymentMark.FindAsync(target, ct))?.Move is { State: CopyState.Incoming } own
            && own.Id == stored.Move?.Id;
        if (!isPending && DeploymentMark.FindMismatch(stored, await target.RangeAsync(DeploymentMark.MetaKey, ct), place) is { } problem)
        {
            throw WrongSource(problem.Description);
        }

        await RequireProgressAsync(objects, target, ct);
        if (isPending && stored.Move!.To == MetadataStoreKind.Folder)
        {
            await objects.DeleteAsync(BucketLease.Key, ct); // The first start would wait for the lease of an earlier folder.
        }

        await (isPending ? MarkAsync(target, stored, stored.Move!, ct) : Task.CompletedTask);
        return isPending;
    }

    /// <summary>A server may have run on a backup of the source while the move was interrupted.</summary>
    private static async Task RequireProgressAsync(IObjectStore storage, IMetaStore meta, CancellationToken ct)
    {
        var marks = await ProgressMark.ListAsync(storage, [], ct);
        if (ProgressMark.FindUnreached(marks, ProgressMark.In(await meta.RangeAsync(ProgressMark.Prefix, ct))) is { } evidence)
        {
            throw OutdatedMetadata.Error(OutdatedMetadata.Describe(evidence));
        }
    }

    private Task<Mark> ReadSourceAsync(CancellationToken ct) => Folder?.ReadMarkAsync(ct) ?? ReadStoredAsync(ct);

    private async Task<Mark> ReadStoredAsync(CancellationToken ct) => await DeploymentMark.FindAsync(objects, ct)
        ?? throw MiniMilvusException.Invalid($"{place} holds no deployment: pass the settings with which the server runs");
}
