using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Time;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Storage.Progress;
using MiniMilvus.Woodpecker.Inspection;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Maintenance.Repair;

/// <summary>
/// Plans <c>repair metadata</c>, which accepts metadata that is older than its data (D2), as in a copy of a running server's folder. The
/// copy is <i>sound</i> if every file that the metadata names is intact and the logs continue from its checkpoints. A server then replays
/// them as after a crash, provided that it issues no id or timestamp that the newer data already has.
/// </summary>
internal sealed class MetadataRepair(RepairSource source)
{
    /// <summary>Covers the ids that were issued but left no trace, such as the rest of an allocator's window.</summary>
    private const long IdMargin = 1 << 24;
    private const string UseBackup = "save each collection with `minimilvus backup`, and restore it into a new deployment";

    private readonly CatalogSnapshot _catalog = CatalogSnapshot.Of(source.Metadata);
    private readonly PersistedLimits _limits = new(source.Metadata);
    private readonly List<RepairStep> _steps = [];
    private readonly List<(string Key, byte[]? Content)> _outdated = [];
    private Timestamp _lastTick;
    private long _lastId, _rows;

    public async Task<List<RepairStep>> PlanAsync(CancellationToken ct)
    {
        var (marks, counters) = (await ProgressMark.ListAsync(source.Objects, [], ct), ProgressMark.In(source.Metadata));
        var (stored, own) = (await DeploymentMark.FindAsync(source.Objects, ct), DeploymentMark.Find(source.Metadata));
        if (own is not null && stored?.Id != own.Id && marks is [.., var newest] && counters.Exists(c => c.Owner == newest.Owner))
        {
            _steps.Add(new(Consent.Change, $"REPLACED {DeploymentMark.ObjectKey} is not that of this data; it is written again")
            {
                Objects = [(DeploymentMark.ObjectKey, own.Encode())],
            });
        }
        else if (stored is not null && DeploymentMark.FindMismatch(stored, source.Metadata, "this storage") is { } mismatch)
        {
            return [new(Consent.Impossible, $"FOREIGN {mismatch.Description}")];
        }

        var renamed = _steps.ToList();
        var evidence = ProgressMark.FindUnreached(marks, counters) ?? await FindUnrecordedAsync(source, ct);
        await foreach (var log in source.Logs.InspectAllAsync(ct))
        {
            await AdoptSegmentsAsync(log, ct);
        }

        var adopted = source.After(_steps);
        if (await FindUnrecordedAsync(adopted, ct) is { } unrecorded)
        {
            return [new(Consent.Impossible, $"UNSOUND {unrecorded}; {UseBackup}")];
        }

        var hidden = new HiddenData(_catalog);
        await foreach (var log in adopted.Logs.InspectAllAsync(ct))
        {
            if (await adopted.Logs.ContinuesOnLogStoresAsync(log, ct))
            {
                return [new(Consent.Impossible, $"UNSOUND log '{log.Name}' has later segments on the log stores; {UseBackup}")];
            }

            await ReplayAsync(adopted.Logs, log, hidden, ct);
        }

        evidence ??= marks.Count == 0 ? hidden.Evidence : null;
        if ((evidence ?? (_lastId >= (long)_limits.Of(CatalogKeys.Ids) ? $"a log has the id {_lastId}" : null)) is not { } reason)
        {
            return renamed;
        }

        _steps.AddRange(hidden.Plan(_lastTick));
        _steps.AddRange(await new SegmentRepair(adopted).PlanAsync(ct));
        await RemoveNewerFilesAsync(ct);
        _steps.AddRange(hidden.Expirations());
        var nextId = Math.Max(_limits.Of(CatalogKeys.Ids), (ulong)_lastId) + (ulong)(_rows + IdMargin);
        _steps.Add(new(Consent.Change, $"OLDER {reason}. Accepting it keeps its {_catalog.Collections.Count} collections, "
            + $"{_catalog.Aliases.Count} aliases and its users; later changes to names, properties, snapshots and access are undone")
        {
            Objects = _outdated,
            Records =
            [
                _limits.Raise(CatalogKeys.Ids, nextId),
                .. OldNodes.Depose(source.Metadata, (long)nextId, terms: IdMargin), // Including those that this metadata does not know.
                _limits.Raise(CatalogKeys.Tso, Math.Max(_limits.Of(CatalogKeys.Tso), _lastTick.Value + 1)),
                .. marks.Where(m => !counters.Exists(m.IsReachedBy)).GroupBy(m => m.MetaKey, m => m.Count)
                    .Select(mark => new MetaOperation.Put(mark.Key, CatalogCodec.Encode(mark.Max()))),
            ],
        });
        return _steps;
    }

    private static ValueTask<string?> FindUnrecordedAsync(RepairSource state, CancellationToken ct) =>
        StaleLogMetadata.FindAsync(ReadOnlyMetaStore.Of(state.Metadata), state.Objects, state.Folder, findsUnknown: true, ct);

