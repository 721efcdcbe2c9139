using System.Runtime.CompilerServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Woodpecker.Metadata;
using MiniMilvus.Woodpecker.Quorum;

namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>
/// Inspects logs without writing or locking, so it can run beside a writer. Each call reads the metadata. Without metadata, a segment's end
/// is known only if a block or footer confirms it. Damage is reported in the result; a storage failure throws Unavailable.
/// </summary>
public sealed class LogInspector
{
    private readonly IInspectionSource _storage;
    private readonly Func<CancellationToken, ValueTask<MetaRange?>> _readMetadata;
    private readonly Func<MetaRange, string, LogPosition> _getConsumedPosition;

    private LogInspector(
        IInspectionSource storage, Func<CancellationToken, ValueTask<MetaRange?>> metadata,
        Func<MetaRange, string, LogPosition>? consumed) =>
        (_storage, _readMetadata, _getConsumedPosition) = (storage, metadata, consumed ?? (static (_, _) => LogPosition.Beginning));

    /// <param name="disk">The data folder. Logs are read from its <c>logs</c> subfolder.</param>
    /// <param name="metadata">Returns a metadata snapshot that includes the logs' keys, or null if it is unavailable.</param>
    /// <param name="consumed">Returns the consumers' position (exclusive) in that snapshot. Consumed entries count as confirmed.</param>
    public LogInspector(
        IDisk disk, Func<CancellationToken, ValueTask<MetaRange?>> metadata, Func<MetaRange, string, LogPosition>? consumed = null)
        : this(new LocalInspectionSource(disk), metadata, consumed)
    {
    }

    /// <param name="objects">The object store. Logs are read from its <c>logs/</c> prefix.</param>
    /// <param name="metadata">Returns a metadata snapshot that includes the logs' keys, or null if it is unavailable.</param>
    /// <param name="options">Timeout and retry settings.</param>
    /// <param name="consumed">Returns the consumers' position (exclusive) in that snapshot. Consumed entries count as confirmed.</param>
    public LogInspector(
        IObjectStore objects, Func<CancellationToken, ValueTask<MetaRange?>> metadata, WoodpeckerOptions options, TimeProvider time,
        Func<MetaRange, string, LogPosition>? consumed = null)
        : this(new ObjectInspectionSource(objects, options, time), metadata, consumed)
    {
    }

    /// <summary>Inspects a deployment with log stores.</summary>
    /// <param name="disk">The data folder; null if the deployment uses only log stores and the object store.</param>
    /// <param name="objects">The object store. Logs are read from its <c>logs/</c> prefix.</param>
    /// <param name="metadata">Returns a metadata snapshot that includes the logs' keys, or null if it is unavailable.</param>
    /// <param name="options">Timeout and retry settings.</param>
    /// <param name="consumed">Returns the consumers' position (exclusive) in that snapshot. Consumed entries count as confirmed.</param>
    public LogInspector(
        IDisk? disk, IObjectStore objects, ILogStores stores, Func<CancellationToken, ValueTask<MetaRange?>> metadata,
        WoodpeckerOptions options, TimeProvider time,
        Func<MetaRange, string, LogPosition>? consumed = null)
        : this(CreateReplicatedSource(disk, new ObjectInspectionSource(objects, options, time), stores, options, time), metadata, consumed)
    {
    }

    /// <summary>Lists the logs that have metadata or stored data, in ordinal order.</summary>
    public async ValueTask<IReadOnlyList<string>> ListAsync(CancellationToken ct) => await ListAsync(await _readMetadata(ct), ct);

    /// <summary>Summarizes all logs from one metadata snapshot, skipping any that disappear in the meantime.</summary>
    public async IAsyncEnumerable<LogInspection> InspectAllAsync([EnumeratorCancellation] CancellationToken ct)
    {
        await foreach (var log in InspectAllAsync(await _readMetadata(ct), ct))
        {
            yield return log;
        }
    }

    /// <summary>Summarizes a log without reading payloads. Throws NotFound if it has neither metadata nor stored data.</summary>
    public async ValueTask<LogInspection> InspectAsync(string log, CancellationToken ct) =>
        await InspectAsync(LogKeys.Check(log), await _readMetadata(ct), ct);

