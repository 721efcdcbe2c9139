using System.Buffers.Binary;
using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Proxy.Ddl;

namespace MiniMilvus.Proxy.Writes;

// Two proxies write one new document. A has version 4, with rows on shard 0, and B has version 5, with rows on shard 1:
//
//             shard 0                           shard 1
//   round 1   A writes version 4                B writes version 5
//             B conflicts with A                A conflicts with B
//   round 2   both read the versions 4 and 5, and whichever comes first deletes version 4
//
// As for a replacement, every shard checks the condition, with or without rows, and the request ends with a round that all accept. Unlike
// a replacement, it writes its rows once: the versions decide which rows stay, so the shards need not agree on an order.
//
// A delete with a version has no rows. It writes its tombstones first, and this plan then removes what they cover.

/// <summary>A write to a collection with versions: it leaves each of its documents with the rows of the highest version (S24).</summary>
internal sealed class VersionedPlan(PlanServices services, DocumentRule rule, string partitionName, KeyedRequest? keyed) : WritePlan
{
    /// <summary>The highest version that the request has of each document. Null once it has lost, and for a delete.</summary>
    private readonly Dictionary<DocumentId, long?> _versions = [];

    /// <summary>Null for a delete.</summary>
    public IRowPlan? Rows { get; init; }

    /// <summary>The documents of a delete.</summary>
    public ImmutableArray<DocumentId> Deleted
    {
        init => _versions = value.ToDictionary(document => document, _ => (long?)null);
    }

    /// <summary>If set, the request may not remove other rows, and this is the reason.</summary>
    public string? CannotRemove { get; init; }

    public int SkippedRows { get; private set; }

    /// <summary>The tombstones of documents that have a higher version. Lifting them lets a later plain delete forget all.</summary>
    public List<Tombstone> Outlived { get; } = [];

    /// <summary>A row that is its own document concerns only its shard.</summary>
    public override bool NeedsAllShards => !rule.Name.IsPrimaryKey || Rows is null;

    public override bool ReservesTurn => true;

    /// <summary>What a receipt has recorded, or null if it is of another kind of write.</summary>
    public static (int Skipped, int Deleted)? Decode(ReadOnlyMemory<byte> result) => result.Length == 2 * sizeof(int)
        ? (BinaryPrimitives.ReadInt32LittleEndian(result.Span), BinaryPrimitives.ReadInt32LittleEndian(result.Span[sizeof(int)..]))
        : null;

    public override async ValueTask<ImmutableArray<ShardWrite>> PlanAsync(
        CollectionRecord collection, ImmutableArray<VChannel> shards, CancellationToken ct)
    {
        var partition = Catalog.WrittenPartition(collection, partitionName);
        ReplacePlan.RequireNoImport(services.Catalog, collection, partition);
        var unwritten = ShardsWithUnwrittenRows(collection);
        var draft = unwritten.IsEmpty ? null : await Rows!.DraftAsync(collection, unwritten, ct);
        var given = draft is null ? [] : rule.DocumentsOf(draft.Rows);
        foreach (var document in given.GroupBy(row => row.Id).Where(document => _versions.GetValueOrDefault(document.Key, 0) is not null))
        {
            _versions[document.Key] = document.Max(row => row.Version);
        }

        // The tombstones follow the read, so a delete that they miss conflicts with this round.
        shards = NeedsAllShards ? shards : unwritten;
        var stored = await services.Documents.ReadAsync(collection, rule, partition, shards, _versions.Keys, ct);
        var hashes = _versions.Keys.ToDictionary(document => document, document => Tombstones.HashOf(collection, partition, document));
        var tombstones = (await services.Tombstones.FindAsync(collection, hashes.Values, ct)).ToDictionary(found => found.Document);
        if (NeedsAllShards && keyed is not null && shards.Any(keyed.HasReceipt)
            && await keyed.HasEndedAsync(services.Streaming, collection.Channels, ct))
        {
            return [];
        }

        Outlived.Clear();
        var obsolete = new List<KeyedRow>();
        foreach (var (document, hash) in hashes)
        {
            obsolete.AddRange(Decide(document, stored.Rows[document], tombstones.TryGetValue(hash, out var found) ? found : null));
        }

        int[] kept = [.. Enumerable.Range(0, given.Length).Where(row => given[row].Version == _versions[given[row].Id])];
        SkippedRows = Math.Max(SkippedRows, given.Length - kept.Length);
        var rows = kept.Length == 0 ? null : kept.Length == given.Length ? draft!.Rows : draft!.Rows.Take(kept);
        var removed = KeysToRemove(obsolete, rows, stored);
        if (Rows is not null && rows is null && removed.Count == 0 && !Progress.HasWritten)
        {
            return [];
        }

        var upserts = rows is null ? [] : await draft!.PlanAsync(rows);
        var footprint = new FilterFootprint([.. FilterFootprint.Of(partition).Terms, .. hashes.Values.Select(TermOf)]);
        var removedOfShards = removed.ToLookup(key => collection.Channels[key.ShardAmong(collection.Channels.Length)]);
        return ImmutableArray.CreateRange(shards, shard =>
        {
            var keys = KeyColumns.Of(collection.Schema.PrimaryKey, removedOfShards[shard]);
            var deletes = services.Router.RouteDeletes(collection, partition, keys, matchedAt: stored.ReadAt[shard]);
            var condition = new AppendCondition(stored.ReadAt[shard], Against.PartialUpserts) { Filter = footprint };
            return ReplacePlan.Combine(shard, deletes, upserts, condition) with { Result = EncodeSkipped() };
        });
    }