    /// <summary>Records the log's newer segments as open, so that the next owner decides their ends.</summary>
    private async Task AdoptSegmentsAsync(LogInspection log, CancellationToken ct)
    {
        var records = LogRecords.Of(log.Name, source.Metadata);
        if (records.Log is not { } record || _catalog.AssignmentOf(new PChannel(log.Name)) is not { } assignment
            || records.Segments.Values.MaxBy(s => s.Number) is not { Replicas: null, FencingToken: null } last
            || log.Segments.Where(s => s.Number > last.Number).ToList() is not [.., var newest] newer
            || log.Segments.Count(s => s.Number >= last.Number && s.FileBytes is not null) != newest.Number - last.Number + 1)
        {
            return;
        }

        // In a bucket, log compaction may have replaced a segment's blocks with a sealed copy. Recorded as open, it would seem empty.
        foreach (var open in log.Segments.Where(s => source.Folder is null && s.Number >= last.Number && s.End is null))
        {
            var blocks = source.Logs.BlocksAsync(log, open with { State = nameof(LogSegmentState.Active) }, payloads: false, ct);
            if (!await blocks.AnyAsync(block => block.Verdict == BlockVerdict.Intact, ct))
            {
                return;
            }
        }

        var (changes, epoch) = (new List<MetaOperation>(), last.Epoch);
        foreach (var segment in newer)
        {
            epoch = Math.Max(epoch, (await source.Logs.BlocksAsync(log, segment, payloads: false, ct).FirstOrDefaultAsync(ct))?.Epoch ?? 0);
            changes.Add(new MetaOperation.Put(LogKeys.Segment(log.Name, segment.Number),
                RecordJson.Write(new LogSegmentRecord(segment.Number, LogSegmentState.Active, LastEntry: -1, epoch, last.WriterId))));
        }

        var term = new Term(Math.Max(epoch, assignment.Term.Value));
        _steps.Add(new(Consent.Change, $"NEWER log '{log.Name}' has {newer.Count} more segments; their entries are kept")
        {
            Records =
            [
                new MetaOperation.Put(CatalogKeys.Assignment(assignment.Channel), CatalogCodec.Encode(assignment with { Term = term })),
                new MetaOperation.Put(LogKeys.Log(log.Name), RecordJson.Write(record with { Epoch = term.Value })),
                .. changes,
            ],
        });
    }

    private async Task ReplayAsync(LogInspector logs, LogInspection log, HiddenData hidden, CancellationToken ct)
    {
        var (last, newerDdl) = (Timestamp.Zero, default(LogMessage));
        await foreach (var (message, _, problem) in new LogReplay(logs, log).ReadAsync(log.TruncatedUntil ?? default, LogPosition.Max, ct))
        {
            _steps.AddRange(problem is null ? [] : [new(Consent.DataLoss, $"LOST {problem}; run `minimilvus repair log` afterwards")]);
            last = message?.CommitTick ?? last;
            if (message is not { Channel: { } shard, Body: var body })
            {
                continue;
            }

            _lastId = Math.Max(_lastId, body is CreateSegmentBody created ? created.Segment.Value : shard.Collection.Value);
            _rows += (body as InsertBody)?.Rows.Count ?? 0;
            if (!(message.Position < _catalog.CheckpointOf(shard)?.Position))
            {
                hidden.Add(shard.Collection, body);
                newerDdl ??= _catalog.FindCollection(shard.Collection) is { } known && IsNewerDdl(body, known) ? message : null;
            }
        }

        _lastTick = Timestamp.Later(_lastTick, last);
        _outdated.AddRange(await RepairStep.ForgetAfterAsync(source.Objects, new PChannel(log.Name), last, ct));
        if (newerDdl is { Channel.Collection: var changed })
        {
            _steps.Add(new(Consent.Impossible, $"UNSOUND log '{log.Name}' changes the definition of '{_catalog.Collections[changed].Name}' "
                + $"after this metadata; {UseBackup}, using --at {newerDdl.CommitTick.Value - 1} for that one"));
        }
    }

    private static bool IsNewerDdl(MessageBody body, CollectionRecord known) => known.State != DdlState.Dropping && body switch
    {
        SchemaChangeBody change => change.Schema.Version > (known.NextSchema ?? known.Schema).Version,
        CreatePartitionBody(_, var id) => known.Partitions.All(p => p.Id != id.Whole)
            && (known.DroppedPartitions ?? []).All(p => p.Id != id.Whole),
        DropPartitionBody drop => known.Partitions.Any(p => p.Id == drop.Partition && p.State is DdlState.Creating or DdlState.Created),
        _ => body is DropCollectionBody,
    };

    /// <summary>Garbage collection never deletes the files of an unknown segment (D1), so they would escape every erasure.</summary>
    private async Task RemoveNewerFilesAsync(CancellationToken ct)
    {
        var (newer, shared) = (new List<(string, byte[]?)>(), SharedFiles.Of(_catalog));
        await foreach (var file in source.Objects.ListAsync(ObjectPaths.SegmentsRoot, ct)
            .Concat(source.Objects.ListAsync(ObjectPaths.DeletesRoot, ct)))
        {
            _lastId = Math.Max(_lastId, ObjectPaths.ParseAttempt(file.Key) ?? 0);
            if (ObjectPaths.ParseSegment(file.Key) is var (collection, _, segment) && _catalog.FindCollection(collection) is not null
                && _catalog.FindSegment(collection, segment) is null && !shared.Contains(file.Key))
            {
                newer.Add((file.Key, null));
            }
        }

        // In a copy that is not sound, they may be all that remains of some rows.
        var isSound = _steps.TrueForAll(step => step.Needs == Consent.Change);
        var text = $"NEWER {newer.Count} files belong to later segments; they are " + (isSound ? "deleted" : "left in place, unused");
        _steps.AddRange(newer.Count > 0 ? [new(Consent.Change, text) { Objects = isSound ? newer : [] }] : []);
    }
}
