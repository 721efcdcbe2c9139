using System.Collections.Immutable;
using MiniMilvus.Coordinator.Segments;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Coordinator.Ddl;

// The life of an import, and who sees its rows:
//
//   step                          the partition's parts     reads see
//   created                       -                         -
//   a proxy begins it             part 1 Importing          nothing of it; the proxy writes its rows there
//   the proxy dies; another       part 1 Dropping,          nothing of it
//   begins it                     part 2 Importing
//   some files are done           part 3 Importing, too     nothing of it; an attempt that follows drops part 3 alone
//   it ends with success          parts 2 and 3 Created     all of its rows
//
// An import that fails has its parts dropped, as any partition: an intent, a message to every shard, the commit (S11).

/// <summary>
/// The steps of imports in the catalog. Each changes the import's record and its part in one transaction (S12), and compares the part
/// that the caller writes to, so that one who was taken for dead makes nothing visible.
/// </summary>
internal sealed class ImportDdl(DdlContext context)
{
    /// <summary>Of each collection: imports under way at a time.</summary>
    private const int OpenMax = 1024;

    /// <summary>Of each collection: ended ones that stay known.</summary>
    private const int EndedKept = ImportRecord.EndedKept;

    /// <summary>
    /// So long a part stays known after its rows became visible. A query node shows what was compacted until it has the output with its
    /// indexes, and reads have to name the part until then.
    /// </summary>
    private static readonly TimeSpan s_partAge = TimeSpan.FromDays(1);

    /// <summary>Of each collection: parts that are younger, or whose rows no compaction has put into the partition yet.</summary>
    private const int PartsMax = 4096;

    /// <summary>From here on an import keeps its files in one part, so that others can begin, and an interrupted one can go on.</summary>
    private const int PartsKeptMax = PartsMax / 2;

    /// <summary>The record of an import with an idempotency key or an owner is kept at least this long (S14).</summary>
    private static readonly TimeSpan s_keyWindow = TimeSpan.FromDays(1);

    /// <summary>Per collection: imports with a key or an owner within the window.</summary>
    private const int KeyedMax = 4096;

    public async ValueTask<long> CreateAsync(CreateImport command, CancellationToken ct)
    {
        var (record, entry) = await context.RequireAsync(command.Database, command.Collection, ct);
        RequirePartition(record, command.Partition);
        var key = CatalogKeys.Import(record.Id, command.Id);
        if (await context.Meta.GetAsync(key, ct) is { } known)
        {
            return known.ModRevision;
        }

        var earlier = (await context.Meta.RangeAsync(CatalogKeys.Imports(record.Id), ct)).Entries
            .Select(e => (e.Key, e.ModRevision, Record: CatalogCodec.Import(e))).ToList();
        if (command.Key is { } given && earlier.Find(e => e.Record.Key?.Text == given.Text) is { Record: not null } first)
        {
            return first.Record.Key == given ? first.ModRevision : throw MiniMilvusException.Invalid(
                $"idempotency key: expected the request that created import {first.Record.Id}, found a different one");
        }

        if (earlier.Count(e => !e.Record.HasEnded) >= OpenMax)
        {
            throw MiniMilvusException.Unavailable(ErrorReason.RateLimited,
                $"collection '{record.Name}': {OpenMax} imports are already running; try again when one has finished");
        }

        var import = new ImportRecord(command.Id, record.Id, command.Partition, command.Files, await context.NowAsync(ct))
        {
            Options = command.Options,
            Key = command.Key,
            NamesNoPartition = command.NamesNoPartition,
            Owner = command.Requester?.User,
        };
        var kept = earlier.Where(e => e.Record is not { Key: null, Owner: null })
            .Where(e => e.Record.RequestedAt >= import.RequestedAt.Minus(s_keyWindow)).ToDictionary(e => e.Key, e => e.Record.Owner);
        command.Requester?.RequireShare(kept.Values, KeyedMax, $"imports into '{record.Name}' within a day", ErrorReason.RateLimited);
        command.Requester?.RequireShare(earlier.Where(e => !e.Record.HasEnded).Select(e => e.Record.Owner), OpenMax,
            $"unfinished imports into '{record.Name}'", ErrorReason.RateLimited);
        if (command.Key is not null && kept.Count >= KeyedMax)
        {
            throw MiniMilvusException.Unavailable(ErrorReason.RateLimited,
                $"collection '{record.Name}': expected at most {KeyedMax} imports with an idempotency key per day; try again later");
        }

        var old = earlier.Where(e => e.Record.HasEnded).OrderByDescending(e => e.Record.Id).Skip(EndedKept - 1)
            .Where(e => !kept.ContainsKey(e.Key)).Take(EndedKept);
        return await TransactAsync(
            record, [MetaCompare.IsAbsent(key), new MetaCompare.CreateRevision(entry.Key, entry.CreateRevision)],
            [new MetaOperation.Put(key, CatalogCodec.Encode(import)), .. old.Select(e => new MetaOperation.Delete(e.Key))], ct);
    }

