using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Reading;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Proxy.Ddl;

/// <summary>
/// The proxy's way to the catalog. Data requests read the cached picture and look again only when something is not there; DDL and
/// descriptions read linearizably. A command returns when this proxy's own picture shows it.
/// </summary>
internal sealed class Catalog(ICoordinator coordinator, CatalogView view, ProxyOptions options, TimeProvider time)
{
    public const string DefaultDatabase = "default";
    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(100);

    public CatalogSnapshot Current => view.Current;

    /// <inheritdoc cref="CatalogLease.RequireAsync"/>
    public ValueTask RequireLeaseAsync(CancellationToken ct) => view.RequireLeaseAsync(ct);

    /// <summary>Everything that was there when the call began.</summary>
    public ValueTask<CatalogSnapshot> FreshAsync(CancellationToken ct) => view.RefreshAsync(ct);

    /// <summary>By name or alias, from the cached picture, or from a fresh one when it is not there.</summary>
    public async ValueTask<CollectionRecord> CollectionAsync(string database, string name, CancellationToken ct) =>
        Find(view.Current, database, name) ?? await FreshCollectionAsync(database, name, ct);

    public async ValueTask<CollectionRecord> FreshCollectionAsync(string database, string name, CancellationToken ct) =>
        Require(await FreshAsync(ct), database, name);

    /// <summary>
    /// What reads at a timestamp see from now on, where that is more than the first one saw: an import takes the timestamp of its end a
    /// moment before the catalog shows its rows (S12). Null where it is the same.
    /// </summary>
    /// <param name="collection">As the read knew it.</param>
    /// <param name="names">The partitions that it named.</param>
    /// <param name="seen">What these came to.</param>
    /// <param name="at">When it ran.</param>
    public async ValueTask<ImmutableArray<PartitionId>?> PartitionsSinceAsync(
        CollectionRecord collection, IEnumerable<string> names, ImmutableArray<PartitionId> seen, Timestamp at, CancellationToken ct)
    {
        var known = view.Current.FindCollection(collection.Id) ?? collection; // An import may have begun and ended since.
        if (known.Partitions == collection.Partitions && known.Partitions.All(p => p.State != DdlState.Importing))
        {
            return null;
        }

        await AwaitImportsAsync(collection, ct);
        var now = (await FreshAsync(ct)).FindCollection(collection.Id);
        return now is not null && PartitionsToRead(now, names, at) is var partitions && partitions.Except(seen).Any() ? partitions : null;
    }

    /// <summary>Waits for the coordinator as long as other reads do. What changes nothing can be said again.</summary>
    private async ValueTask AwaitImportsAsync(CollectionRecord collection, CancellationToken ct)
    {
        for (var began = time.GetTimestamp(); ;)
        {
            try
            {
                await ExecuteAsync(new AwaitImports(collection.Id), ct);
                return;
            }
            catch (MiniMilvusException e) when (e.Kind is ErrorKind.Unavailable or ErrorKind.OutcomeUnknown)
            {
                if (time.GetElapsedTime(began) >= options.AppendTimeout)
                {
                    throw MiniMilvusException.Unavailable(
                        $"iterator over '{collection.Name}': no coordinator is available to report import status; restart the iterator", e);
                }
            }

            await Task.Delay(s_pause, time, ct);
        }
    }

    public static CollectionRecord Require(CatalogSnapshot snapshot, string database, string name)
    {
        if (name.Length == 0)
        {
            throw MiniMilvusException.Invalid("collection name: expected a name, found an empty string");
        }

        RequireDatabase(snapshot, database);
        return Find(snapshot, database, name)
            ?? throw MiniMilvusException.NotFound(
                ErrorReason.CollectionNotFound, $"collection not found[database={database}][collection={name}]");
    }

    public static CollectionRecord Require(CatalogSnapshot snapshot, string database, CollectionId id) =>
        snapshot.FindCollection(id) is { State: DdlState.Created } found && found.Database == database
            ? found
            : throw MiniMilvusException.NotFound(
                ErrorReason.CollectionNotFound, $"collection not found[database={database}][collection={id}]");