    /// <summary>Returns a segment's blocks in order, continuing past damage, up to the footer, torn tail or end of data.</summary>
    /// <param name="payloads">False reads only headers, which is faster but neither verifies nor returns payloads.</param>
    public IAsyncEnumerable<BlockInspection> BlocksAsync(
        LogInspection log, SegmentInspection segment, bool payloads, CancellationToken ct) =>
        RetainedLog.ReadAsync(this, log, segment, payloads, ct).SelectMany(stretch => stretch.Blocks);

    internal async IAsyncEnumerable<LogInspection> InspectAllAsync(MetaRange? snapshot, [EnumeratorCancellation] CancellationToken ct)
    {
        foreach (var name in await ListAsync(snapshot, ct))
        {
            if (await TryInspectAsync(name, snapshot, ct) is { } found)
            {
                yield return found;
            }
        }
    }

    internal async ValueTask<LogInspection> InspectAsync(string log, MetaRange? snapshot, CancellationToken ct) =>
        await TryInspectAsync(log, snapshot, ct)
            ?? throw MiniMilvusException.NotFound(ErrorReason.ChannelNotFound, $"log '{log}' does not exist");

    /// <summary>A footer is required only if a later segment exists, because the metadata may record the end before it.</summary>
    internal IAsyncEnumerable<BlockInspection> ScanAsync(
        LogInspection log, SegmentInspection segment, LogPosition confirmed, bool payloads, CancellationToken ct)
    {
        var request = new ScanRequest(confirmed, log.Segments.Any(s => s.Number > segment.Number), payloads, segment);
        var firstNeeded = log.TruncatedUntil ?? LogPosition.Beginning;
        var blocks = _storage.ScanAsync(log.Name, segment.Number, request, ct).SelectMany(WithRestored);
        if (!OriginalBlocks.MayRemain(segment))
        {
            return blocks;
        }

        var unsealed = request with { Segment = segment with { SealedAs = null } };
        return OriginalBlocks.FillGapsAsync(
            blocks, () => _storage.ScanAsync(log.Name, segment.Number, unsealed, ct), firstNeeded, segment.End!.Value, ct);

        IEnumerable<BlockInspection> WithRestored(BlockInspection block) =>
            block.Restored?.End > firstNeeded ? [block, block.Restored] : [block];
    }

    internal BlockInspection DescribeAbsence(LogInspection log, SegmentInspection segment, LogPosition from, LogPosition until) =>
        BlockInspection.Missing(log.Name, from, $"expected {(from.Entry == 0 ? _storage.SegmentStorageName : $"entry {from.Entry}")}, "
            + $"found none; metadata says {segment.State}, and entries below {until} had been confirmed");

    /// <summary>Reads the truncation point and a segment's record again. The segment is null if it has been deleted.</summary>
    internal async ValueTask<(LogInspection Log, SegmentInspection? Segment)> RefreshAsync(
        LogInspection log, SegmentInspection segment, CancellationToken ct)
    {
        if (await _readMetadata(ct) is not { } snapshot)
        {
            return log.TruncatedUntil is null
                ? (log, (await _storage.ListSegmentsAsync(log.Name, ct))?.ContainsKey(segment.Number) == true ? segment : null)
                : throw MiniMilvusException.Unavailable($"log '{log.Name}': the metadata became unavailable while the log was read");
        }

        var records = LogRecords.Of(log.Name, snapshot);
        return records.Log is null or { Deleted: true } ? (log, log.TruncatedUntil is null ? segment : null)
            : (log with { TruncatedUntil = records.Log.TruncatedUntil }, records.Segments.GetValueOrDefault(segment.Number) is { } now
                ? segment with { End = now.State == LogSegmentState.Active ? null : now.End, SealedAs = now.SealedAs }
                : segment.Number > records.Log.TruncatedUntil.Segment ? segment : null);
    }

