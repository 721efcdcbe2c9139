using MiniMilvus.Analysis;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Maintenance.Recovery;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using static System.FormattableString;

namespace MiniMilvus.Maintenance.Repair;

/// <summary>
/// Plans <c>repair segments</c>. Every segment and delete file in use is read, and its record is made to agree with the result, also in the
/// forks and snapshots that share it. Index files are left to the server, which rebuilds them.
/// <code>
/// intact again               no longer marked as damaged
/// damaged, something left    written again under a new name, from its intact parts and the log (D9)
/// damaged, nothing left      discarded
/// </code>
/// </summary>
internal sealed class SegmentRepair(RepairSource source)
{
    private readonly CatalogSnapshot _catalog = CatalogSnapshot.Of(source.Metadata);
    private readonly PersistedLimits _limits = new(source.Metadata);
    private long? _nextId;

    public async Task<List<RepairStep>> PlanAsync(CancellationToken ct)
    {
        var steps = new List<RepairStep?>();
        var live = _catalog.AllSegments.Where(s => s.State == SegmentState.Flushed && IsUsed(s.Collection)).OrderBy(s => s.Id).ToList();
        foreach (var copies in live.GroupBy(s => s.ManifestPath))
        {
            steps.Add(await PlanAsync([.. copies], ct));
        }

        foreach (var copies in _catalog.AllDeleteFiles.Where(f => IsUsed(f.Collection)).OrderBy(f => f.Id).GroupBy(f => f.Path))
        {
            steps.Add(await PlanAsync([.. copies], ct));
        }

        return [.. steps.OfType<RepairStep>()];
    }

    private static MetaOperation Put(SegmentRecord segment) =>
        new MetaOperation.Put(CatalogKeys.Segment(segment.Collection, segment.Id), CatalogCodec.Encode(segment));

    private static string KeyOf(DeleteFileRecord file) => CatalogKeys.DeleteFile(file.Collection, file.Channel, file.Id);

    private static MetaOperation Put(DeleteFileRecord file) => new MetaOperation.Put(KeyOf(file), CatalogCodec.Encode(file));

    private static string TimeOf(Core.Time.Timestamp tick) => $"{DateTimeOffset.FromUnixTimeMilliseconds(tick.UnixMilliseconds):u}";

    private static string DescribeLoss(SegmentRecord segment, long rows)
    {
        var keys = segment.Keys is { } range ? Invariant($" with keys from {range.First} to {range.Last}") : "";
        return $"loses up to {rows} rows{keys}, written from {TimeOf(segment.MinTick)} to {TimeOf(segment.MaxTick)}";
    }

    private static MiniMilvusException Changed(string name) =>
        MiniMilvusException.Conflict(ErrorReason.NotReady, $"{name} has changed since the repair was planned; repeat the command");

    /// <summary>Any other error ends the plan: a file that cannot be read now is not known to be lost (W11).</summary>
    private static async Task<string?> FindDamageAsync(Func<Task> read)
    {
        try
        {
            await read();
            return null;
        }
        catch (MiniMilvusException e) when (e.Kind is ErrorKind.Corrupted or ErrorKind.NotFound)
        {
            return e.Message;
        }
    }

    private async Task<RepairStep?> PlanAsync(List<SegmentRecord> copies, CancellationToken ct)
    {
        var (segment, name) = (copies[0], $"segment {copies[0].Id} of {OwnersOf(copies.Select(s => s.Collection))}");
        if (await FindDamageAsync(() => ReadAsync(segment, ct)) is not { } problem)
        {
            return !copies.Exists(s => s.IsDamaged) ? null
                : new(Consent.Change, $"RESTORED {name} is intact") { Records = copies.ConvertAll(s => Put(s with { IsDamaged = false })) };
        }

        var recovery = new SegmentRecovery(_catalog, SchemaOf(segment.Collection), source.Objects, await LogOfAsync(segment.Channel, ct));
        var recovered = await recovery.ReadAsync(segment, ct);
        if (recovered.Rows is null)
        {
            return new(Consent.DataLoss, $"LOST {name}: {problem}; discarding it {DescribeLoss(segment, segment.Rows)}")
            {
                Records = copies.ConvertAll(s => Put(s with { State = SegmentState.Dropped, IsDamaged = false })),
            };
        }

        // A plan can cover more rows than fit into memory, so it keeps only the manifest, and reads the rows again when it is applied.
        var attempt = await AllocateIdAsync(ct);
        var (manifest, path) = await WriteAsync(new MemoryObjectStore(), segment, recovered, attempt, ct);
        var keepsIndexes = recovered.IsIdentical;
        var rewritten = copies.Select(copy => Put(copy with
        {
            ManifestPath = path,
            Rows = manifest.Rows,
            Bytes = manifest.Bytes,
            MinTick = manifest.MinTick,
            MaxTick = manifest.MaxTick,
            SchemaVersion = manifest.SchemaVersion,
            IsSmall = manifest.Files[0].IsEmbedded,
            IsDamaged = false,
            Indexes = keepsIndexes ? copy.Indexes : [],
        }));
        RepairStep step = recovered.LostRows == 0
            ? new(Consent.Change, $"DAMAGED {name}: {problem}; it is written again with all its rows")
            : new(Consent.DataLoss, $"LOST {name}: {problem}; "
                + $"writing it again keeps {manifest.Rows} rows and {DescribeLoss(segment, recovered.LostRows)}");
        return step with
        {
            Records = [Reserve(attempt), .. rewritten],
            WriteFiles = async (objects, token) =>
            {
                var again = await recovery.ReadAsync(segment, token);
                if (again.Rows?.Count != manifest.Rows)
                {
                    throw Changed(name);
                }

                await WriteAsync(objects, segment, again, attempt, token);
            },
        };
    }

