using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Segments;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Woodpecker;
using MiniMilvus.Woodpecker.Inspection;
using static System.FormattableString;

namespace MiniMilvus.Maintenance.Repair;

/// <summary>
/// Plans <c>repair segments</c>. Every segment and delete file in use is read, and its record is made to agree with the result.
/// <code>
/// intact again             no longer marked as damaged
/// damaged, in the log      marked, so that the server rebuilds it
/// damaged, not in the log  discarded, also from the forks and snapshots that share it
/// </code>
/// </summary>
internal sealed class SegmentRepair(RepairSource source)
{
    private readonly CatalogSnapshot _catalog = CatalogSnapshot.Of(source.Metadata);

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

    /// <summary>Whether no server reads the file. Rows that are not flushed yet lie above the checkpoint.</summary>
    public static bool IsObsolete(CatalogSnapshot catalog, DeleteFileRecord file) =>
        file.Inherited is null && file.Until <= catalog.CheckpointOf(file.Channel)?.Position
        && !catalog.SegmentsOf(file.Collection).Values
            .Any(s => s.State == SegmentState.Flushed && s.Channel == file.Channel && CompactionPlanner.Concerns(file, s));

    private static MetaOperation Put(SegmentRecord segment) =>
        new MetaOperation.Put(CatalogKeys.Segment(segment.Collection, segment.Id), CatalogCodec.Encode(segment));

    private static string KeyOf(DeleteFileRecord file) => CatalogKeys.DeleteFile(file.Collection, file.Channel, file.Id);

    private static MetaOperation Put(DeleteFileRecord file) => new MetaOperation.Put(KeyOf(file), CatalogCodec.Encode(file));

    private static string TimeOf(Core.Time.Timestamp tick) => $"{DateTimeOffset.FromUnixTimeMilliseconds(tick.UnixMilliseconds):u}";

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

        var known = _catalog.SegmentsOf(segment.Collection);
        if (new Lineage(known).AncestorsOf(segment).Append(segment.Id).All(id => known.GetValueOrDefault(id) is { Inherited: null })
            && await IsInLogAsync(segment.Channel, segment.Start, new[] { segment.End, segment.DeletesUntil }.Max(), ct))
        {
            return new(Consent.Change, $"DAMAGED {name}: {problem}; the server will rebuild it from the log")
            {
                Records = [Put(segment with { IsDamaged = true })],
            };
        }

        var keys = segment.Keys is { } range ? Invariant($" with keys from {range.First} to {range.Last}") : "";
        return new(Consent.DataLoss, $"LOST {name}: {problem}; discarding it loses up to {segment.Rows} rows{keys}, "
            + $"written from {TimeOf(segment.MinTick)} to {TimeOf(segment.MaxTick)}")
        {
            Records = copies.ConvertAll(s => Put(s with { State = SegmentState.Dropped, IsDamaged = false })),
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

        if (file.Inherited is null && await IsInLogAsync(file.Channel, file.From, file.Until, ct))
        {
            return new(Consent.Change, $"DAMAGED {name}: {problem}; the server will rebuild it from the log")
            {
                Records = [Put(file with { IsDamaged = true })],
            };
        }

        if (copies.TrueForAll(copy => IsObsolete(_catalog, copy)))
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

    private async Task<bool> IsInLogAsync(VChannel shard, LogPosition from, LogPosition until, CancellationToken ct)
    {
        var log = await source.Logs.InspectAsync(shard.PChannel.Name, ct);
        return log.TruncatedUntil <= from && !log.Segments.Any(s => s.Number == until.Segment && s.End < until)
            && !await RetainedLog.ReadAsync(source.Logs, log, from, ct).TakeWhile(stretch => stretch.First < until)
                .AnyAsync(stretch => stretch.IsGap || stretch.Entries.Any(IsReplaced), ct);

        bool IsReplaced(LogEntry entry) => entry.Position >= from && entry.Position < until
            && MessageCodec.Decode(entry.Bytes, entry.Position).Body is TimeTickBody { ReplacesLostEntry: true };
    }

    private bool IsUsed(CollectionId id) =>
        _catalog.FindCollection(id) is { State: not DdlState.Dropping } || _catalog.Snapshots.Values.Any(s => s.Contents.Id == id);

    private string OwnersOf(IEnumerable<CollectionId> ids) => string.Join(", ", ids.Select(id => _catalog.FindCollection(id) is { } found
        ? $"'{ShardStatus.NameOf(found)}'"
        : $"snapshot '{_catalog.Snapshots.Values.First(s => s.Contents.Id == id).Name}'"));
}