    public static CollectionRecord? Find(CatalogSnapshot snapshot, string database, string name) =>
        snapshot.FindCollection(database, name) is { State: DdlState.Created } collection ? collection : null;

    /// <summary>
    /// Iterators name the collection that they began with. Its name or alias may have moved to another since, whose rows must not follow.
    /// </summary>
    public static void RequireSame(CollectionRecord collection, RequestParams parameters)
    {
        if (parameters.Integer("collection_id") is > 0 and var began && began != collection.Id.Value)
        {
            throw MiniMilvusException.Invalid(
                $"collection_id: expected {collection.Id}, which is '{collection.Name}' now, found {began}: the alias or database may have "
                + "changed");
        }
    }

    public static void RequireDatabase(CatalogSnapshot snapshot, string database)
    {
        // The default database exists whether or not it has a record.
        if (database != DefaultDatabase && snapshot.FindDatabase(database) is null)
        {
            throw MiniMilvusException.NotFound(ErrorReason.DatabaseNotFound, $"database not found[database={database}]");
        }
    }

    public static IEnumerable<CollectionRecord> CollectionsOf(CatalogSnapshot snapshot, string database) =>
        snapshot.Collections.Values.Where(c => c.Database == database && c.State == DdlState.Created)
            .OrderBy(c => c.Name, StringComparer.Ordinal);

    public static PartitionRecord Partition(CollectionRecord collection, string name) => collection.FindPartition(name)
        ?? throw (collection.Schema.PartitionKey is null
            ? NoPartition(collection, name)
            : MiniMilvusException.Invalid(
                $"not support manually specifying the partition names if partition key mode is used: found '{name}'"));

    /// <summary>The partition that gets the rows of a write: the named one, or else the default one.</summary>
    public static PartitionId WrittenPartition(CollectionRecord collection, string name) =>
        Partition(collection, name.Length > 0 ? name : CollectionRecord.DefaultPartition).Id;

    private static MiniMilvusException NoPartition(CollectionRecord collection, string name) =>
        MiniMilvusException.NotFound(ErrorReason.PartitionNotFound,
            $"partition not found[collection={collection.Name}][partition={name}]: "
            + $"expected one of {string.Join(", ", PartitionsOf(collection).Select(p => p.Name))}");

    /// <summary>The partitions that a read sees: those named, or all that are loaded; none = every partition.</summary>
    /// <param name="exactly">The timestamp that the read is bound to, where it is to see what others saw there before.</param>
    public static ImmutableArray<PartitionId> PartitionsToRead(
        CollectionRecord collection, IEnumerable<string> names, Timestamp? exactly = null)
    {
        if (names.All(n => n.Length == 0) && !collection.Partitions.Any(p => p.IsReleased))
        {
            return AllPartitions(collection, exactly);
        }

        var named = names.Where(n => n.Length > 0).Select(n => Partition(collection, n)).DistinctBy(p => p.Id).ToList();
        if (named.Find(p => p.IsReleased) is { } released)
        {
            throw MiniMilvusException.Invalid(ErrorReason.PartitionNotLoaded,
                $"partition not loaded[collection={collection.Name}][partition={released.Name}]; load it first");
        }

        if (named.Count > 0)
        {
            return [.. named.SelectMany(p => WithParts(collection, p.Id, exactly))];
        }

        // When the only loaded one has been dropped, a read sees nothing, which is not everything.
        var loaded = Readable(collection, exactly).Where(p => !p.IsReleased).Select(p => p.Id).ToList();
        return loaded.Count > 0 ? [.. loaded] : [default];
    }

    /// <summary>
    /// For a read of all rows: none = every partition, but no imported part. Those are named beside <see cref="PartitionId.All"/>, so that
    /// every shard shows all of an import or nothing (S12), and partitions that this proxy has not heard of. While some are dropped, the
    /// others are named alone, so that it sees all or none of a truncated collection.
    /// </summary>
    /// <param name="exactly">The timestamp that the read is bound to, if any.</param>
    public static ImmutableArray<PartitionId> AllPartitions(CollectionRecord collection, Timestamp? exactly = null) =>
        collection.Partitions.Any(p => p.State == DdlState.Dropping) ? [.. Readable(collection, exactly).Select(p => p.Id)]
        : collection.Partitions.Any(p => p.Id.IsPart) ? [PartitionId.All, .. Readable(collection, exactly).Select(p => p.Id)]
        : [];