    private async Task<RepairStep?> PlanAsync(List<DeleteFileRecord> copies, CancellationToken ct)
    {
        var (file, name) = (copies[0], $"delete file {copies[0].Id} of {OwnersOf(copies.Select(f => f.Collection))}");
        if (await FindDamageAsync(() => DeleteFile.ReadAsync(source.Objects, file, ct).AsTask()) is not { } problem)
        {
            return !copies.Exists(f => f.IsDamaged) ? null
                : new(Consent.Change, $"RESTORED {name} is intact") { Records = copies.ConvertAll(f => Put(f with { IsDamaged = false })) };
        }

        var recovery = new DeleteRecovery(_catalog, source.Objects, await LogOfAsync(file.Channel, ct));
        if (await recovery.ReadAsync(copies, ct) is { } batch)
        {
            var id = await AllocateIdAsync(ct);
            var path = ObjectPaths.DeleteFile(batch.Collection, file.Inherited?.Channel ?? file.Channel, id);
            var rewritten = copies.Select(copy => Put(copy with
            {
                Path = path,
                From = batch.From,
                Deletes = batch.Count,
                Keys = KeyRange.Of(batch.Keys),
                IsDamaged = false,
            }));
            return new(Consent.Change, $"DAMAGED {name}: {problem}; it is written again with all its deletes")
            {
                Objects = [(path, DeleteFile.Encode(batch).ToArray())],
                Records = [Reserve(id), .. rewritten],
            };
        }

        if (copies.TrueForAll(recovery.IsObsolete))
        {
            return new(Consent.Change, $"DAMAGED {name}: {problem}; it affects no segment, and is discarded")
            {
                Records = copies.ConvertAll(f => new MetaOperation.Delete(KeyOf(f))),
            };
        }

        var keys = file.Keys is { } range ? Invariant($" from {range.First} to {range.Last}") : "";
        return new(Consent.Undelete, $"LOST {name}: {problem}; discarding it REVIVES the rows of up to {file.Deletes} keys{keys} "
            + $"that were deleted or replaced until {TimeOf(file.MaxTick)}")
        {
            Records = copies.ConvertAll(f => new MetaOperation.Delete(KeyOf(f))),
        };
    }

    private async Task ReadAsync(SegmentRecord segment, CancellationToken ct)
    {
        var reader = await SegmentReader.OpenAsync(source.Objects, segment.ManifestPath, ct);
        if (reader.Manifest.Segment != segment.StoredId)
        {
            throw MiniMilvusException.Corrupted($"{segment.ManifestPath} is the manifest of segment {reader.Manifest.Segment}");
        }

        foreach (var file in reader.Manifest.Files)
        {
            await LargeFile.VerifyColumnAsync(reader, file, known: null, ct);
        }
    }

    /// <summary>Writes the rows and their function outputs beside the damaged files, which garbage collection then deletes.</summary>
    private async Task<(SegmentManifest Manifest, string Path)> WriteAsync(
        IObjectStore objects, SegmentRecord segment, RecoveredSegment recovered, long attempt, CancellationToken ct)
    {
        var shard = segment.Inherited?.Channel ?? segment.Channel;
        var origin = new SegmentOrigin(
            segment.StoredId, shard.Collection, segment.Partition, shard, recovered.SchemaVersion, Term.None, attempt, segment.Start,
            segment.End)
        {
            Compaction = segment.CompactedFrom.IsEmpty ? null : new(segment.CompactedFrom, segment.DeletesUntil, segment.PurgedUntil),
            MayBeSmall = segment.IsSmall,
        };
        var (rows, ticks) = recovered.Rows!;
        var outputs = FunctionOutputs.Of(SchemaOf(segment.Collection), rows.Columns, rows.Count, ct);
        var complete = new RowBatch(rows.PrimaryKeyColumn.Field, [.. rows.Columns, .. outputs]);
        return await SegmentWriter.WriteAsync(objects, origin, complete, ticks, ct);
    }

    /// <summary>Metadata that is older than its data does not know the newest ids, so the names of the files count too (D1).</summary>
    private async Task<long> AllocateIdAsync(CancellationToken ct)
    {
        _nextId ??= await source.Objects.ListAsync(ObjectPaths.SegmentsRoot, ct)
            .Concat(source.Objects.ListAsync(ObjectPaths.DeletesRoot, ct))
            .Select(file => (ObjectPaths.ParseAttempt(file.Key) ?? 0) + 1).Append((long)_limits.Of(CatalogKeys.Ids))
            .MaxAsync(cancellationToken: ct);
        var id = _nextId.Value;
        _nextId = id + 1;
        return id;
    }

    private MetaOperation.Put Reserve(long id) => _limits.Raise(CatalogKeys.Ids, (ulong)id + 1);

    private async Task<StoredLog> LogOfAsync(VChannel shard, CancellationToken ct)
    {
        var logs = source.Logs;
        return new(logs, await logs.InspectAsync(shard.PChannel.Name, ct));
    }

    private CollectionSchema SchemaOf(CollectionId id) =>
        (_catalog.FindCollection(id) ?? _catalog.Snapshots.Values.First(s => s.Contents.Id == id).Contents).Schema;

    private bool IsUsed(CollectionId id) =>
        _catalog.FindCollection(id) is { State: not DdlState.Dropping } || _catalog.Snapshots.Values.Any(s => s.Contents.Id == id);

    private string OwnersOf(IEnumerable<CollectionId> ids) => string.Join(", ", ids.Select(id => _catalog.FindCollection(id) is { } found
        ? $"'{ShardStatus.NameOf(found)}'"
        : $"snapshot '{_catalog.Snapshots.Values.First(s => s.Contents.Id == id).Name}'"));
}
