using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Subscriptions.Reading;
using Op = MiniMilvus.Contracts.Subscriptions.Event.Types.Op;

namespace MiniMilvus.Proxy.Subscriptions.Events;

/// <param name="Op">Insert stands for a completed import. Null if expired rows became visible again, which has no event.</param>
internal sealed record CatalogChange(Timestamp At, Op? Op, string Partition = "", KnownImport? Import = null);

/// <summary>
/// The changes that one catalog transaction makes for all shards: partitions, truncation and imports (C3). The coordinator timestamps and
/// commits them one at a time, so they appear in timestamp order. The cached catalog is refreshed before a watermark, and when the log
/// shows that it is stale.
/// </summary>
internal sealed class CatalogChanges(Catalog catalog, CollectionRecord collection, TimeProvider time)
{
    private readonly Dictionary<PartitionId, (string Name, Timestamp DroppedAt)> _partitions = [];
    private List<CatalogChange> _changes = [];
    private CollectionRecord? _indexed;
    private Timestamp _refreshedAt;
    private Timestamp _settledAt;
    private bool _isImporting;
    private bool _isDropped;

    /// <summary>The last known record, which outlives a drop.</summary>
    public CollectionRecord Collection { get; private set; } = collection;

    public KnownImports Imports { get; private set; } = new(catalog.Current, collection);

    /// <summary>Numbers the token of an event, and records the state of the metadata on which the event may depend.</summary>
    public ResumeToken Stamp(ResumeToken token)
    {
        var snapshot = catalog.Current;
        return token with { Timeline = snapshot.Timeline, Revision = snapshot.HistoryRevision, Sequence = token.Sequence + 1 };
    }

    public async ValueTask RefreshAsync(CancellationToken ct)
    {
        await catalog.FreshAsync(ct);
        Update();
    }

    /// <summary>Afterwards the record shows every change with a timestamp that was allocated before the call.</summary>
    public async ValueTask SettleAsync(CancellationToken ct)
    {
        await catalog.ExecuteAsync(new AwaitImports(Collection.Id), ct);
        await RefreshAsync(ct);
    }

    /// <summary>Makes the record recent enough to deliver the next commit or a watermark.</summary>
    public async ValueTask PrepareAsync(MergeState state, CancellationToken ct)
    {
        Update();
        var until = state.Next?.Tick ?? state.Complete;
        if (until > _refreshedAt && (state.Next is null || state.Next.Messages.Any(IsNewerThanRecord)))
        {
            await RefreshAsync(ct);
            _refreshedAt = state.Known;
        }

        if (until > _settledAt && _isImporting)
        {
            await SettleAsync(ct); // S12: an import takes its timestamp shortly before the catalog shows it.
            _settledAt = state.Known;
        }
    }

    /// <summary>The oldest change that the stream has not delivered, if it is not later than <paramref name="until"/>.</summary>
    public CatalogChange? Next(ResumeToken token, Timestamp until)
    {
        _changes.RemoveAll(change => change.At <= token.CatalogTick);
        return _changes is [var first, ..] && first.At <= until ? first : null;
    }

    /// <summary>The import of a part, unless the stream has delivered it or it will never be visible.</summary>
    public KnownImport? FindPending(PartitionId part, ResumeToken token)
    {
        var import = Imports.Find(part);
        var isKnown = _isDropped
            ? import?.VisibleAt < Timestamp.Max
            : import is not null || Imports.IsAbandoned(part, SubscriberLag.Age(token.Tick, time.GetUtcNow()));
        return !isKnown ? throw ResumeToken.TooOld("the catalog no longer knows the outcome of an import")
            : import?.VisibleAt > token.CatalogTick ? import
            : null;
    }

    /// <summary>In id order, without parts.</summary>
    public List<(PartitionId Id, string Name)> PartitionsAt(Timestamp tick) =>
    [
        .. Collection.Partitions.Where(p => !p.Id.IsPart).Select(p => (p.Id, p.Name, p.CreatedAt))
            .Concat((Collection.DroppedPartitions ?? []).Select(p => (p.Id, p.Name, p.CreatedAt)))
            .Where(p => p.CreatedAt <= tick && NameAt(p.Id, tick) is not null).Select(p => (p.Id, p.Name)).Distinct().OrderBy(p => p.Id),
    ];

    /// <summary>Null if the partition had been dropped at that tick. Its shards accept writes for a moment longer.</summary>
    public string? NameAt(PartitionId partition, Timestamp tick) => _partitions.TryGetValue(partition, out var known)
        ? known.DroppedAt > tick ? known.Name : null
        : throw Unknown(partition);

    public void RequireDropKnown(PartitionId partition)
    {
        if (!IsDropKnown(partition))
        {
            throw Unknown(partition);
        }
    }

    private static MiniMilvusException Unknown(PartitionId partition) =>
        ResumeToken.TooOld($"the catalog no longer knows the dropped partition {partition}");

    private bool IsDropKnown(PartitionId partition) =>
        partition.IsPart || (_partitions.TryGetValue(partition, out var known) && known.DroppedAt != Timestamp.Max);

    private bool IsNewerThanRecord(LogMessage message) => message.Body switch
    {
        InsertBody insert => !_partitions.ContainsKey(insert.Partition) || insert.SchemaVersion > Collection.Schema.Version,
        DeleteBody delete => delete.Partition != PartitionId.All && !_partitions.ContainsKey(delete.Partition),
        CreatePartitionBody create => !_partitions.ContainsKey(create.Partition),
        DropPartitionBody drop => !IsDropKnown(drop.Partition),
        _ => false,
    };

    private void Update()
    {
        var snapshot = catalog.Current;
        var found = snapshot.FindCollection(Collection.Id);
        (Collection, _isDropped) = (found ?? Collection, found?.State != DdlState.Created);
        if (ReferenceEquals(Collection, _indexed))
        {
            return;
        }

        _indexed = Collection;
        Imports = _isDropped ? Imports : new KnownImports(snapshot, Collection); // A drop deletes the records of imports.
        var (live, dropped) = (Collection.Partitions, Collection.DroppedPartitions ?? []);
        _isImporting = live.Any(p => p.State == DdlState.Importing);
        _partitions.Clear();
        foreach (var (id, name, droppedAt) in live.Select(p => (p.Id, p.Name, Timestamp.Max))
            .Concat(dropped.Select(p => (p.Id, p.Name, p.DroppedAt))))
        {
            _partitions[id] = (name, droppedAt);
        }

        // A truncation drops and creates every partition at one timestamp. It comes first here, and replaces those changes.
        IEnumerable<CatalogChange> changes =
        [
            .. dropped.Select(
                p => p.IsTruncated ? new CatalogChange(p.DroppedAt, Op.Truncate) : new(p.DroppedAt, Op.DropPartition, p.Name)),
            .. dropped.Select(p => new CatalogChange(p.CreatedAt, Op.CreatePartition, p.Name)),
            .. live.Where(p => !p.Id.IsPart).Select(p => new CatalogChange(p.CreatedAt, Op.CreatePartition, p.Name)),
            .. Imports.All.Select(import => new CatalogChange(import.VisibleAt, Op.Insert, import.Partition, import)),
            .. TimeToLive.Revivals(Collection).Select(at => new CatalogChange(at, Op: null)),
        ];
        _changes = [.. changes.DistinctBy(change => change.At).OrderBy(change => change.At)];
    }
}
