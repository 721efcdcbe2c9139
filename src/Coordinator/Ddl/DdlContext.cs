using System.Collections.Immutable;
using MiniMilvus.Coordinator.Snapshots;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Coordinator.Ddl;

/// <summary>What every DDL step needs: linearizable look-ups, one compare-and-set write, and the logs of a collection's shards.</summary>
internal sealed class DdlContext(IMetaStore meta, IStreamingClient streaming, IIdAllocator ids,
    Func<CancellationToken, ValueTask<Timestamp>> now, CoordinatorOptions options, TimeProvider time)
{
    public const string DefaultDatabase = "default";

    private readonly KeyedGate _shards = new();

    /// <summary>
    /// Held while the catalog is read and changed, but not while logs are written: a pchannel that is closed holds up its own collections
    /// alone. Whoever holds it waits for no other gate.
    /// </summary>
    public AsyncGate Gate { get; } = new();

    public SegmentCopies Copies { get; } = new(meta);

    public IMetaStore Meta => meta;

    public IIdAllocator Ids => ids;

    public TimeProvider Time => time;

    public CoordinatorOptions Options => options;

    public ValueTask<Timestamp> NowAsync(CancellationToken ct) => now(ct);

    public async ValueTask<MetaEntry> RequireDatabaseAsync(string database, CancellationToken ct) =>
        await meta.GetAsync(CatalogKeys.Database(database), ct)
            ?? throw MiniMilvusException.NotFound(ErrorReason.DatabaseNotFound, $"database '{database}' not found");

    /// <summary>
    /// The collection by its name, or by an alias when <paramref name="alias"/> is allowed; null when absent or not yet created.
    /// </summary>
    public async ValueTask<(CollectionRecord Record, MetaEntry Entry)?> FindAsync(
        string database, string name, bool alias, CancellationToken ct)
    {
        var named = await meta.GetAsync(CatalogKeys.CollectionName(database, name), ct);
        CollectionId? id = named is null ? null : new CollectionId(CatalogCodec.Number(named));
        if (id is null && alias && await meta.GetAsync(CatalogKeys.Alias(database, name), ct) is { } aliased)
        {
            id = CatalogCodec.Alias(aliased).Collection;
        }

        if (id is not { } found || await meta.GetAsync(CatalogKeys.Collection(found), ct) is not { } entry)
        {
            return null;
        }

        return (CatalogCodec.Collection(entry), entry);
    }

    public async ValueTask<(CollectionRecord Record, MetaEntry Entry)> RequireAsync(string database, string name, CancellationToken ct)
    {
        await RequireDatabaseAsync(database, ct);
        return await FindAsync(database, name, alias: true, ct) is { Record.State: DdlState.Created } found
            ? found
            : throw MiniMilvusException.NotFound(
                ErrorReason.CollectionNotFound, $"collection not found[database={database}][collection={name}]");
    }

    /// <summary>Changes a collection's record by compare-and-set; <see cref="CollectionRecord.UpdatedAt"/> moves with it.</summary>
    public async ValueTask<long> UpdateAsync(CollectionRecord changed, MetaEntry read, CancellationToken ct)
    {
        var result = await meta.TransactAsync(
            [new MetaCompare.ModRevision(read.Key, read.ModRevision)],
            [new MetaOperation.Put(read.Key, CatalogCodec.Encode(changed))],
            ct);
        return result.Succeeded
            ? result.Revision
            : throw MiniMilvusException.Unavailable(
                $"collection '{changed.Name}' was changed concurrently; try again");
    }

    /// <inheritdoc cref="AppendToShardsAsync(CollectionRecord, ImmutableArray{MessageBody}, CancellationToken)"/>
    public ValueTask AppendToShardsAsync(CollectionRecord collection, MessageBody body, CancellationToken ct) =>
        AppendToShardsAsync(collection, [body], ct);

    /// <summary>
    /// Appends messages to the log of every shard, to each all or none. Idempotent for DDL: its consumers take a repeated message as said
    /// once (S11).
    /// </summary>
    public ValueTask AppendToShardsAsync(CollectionRecord collection, ImmutableArray<MessageBody> bodies, CancellationToken ct) =>
        AppendToShardsAsync(collection, bodies, static (_, damage, _) => throw damage, ct);

    /// <param name="replace">Gives the shard that takes the place of one whose log is damaged, and so takes nothing.</param>
    /// <inheritdoc cref="AppendToShardsAsync(CollectionRecord, ImmutableArray{MessageBody}, CancellationToken)"/>
    public async ValueTask AppendToShardsAsync(CollectionRecord collection, ImmutableArray<MessageBody> bodies,
        Func<VChannel, MiniMilvusException, CancellationToken, ValueTask<VChannel>> replace, CancellationToken ct)
    {
        using var timeout = new CancellationTokenSource(options.DdlTimeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token);
        try
        {
            foreach (var channel in collection.Channels)
            {
                for (var to = channel; await TryAppendAsync(to, either.Token) is { } damage;)
                {
                    to = await replace(to, damage, either.Token);
                }
            }
        }
        catch (OperationCanceledException e) when (!ct.IsCancellationRequested)
        {
            throw MiniMilvusException.Unavailable($"collection '{collection.Name}': {bodies[0].Type} did not reach every shard within "
                + $"{options.DdlTimeout.TotalSeconds:0} s", e);
        }

        async ValueTask<MiniMilvusException?> TryAppendAsync(VChannel channel, CancellationToken token)
        {
            try
            {
                await streaming.AppendRepeatableAsync(channel, bodies, token);
                return null;
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
            {
                return e;
            }
        }
    }

    /// <summary>
    /// Awaits the steps that follow a stored intent. They are resumed after a failure (S11), so a step's own report that nothing was
    /// written would mislead the client.
    /// </summary>
    /// <param name="isRepeatable">Whether a retry by the client joins the operation. Otherwise the error is not retriable.</param>
    public static async ValueTask<T> AfterIntentAsync<T>(CollectionRecord collection, ValueTask<T> steps, bool isRepeatable = true)
    {
        try
        {
            return await steps;
        }
        catch (MiniMilvusException e) when (e.Kind is ErrorKind.Unavailable or ErrorKind.Fenced or ErrorKind.OutcomeUnknown
            || (e.Kind == ErrorKind.Corrupted && collection.State != DdlState.Creating)) // Such a creation is rolled back.
        {
            var cause = e.Kind == ErrorKind.Corrupted || e.Reason == ErrorReason.DiskFull ? e.Message : "a log or a store is unavailable";
            throw new MiniMilvusException(isRepeatable ? e.Kind : ErrorKind.OutcomeUnknown, e.Reason,
                $"collection '{collection.Name}': {cause}; the operation is recorded and will be completed later", e);
        }
    }

    /// <summary>Of what is written to the logs of a collection's shards: in one order, which is that of the catalog's changes.</summary>
    public ValueTask<KeyedGate.Pass> EnterShardsAsync(CollectionId collection, CancellationToken ct) =>
        _shards.EnterAsync(collection.ToString(), ct);

    public async ValueTask<CollectionRecord?> FindAsync(CollectionId id, CancellationToken ct) =>
        await meta.GetAsync(CatalogKeys.Collection(id), ct) is { } entry ? CatalogCodec.Collection(entry) : null;
}