    /// <summary>Whether the log stores know the segment after the last recorded one, so that a writer would reject the log (D2).</summary>
    internal async ValueTask<bool> ContinuesOnLogStoresAsync(LogInspection log, CancellationToken ct) =>
        log.Segments.LastOrDefault(s => s.State is not null) is { } last
        && await _storage.IsOnLogStoresAsync(log.Name, last.Number + 1, ct);

    private static ReplicatedInspectionSource CreateReplicatedSource(
        IDisk? disk, ObjectInspectionSource objects, ILogStores stores, WoodpeckerOptions options, TimeProvider time) =>
        new(disk is null ? objects : new LocalInspectionSource(disk), objects, stores, options, time);

    private async ValueTask<IReadOnlyList<string>> ListAsync(MetaRange? snapshot, CancellationToken ct)
    {
        var names = new SortedSet<string>(await _storage.ListAsync(ct), StringComparer.Ordinal);
        if (snapshot is not null)
        {
            names.UnionWith(snapshot.Entries.Where(
                e => e.Key.StartsWith(LogKeys.Logs, StringComparison.Ordinal)).Select(e => LogKeys.NameOf(e.Key)).OfType<string>());
        }

        return [.. names];
    }

    private async ValueTask<LogInspection?> TryInspectAsync(string log, MetaRange? snapshot, CancellationToken ct)
    {
        var records = LogRecords.Of(log, snapshot);
        var storedSizes = await _storage.ListSegmentsAsync(log, ct);
        if (records.Log is null && storedSizes is null)
        {
            return null;
        }

        var confirmed = snapshot is null ? LogPosition.Beginning : _getConsumedPosition(snapshot, log);
        confirmed = records.Log?.TruncatedUntil > confirmed ? records.Log.TruncatedUntil : confirmed;
        confirmed = records.Lock?.Confirmed > confirmed ? records.Lock.Confirmed : confirmed;
        var found = new List<SegmentInspection>();
        foreach (var number in records.Segments.Keys.Union(storedSizes?.Keys ?? Enumerable.Empty<long>()).Order())
        {
            var segment = records.Segments.GetValueOrDefault(number);
            var end = segment is { State: not LogSegmentState.Active } ? segment.End : (LogPosition?)null;
            confirmed = end > confirmed ? end.Value : confirmed;
            long? bytes = segment is { Replicas: { } replicas, SealedAs: null }
                ? await _storage.GetReplicaSizeAsync(log, number, replicas, ct)
                : storedSizes is not null && storedSizes.TryGetValue(number, out var size) ? (long?)size : null;
            found.Add(new SegmentInspection(number, segment?.State.ToString(), end, bytes)
            {
                SealedAs = segment?.SealedAs, Replicas = segment?.Replicas, IsSwept = segment?.IsSwept ?? false,
                TruncatedAt = segment?.TruncatedAt, Epoch = segment?.Epoch,
            });
        }

        var recorded = await ReadNewestConfirmedAsync(log, found, confirmed, ct);
        confirmed = recorded > confirmed ? recorded : confirmed;
        var epochFileProblem = records.Log is { Deleted: true } ? null : await _storage.FindEpochFileProblemAsync(log, ct);
        var problems = new[] { records.Problem, epochFileProblem };
        return new LogInspection(
            log, records.Log?.Epoch, records.Log?.WriterId, records.Log?.Deleted ?? false, records.Log?.TruncatedUntil, confirmed, found,
            [.. problems.OfType<string>()]) { LockTerm = records.Lock?.Epoch, Readers = records.Readers };
    }

    /// <summary>Reads the confirmed position from the block headers of the newest segment that records one.</summary>
    private async ValueTask<LogPosition> ReadNewestConfirmedAsync(
        string log, List<SegmentInspection> segments, LogPosition confirmed, CancellationToken ct)
    {
        foreach (var segment in segments.AsEnumerable().Reverse().TakeWhile(s => s.Number >= confirmed.Segment))
        {
            if (await _storage.ReadConfirmedAsync(log, segment.Number, ct) is var recorded && recorded > LogPosition.Beginning)
            {
                return recorded;
            }
        }

        return LogPosition.Beginning;
    }
}
