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
    private readonly ILogPlace _place;
    private readonly Func<CancellationToken, ValueTask<MetaRange?>> _metadata;
    private readonly Func<MetaRange, string, LogPosition> _consumed;

    private LogInspector(
        ILogPlace place, Func<CancellationToken, ValueTask<MetaRange?>> metadata, Func<MetaRange, string, LogPosition>? consumed) =>
        (_place, _metadata, _consumed) = (place, metadata, consumed ?? (static (_, _) => LogPosition.Beginning));

    /// <param name="disk">The data folder, whose <c>logs</c> are read.</param>
    /// <param name="metadata">Returns a metadata snapshot that includes the logs' keys, or null if it is unavailable.</param>
    /// <param name="consumed">Returns the consumers' position (exclusive) in that snapshot. Consumed entries count as confirmed.</param>
    public LogInspector(
        IDisk disk, Func<CancellationToken, ValueTask<MetaRange?>> metadata, Func<MetaRange, string, LogPosition>? consumed = null)
        : this(new LocalPlace(disk), metadata, consumed)
    {
    }

    /// <param name="objects">The store, whose <c>logs/</c> are read.</param>
    /// <param name="metadata">See the constructor for a data folder.</param>
    /// <param name="options">Timeout and retry settings.</param>
    /// <param name="consumed">See the constructor for a data folder.</param>
    public LogInspector(
        IObjectStore objects, Func<CancellationToken, ValueTask<MetaRange?>> metadata, WoodpeckerOptions options, TimeProvider time,
        Func<MetaRange, string, LogPosition>? consumed = null)
        : this(new ObjectPlace(objects, options, time), metadata, consumed)
    {
    }

    /// <summary>Inspects a deployment with log stores.</summary>
    /// <param name="disk">The data folder; null if the deployment uses only log stores and the object store.</param>
    /// <param name="objects">The store, whose <c>logs/</c> are read.</param>
    /// <param name="metadata">See the constructor for a data folder.</param>
    /// <param name="options">Timeout and retry settings.</param>
    /// <param name="consumed">See the constructor for a data folder.</param>
    public LogInspector(
        IDisk? disk, IObjectStore objects, ILogStores stores, Func<CancellationToken, ValueTask<MetaRange?>> metadata,
        WoodpeckerOptions options, TimeProvider time,
        Func<MetaRange, string, LogPosition>? consumed = null)
        : this(Of(disk, new ObjectPlace(objects, options, time), stores, options, time), metadata, consumed)
    {
    }

    /// <summary>Lists the logs that have metadata or stored data, in ordinal order.</summary>
    public async ValueTask<IReadOnlyList<string>> ListAsync(CancellationToken ct) => await ListAsync(await _metadata(ct), ct);

    /// <summary>Summarizes all logs from one metadata snapshot, skipping any that disappear in the meantime.</summary>
    public async IAsyncEnumerable<LogInspection> InspectAllAsync([EnumeratorCancellation] CancellationToken ct)
    {
        var known = await _metadata(ct);
        foreach (var name in await ListAsync(known, ct))
        {
            if (await TryInspectAsync(name, known, ct) is { } found)
            {
                yield return found;
            }
        }
    }

    /// <summary>Summarizes a log without reading payloads. Throws NotFound if it has neither metadata nor stored data.</summary>
    public async ValueTask<LogInspection> InspectAsync(string log, CancellationToken ct) =>
        await TryInspectAsync(LogKeys.Check(log), await _metadata(ct), ct)
            ?? throw MiniMilvusException.NotFound(ErrorReason.ChannelNotFound, $"log '{log}' does not exist");

    /// <summary>Returns a segment's blocks in order, continuing past damage, up to the footer, torn tail or end of data.</summary>
    /// <param name="payloads">False reads only headers, which is faster but neither verifies nor returns payloads.</param>
    public async IAsyncEnumerable<BlockInspection> BlocksAsync(
        LogInspection log, SegmentInspection segment, bool payloads, [EnumeratorCancellation] CancellationToken ct)
    {
        // A footer is durable before the next segment is made, but not always when the metadata completes the segment.
        var isFinished = log.Segments.Any(s => s.Number > segment.Number);
        var known = segment.End ?? (log.Confirmed.Segment == segment.Number ? log.Confirmed : LogPosition.Beginning);
        var scan = await _place.OpenAsync(log.Name, segment.Number,
            new ScanRequest(known, isFinished, payloads, segment.State is not null, segment.SealedAs, segment.Replicas), ct);
        if (scan is null)
        {
            if (segment.SealedAs is null && await SealedSinceAsync(log, segment, ct) is { } sealedSince)
            {
                await foreach (var block in BlocksAsync(log, sealedSince, payloads, ct))
                {
                    yield return block;
                }
            }
            else if (known.Entry > 0 && !await IsDiscardedAsync(log, segment, ct))
            {
                yield return new BlockInspection(
                    log.Name, segment.Number, 0, 0, BlockVerdict.Damaged,
                    $"expected {_place.Kept}, found none; metadata says {segment.State}, and entries below {known} had been confirmed",
                    false, 0,
                    new LogPosition(segment.Number, 0), 0, 0, LogPosition.Beginning, default, []);
            }

            yield break;
        }

        await using (scan)
        {
            await foreach (var block in scan.ReadAsync(ct))
            {
                if (block.Verdict == BlockVerdict.Damaged && block.Header.IsEmpty)
                {
                    if (await IsDiscardedAsync(log, segment, ct))
                    {
                        yield break; // Truncated or deleted during the scan.
                    }

                    if (segment.SealedAs is null && await SealedSinceAsync(log, segment, ct) is { } sealedSince)
                    {
                        // The blocks were swept during the scan. Read the sealed copy instead.
                        await foreach (var rest in BlocksAsync(log, sealedSince, payloads, ct))
                        {
                            yield return rest;
                        }

                        yield break;
                    }
                }

                yield return block;
            }
        }
    }

    private static ReplicatedPlace Of(IDisk? disk, ObjectPlace objects, ILogStores stores, WoodpeckerOptions options, TimeProvider time) =>
        new(disk is null ? objects : new LocalPlace(disk), objects, stores, options, time);

    private async ValueTask<IReadOnlyList<string>> ListAsync(MetaRange? known, CancellationToken ct)
    {
        var names = new SortedSet<string>(await _place.ListAsync(ct), StringComparer.Ordinal);
        if (known is not null)
        {
            names.UnionWith(known.Entries.Where(
                e => e.Key.StartsWith(LogKeys.Logs, StringComparison.Ordinal)).Select(e => LogKeys.NameOf(e.Key)).OfType<string>());
        }

        return [.. names];
    }

    private async ValueTask<LogInspection?> TryInspectAsync(string log, MetaRange? known, CancellationToken ct)
    {
        var records = LogRecords.Of(log, known);
        var kept = await _place.SegmentsAsync(log, ct);
        if (records.Log is null && kept is null)
        {
            return null;
        }

        var confirmed = known is null ? LogPosition.Beginning : _consumed(known, log);
        confirmed = records.Log?.TruncatedUntil > confirmed ? records.Log.TruncatedUntil : confirmed;
        confirmed = records.Lock?.Confirmed > confirmed ? records.Lock.Confirmed : confirmed;
        var found = new List<SegmentInspection>();
        foreach (var number in records.Segments.Keys.Union(kept?.Keys ?? Enumerable.Empty<long>()).Order())
        {
            var segment = records.Segments.GetValueOrDefault(number);
            var end = segment is { State: not LogSegmentState.Active } ? segment.End : (LogPosition?)null;
            confirmed = end > confirmed ? end.Value : confirmed;
            long? bytes = segment is { Replicas: { } replicas, SealedAs: null }
                ? await _place.SizeAsync(log, number, replicas, ct)
                : kept is not null && kept.TryGetValue(number, out var size) ? (long?)size : null;
            found.Add(new SegmentInspection(number, segment?.State.ToString(), end, bytes)
            {
                SealedAs = segment?.SealedAs, Replicas = segment?.Replicas, IsSwept = segment?.IsSwept ?? false,
                TruncatedAt = segment?.TruncatedAt, Epoch = segment?.Epoch,
            });
        }

        var claimed = await ClaimedAsync(log, found, confirmed, ct);
        var problems = new[] { records.Problem, records.Log is { Deleted: true } ? null : await _place.FindFenceProblemAsync(log, ct) };
        return new LogInspection(
            log, records.Log?.Epoch, records.Log?.WriterId, records.Log?.Deleted ?? false, records.Log?.TruncatedUntil, claimed > confirmed
                ? claimed
                : confirmed, found,
            [.. problems.OfType<string>()]) { LockTerm = records.Lock?.Epoch, Readers = records.Readers };
    }

    /// <summary>Whether a truncation or deletion, possibly a concurrent one, explains the missing data.</summary>
    private async ValueTask<bool> IsDiscardedAsync(LogInspection log, SegmentInspection segment, CancellationToken ct)
    {
        if (segment.State == nameof(LogSegmentState.Truncated) || segment.End <= log.TruncatedUntil || log.IsDeleted)
        {
            return true;
        }

        if (await _metadata(ct) is not { } known)
        {
            return await _place.SegmentsAsync(log.Name, ct) is not { } kept || !kept.ContainsKey(segment.Number);
        }

        var records = LogRecords.Of(log.Name, known);
        return records.Log is null or { Deleted: true } || !records.Segments.TryGetValue(segment.Number, out var now)
            || (now.State != LogSegmentState.Active && now.End <= records.Log.TruncatedUntil);
    }

    /// <summary>Returns the updated segment if it has been sealed in the meantime, otherwise null.</summary>
    private async ValueTask<SegmentInspection?> SealedSinceAsync(LogInspection log, SegmentInspection segment, CancellationToken ct) =>
        await _metadata(ct) is { } known && LogRecords.Of(log.Name, known).Segments.TryGetValue(segment.Number, out var now)
            && now.SealedAs is { } name
            ? segment with { State = now.State.ToString(), End = now.End, SealedAs = name }
            : null;

    /// <summary>Reads the confirmed position from the block headers of the newest segment that records one.</summary>
    private async ValueTask<LogPosition> ClaimedAsync(
        string log, List<SegmentInspection> segments, LogPosition confirmed, CancellationToken ct)
    {
        foreach (var segment in segments.AsEnumerable().Reverse().TakeWhile(s => s.Number >= confirmed.Segment))
        {
            if (await _place.ClaimAsync(log, segment.Number, ct) is var claimed && claimed > LogPosition.Beginning)
            {
                return claimed;
            }
        }

        return LogPosition.Beginning;
    }
}