    private static ulong TermOf(UInt128 document) => FilterFootprint.TermOf(operandHash: 1, (uint)document);

    /// <summary>A truncation may have dropped the rows that a shard has applied.</summary>
    private ImmutableArray<VChannel> ShardsWithUnwrittenRows(CollectionRecord collection)
    {
        var withRows = Rows is null ? [] : RepeatableIds.ShardsOf(collection, Rows.Keys).ToHashSet();
        var lost = Progress.FindLost(collection).ToList();
        return [.. collection.Channels.Where((shard, index) => withRows.Contains(index) && (!Progress.Has(shard) || lost.Contains(shard)))];
    }

    /// <summary>Decides whether the request's version of a document loses.</summary>
    /// <returns>The stored rows that lose.</returns>
    private IEnumerable<KeyedRow> Decide(DocumentId document, IEnumerable<KeyedRow> rows, Tombstone? tombstone)
    {
        var highest = rows.Select(row => (long?)row.Version).Append(_versions[document]).Max();
        if (highest <= tombstone?.Version)
        {
            highest = null;
        }
        else if (highest is not null && tombstone is not null)
        {
            Outlived.Add(tombstone.Value);
        }

        if (_versions[document] != highest)
        {
            _versions[document] = null;
        }

        // The log deletes by key, and an old release may have stored a key twice.
        return rows.Where(row => row.Version != highest)
            .ExceptBy(rows.Where(row => row.Version == highest).Select(row => row.Key), row => row.Key);
    }

    /// <param name="written">These rows replace those of their keys anyway.</param>
    private List<PrimaryKey> KeysToRemove(List<KeyedRow> obsolete, RowBatch? written, StoredDocuments stored)
    {
        if (written is not null && obsolete.Count > 0)
        {
            obsolete = [.. obsolete.ExceptBy(KeyColumns.KeysOf(written.PrimaryKeyColumn), row => row.Key)];
        }

        // A request that has written rows must finish, or a concurrent one would leave two versions.
        if (CannotRemove is null || Progress.HasWritten)
        {
            return obsolete.ConvertAll(row => row.Key);
        }

        foreach (var document in obsolete.Select(rule.DocumentOf).Distinct())
        {
            if (_versions[document] > stored.Rows[document].Max(row => row.Version))
            {
                throw MiniMilvusException.Invalid($"a higher version of document {document.Name} removes its other rows, {CannotRemove}");
            }
        }

        return [];
    }

    /// <summary>The receipt adds the number of deleted rows, which is all that a delete needs.</summary>
    private byte[] EncodeSkipped()
    {
        if (Rows is null)
        {
            return [];
        }

        var result = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32LittleEndian(result, SkippedRows);
        return result;
    }
}