    /// <summary>A partition and what was imported into it.</summary>
    public static ImmutableArray<PartitionId> WithParts(CollectionRecord collection, PartitionId partition, Timestamp? exactly = null) =>
        [.. Readable(collection, exactly).Select(p => p.Id).Where(id => id.Whole == partition)];

    private static IEnumerable<PartitionRecord> Readable(CollectionRecord collection, Timestamp? exactly) =>
        collection.Partitions.Where(p => p.State == DdlState.Created && (!p.Id.IsPart || exactly is not { } at || p.CreatedAt <= at));

    /// <summary>Flushed segments, those of dropped partitions left out: they may stay for a while.</summary>
    public static IEnumerable<SegmentRecord> FlushedSegments(CatalogSnapshot snapshot, CollectionRecord collection)
    {
        var partitions = Readable(collection, null).Select(p => p.Id).ToHashSet();
        return snapshot.SegmentsOf(collection.Id).Values.Where(s => s.State == SegmentState.Flushed && partitions.Contains(s.Partition));
    }

    public static IEnumerable<PartitionRecord> PartitionsOf(CollectionRecord collection) =>
        collection.Partitions.Where(p => p.State == DdlState.Created && !p.Id.IsPart);

    /// <summary>Only then can a key have several rows (S17).</summary>
    public static bool HasSeveralPartitions(CollectionRecord collection) =>
        collection.Partitions.Length > 1 && PartitionsOf(collection).Skip(1).Any();

    /// <summary>
    /// The collection's schema once it is newer than a version. Its shards know a new one a moment before the catalog has it (S11).
    /// </summary>
    public async ValueTask<CollectionSchema> SchemaAfterAsync(CollectionId id, int version, CancellationToken ct)
    {
        using var timeout = new CancellationTokenSource(options.DdlTimeout, time);
        using var bounded = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token);
        try
        {
            var snapshot = await view.RefreshAsync(bounded.Token);
            while (snapshot.FindCollection(id) is { } collection)
            {
                if (collection.Schema.Version > version)
                {
                    return collection.Schema;
                }

                snapshot = await view.ChangedAsync(id, snapshot.Revision, bounded.Token);
            }
        }
        catch (OperationCanceledException e) when (!ct.IsCancellationRequested)
        {
            throw MiniMilvusException.Unavailable($"collection {id}: the schema change did not complete within {options.DdlTimeout}", e);
        }

        throw MiniMilvusException.NotFound(ErrorReason.CollectionNotFound, $"collection not found: {id} was dropped");
    }

    /// <summary>Waits until this proxy's picture shows something; so long as a command may take.</summary>
    /// <param name="late">What to say when it does not.</param>
    public async ValueTask<CatalogSnapshot> UntilAsync(Func<CatalogSnapshot, bool> shows, string late, CancellationToken ct)
    {
        using var timeout = new CancellationTokenSource(options.DdlTimeout, time);
        using var bounded = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token);
        try
        {
            var snapshot = view.Current;
            while (!shows(snapshot))
            {
                snapshot = await view.ChangedAsync(snapshot.Revision, bounded.Token);
            }

            return snapshot;
        }
        catch (OperationCanceledException e) when (!ct.IsCancellationRequested)
        {
            throw MiniMilvusException.OutcomeUnknown($"{late} than {options.DdlTimeout}", e);
        }
    }

    /// <summary>Carries a command out and waits until this proxy's picture shows it.</summary>
    public async ValueTask ExecuteAsync(DdlCommand command, CancellationToken ct)
    {
        using var timeout = new CancellationTokenSource(options.DdlTimeout, time);
        using var bounded = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token);
        try
        {
            var revision = await coordinator.ExecuteAsync(command, bounded.Token);
            await view.WaitForRevisionAsync(revision, bounded.Token);
        }
        catch (OperationCanceledException e) when (!ct.IsCancellationRequested)
        {
            throw MiniMilvusException.OutcomeUnknown($"{command.GetType().Name}: did not complete within {options.DdlTimeout}", e);
        }
    }
}