    /// <param name="interrupted">Has what an earlier attempt wrote dropped.</param>
    public async ValueTask<long> BeginAsync(BeginImport command, Action interrupted, CancellationToken ct)
    {
        var (import, importEntry, record, entry) = await RequireAsync(command.Collection, command.Id, command.Previous, ct);
        if (import.HasEnded)
        {
            throw Lost(import.Id);
        }

        var whole = RequirePartition(record, import.Partition);
        if (!AreThere(import, record))
        {
            throw Gone(record, import); // What was truncated since must not come back with the next attempt.
        }

        var now = await context.NowAsync(ct);
        record = record with { Partitions = [.. await WithoutEmptyPartsAsync(record, now, ct)] };
        var partsMax = command.Done.IsEmpty ? PartsMax : PartsKeptMax;
        if (!whole.Id.CanHaveParts || whole.Parts >= PartitionId.PartNumberMax || record.Partitions.Count(p => p.Id.IsPart) >= partsMax)
        {
            throw MiniMilvusException.Invalid(ErrorReason.CapacityExceeded,
                $"collection '{record.Name}', partition '{whole.Name}': expected at most {PartsMax} recent or uncompacted imports "
                + $"and {PartitionId.PartNumberMax} in total; the limit is reached");
        }

        var part = new PartitionRecord(whole.Id.Part(whole.Parts + 1), whole.Name, DdlState.Importing, now)
        {
            IsReleased = whole.IsReleased,
        };
        var partitions = record.Partitions.Select(p =>
            p.Id == whole.Id ? p with { Parts = whole.Parts + 1 }
            : p.Id == import.Part && command.Done.IsEmpty ? p with { State = DdlState.Dropping }
            : p);
        var done = command.Done.IsEmpty ? import.Files[..import.FilesKept] : command.Done;
        var begun = import with
        {
            State = ImportState.Importing,
            Part = part.Id,
            Kept = command.Done.IsEmpty ? import.Kept : import.Kept.Add(import.Part),
            FilesKept = done.Length,
            Attempts = import.Attempts + 1,
            Files = [.. done, .. import.Files.Skip(done.Length).Select(f => new ImportFile(f.Paths))],
        };
        var revision = await UpdateAsync(record with { Partitions = [.. partitions, part] }, entry, begun, importEntry, ct);
        if (import.Attempts > 0 && command.Done.IsEmpty)
        {
            interrupted();
        }

        return revision;
    }

    public async ValueTask<long> ReportAsync(ReportImport command, CancellationToken ct)
    {
        var (import, importEntry, record, _) = await RequireAsync(command.Collection, command.Id, command.Part, ct);
        return import.HasEnded
            ? throw Lost(import.Id)
            : await TransactAsync(record, [new MetaCompare.ModRevision(importEntry.Key, importEntry.ModRevision)],
                [
                    new MetaOperation.Put(
                        importEntry.Key, CatalogCodec.Encode(import with { Files = command.Files, Renewals = import.Renewals + 1 })),
                ], ct);
    }

    /// <param name="interrupted">Has what a failed import wrote dropped.</param>
    public async ValueTask<long> EndAsync(EndImport command, Action interrupted, CancellationToken ct)
    {
        var (import, importEntry, record, entry) = await RequireAsync(command.Collection, command.Id, command.Part, ct);
        var state = command.Failure is null ? ImportState.Completed : ImportState.Failed;
        if (import.HasEnded)
        {
            return import.State == state ? importEntry.ModRevision : throw Lost(import.Id); // The reply was lost.
        }

        var now = await context.NowAsync(ct);
        var ended = import with { State = state, EndedAt = now, Files = command.Files, Reason = command.Failure ?? "" };
        if (command.Failure is null && !AreThere(import, record))
        {
            throw Gone(record, import);
        }

        var parts = import.Parts.ToHashSet();
        var shown = command.Failure is null ? DdlState.Created : DdlState.Dropping;
        var partitions = record.Partitions.Select(p =>
            p.State == DdlState.Importing && parts.Contains(p.Id) ? p with { State = shown, CreatedAt = now } : p);
        var revision = await UpdateAsync(record with { Partitions = [.. partitions] }, entry, ended, importEntry, ct);
        if (command.Failure is not null)
        {
            interrupted();
        }

        return revision;
    }

    /// <summary>
    /// Compactions put the rows of parts into their partition. A part has none left if no segment names it and the log has none of its rows
    /// that no data node has read yet.
    /// </summary>
    private async ValueTask<IEnumerable<PartitionRecord>> WithoutEmptyPartsAsync(
        CollectionRecord record, Timestamp now, CancellationToken ct)
    {
        var filled = (await context.Meta.RangeAsync(CatalogKeys.Segments(record.Id), ct)).Entries
            .Select(e => CatalogCodec.Segment(e).Partition).ToHashSet();
        var until = now.Minus(s_partAge);
        foreach (var channel in record.Channels)
        {
            var saved = (await CheckpointCatalog.FindAsync(context.Meta, channel, ct))?.Tick ?? Timestamp.Zero;
            until = saved < until ? saved : until;
        }

        return record.Partitions.Where(p => !p.Id.IsPart || p.State != DdlState.Created || p.CreatedAt > until || filled.Contains(p.Id));
    }

    /// <summary>Whether nobody has truncated the collection or dropped the partition since it was begun.</summary>
    private static bool AreThere(ImportRecord import, CollectionRecord record) =>
        import.Parts.All(id => record.Partitions.Any(p => p.Id == id && p.State == DdlState.Importing));

    private static PartitionRecord RequirePartition(CollectionRecord record, string name) => record.FindPartition(name)
        ?? throw MiniMilvusException.NotFound(
            ErrorReason.PartitionNotFound, $"partition not found[collection={record.Name}][partition={name}]");

    private async ValueTask<(ImportRecord Import, MetaEntry ImportEntry, CollectionRecord Record, MetaEntry Entry)> RequireAsync(
        CollectionId collection, long id, PartitionId part, CancellationToken ct)
    {
        var entry = await context.Meta.GetAsync(CatalogKeys.Collection(collection), ct);
        var importEntry = await context.Meta.GetAsync(CatalogKeys.Import(collection, id), ct);
        if (entry is null || importEntry is null || CatalogCodec.Collection(entry) is not { State: DdlState.Created } record)
        {
            throw MiniMilvusException.NotFound(ErrorReason.CollectionNotFound, $"collection not found: dropped during import {id}");
        }

        var import = CatalogCodec.Import(importEntry);
        return import.Part == part ? (import, importEntry, record, entry) : throw Lost(id);
    }

    private static MiniMilvusException Lost(long id) =>
        MiniMilvusException.Conflict(ErrorReason.Unspecified, $"import {id}: owned by another proxy, or finished");

    private static MiniMilvusException Gone(CollectionRecord record, ImportRecord import) =>
        MiniMilvusException.NotFound(ErrorReason.PartitionNotFound,
            $"collection '{record.Name}' was truncated, or its partition '{import.Partition}' dropped, while files were imported into it");

    private ValueTask<long> UpdateAsync(
        CollectionRecord record, MetaEntry entry, ImportRecord import, MetaEntry importEntry, CancellationToken ct) => TransactAsync(
            record,
            [
                new MetaCompare.ModRevision(entry.Key, entry.ModRevision),
                new MetaCompare.ModRevision(importEntry.Key, importEntry.ModRevision),
            ],
            [
                new MetaOperation.Put(entry.Key, CatalogCodec.Encode(record)),
                new MetaOperation.Put(importEntry.Key, CatalogCodec.Encode(import)),
            ], ct);

    private async ValueTask<long> TransactAsync(
        CollectionRecord record, ImmutableArray<MetaCompare> compares, ImmutableArray<MetaOperation> operations, CancellationToken ct)
    {
        var result = await context.Meta.TransactAsync(compares, operations, ct);
        return result.Succeeded
            ? result.Revision
            : throw MiniMilvusException.Unavailable($"collection '{record.Name}' was changed concurrently; try again");
    }
}
