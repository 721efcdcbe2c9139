using System.Collections.Concurrent;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Woodpecker.Blocks;
using MiniMilvus.Woodpecker.Compaction;
using MiniMilvus.Woodpecker.Inspection;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.Objects;

// Each block is written with put-if-absent under the next number. A new writer fences the old one by putting a footer at the first
// free number. Acks are in order, so nothing from there on is acked, even if it was already in flight:
//
//   block number   0       1       2          3
//   old writer     acked   acked   conflict   stored, but never acked
//   new writer                     footer

/// <summary>
/// Stores each block as one object. If the object store lacks conditional puts, writers are fenced by <see cref="LockFence"/> instead of a
/// footer. Each segment's record shows which fencing method was used, so any reader can read both kinds.
/// </summary>
internal sealed class ObjectBackend : ILogBackend
{
    /// <summary>After recovery, an open still waits for the footer and two commits. So many windows of blocks arrive meanwhile.</summary>
    private const int WindowsDuringOpen = 4;

    private readonly IObjectStore _store;
    private readonly TimeProvider _time;
    private readonly BlockObjects _objects;
    private readonly MemoryQuota _readAhead;
    private readonly LogMetadata _metadata;
    private readonly WoodpeckerOptions _options;
    private readonly LockFence? _lockFence;
    private readonly ConcurrentDictionary<string, (long Segment, long Block)> _lastRead = [];
    private readonly ConcurrentDictionary<string, RecoveredBlocks> _recovered = [];

    public ObjectBackend(IObjectStore store, LogMetadata metadata, WoodpeckerOptions options, TimeProvider time, ObjectFence fence)
    {
        (_store, _time) = (store, time);
        (_objects, _readAhead, _metadata, _options) =
            (new BlockObjects(store, options, time), options.NewQuota(options.ReadAheadBytesMax), metadata, options);
        _lockFence = fence == ObjectFence.Lock
            ? new LockFence(_objects, metadata, (segment, log) => NewReader(BlockKeys.Of(log, segment), isFinished: false))
            : null;
    }

    public int GroupsInFlightMax => _options.ObjectGroupsInFlightMax;

    public int EarlyGroupBytesMin => 0;

    public TimeSpan GroupInterval => _options.SyncIntervalMax;

    public bool StoresBlocksAsObjects => true;

    public int BlockBytesMax => _options.BlockBytesMax;

    public DiskHeadroom Headroom => default;

    public ValueTask<string?> FindUnrecordedAsync(LogFrontier known, CancellationToken ct) => _options.ObjectRetry(_time)
        .RunAsync(LogObjectKeys.Log(known.Log), token => StaleLogMetadata.FindInObjectsAsync(_store, known, token), ct);

    public ValueTask<IEpochGuard> FenceAsync(string log, LogRecord logRecord, CancellationToken ct)
    {
        var epoch = new Term(logRecord.Epoch);
        return _lockFence?.FenceAsync(log, epoch, ct) ?? new(new OwnerGuard(_metadata, log, epoch));
    }

    public ValueTask<long> RecoverSegmentAsync(string log, LogSegmentRecord segment, Term epoch, IEpochGuard guard, CancellationToken ct) =>
        _lockFence?.RecoverSegmentAsync(log, segment, epoch, guard, ct) ?? PutFooterAsync(log, segment, epoch, guard, ct);

    private async ValueTask<long> PutFooterAsync(
        string log, LogSegmentRecord segment, Term epoch, IEpochGuard guard, CancellationToken ct)
    {
        if (segment.FencingToken is not null)
        {
            throw LockFence.FencingMismatch(log, segment.Number, expected: "conditional puts", found: "a lock");
        }

        var keys = BlockKeys.Of(log, segment);
        var blocks = new RecoveredBlocks(_objects, keys, await _objects.ListAsync(log, segment.Number, ct), _readAhead);
        Forget(log, _recovered.GetValueOrDefault(log));
        _recovered[log] = blocks;
        ((OwnerGuard)guard).Disposed += () => Forget(log, blocks);

        // Compaction is about to read every block, so none is fetched in vain. It also ends their use, with its sweep.
        using var onlyForRecovery = _options.CompactsSegments ? null : blocks;
        blocks.Prefetch((_options.CompactsSegments ? WindowsDuringOpen : 1) * _options.ReadsAheadMax, _options.ReadsAheadMax);
        await using var reader = NewReader(keys, isFinished: false);
        await reader.SkipListedAsync(blocks.End, ct);
        while (true)
        {
            var read = await reader.NextAsync(0, ct);
            if (read.Kind is BlockReadKind.Bad or BlockReadKind.NotYet && await _metadata.FirstNeededAsync(log, segment, ct) is var needed
                && needed > reader.NextEntry)
            {
                read = await reader.NextAsync(needed, ct);
            }

            switch (read.Kind)
            {
                case BlockReadKind.Block or BlockReadKind.Skipped:
                    break;
                case BlockReadKind.Footer:
                    return read.Header.FirstEntry;
                case BlockReadKind.Bad:
                    throw MiniMilvusException.Corrupted(
                        $"{read.Where}: expected entry {reader.NextEntry} in a valid block, found damaged bytes");
                case BlockReadKind.NotYet:
                    var end = new LogPosition(segment.Number, reader.NextEntry);
                    if (await DetectLossAsync(reader, log, end, ct) is { } confirmed)
                    {
                        // Read the block again: it may have been written and confirmed since the first read.
                        read = await reader.NextAsync(0, ct);
                        if (read.Kind == BlockReadKind.NotYet)
                        {
                            throw MiniMilvusException.Corrupted($"{read.Where}: expected entry {end.Entry} in an object, found none; "
                                + $"entries below {confirmed} had been confirmed");
                        }

                        break;
                    }

                    var footer = EncodedBlock.Footer(segment.Number, end.Entry, epoch.Value, end);
                    if (await _objects.TryPutAsync(keys[reader.BlockNumber], BlockObjects.Encode(footer, log, reader.BlockNumber), ct))
                    {
                        return end.Entry;
                    }

                    break; // The next iteration reads the other writer's object.
                default:
                    throw MiniMilvusException.Internal($"unknown kind of block {read.Kind}");
            }
        }
    }

    /// <summary>
    /// Decides whether a missing block was lost or never written. If a later block's header or the metadata shows that the block
    /// had been confirmed, it was lost (W16), and this returns that confirmed position. Otherwise this returns null, and the segment ends
    /// at the gap. Later blocks alone do not prove a loss, because concurrent uploads can complete out of order.
    /// </summary>
    private async ValueTask<LogPosition?> DetectLossAsync(ObjectSegmentReader reader, string log, LogPosition end, CancellationToken ct)
    {
        var known = new[] { (await _metadata.GetLogAsync(log, ct)).Record.TruncatedUntil, _metadata.Consumed(log) }.Max();
        var afterGap = await reader.FindConfirmedAfterGapAsync(ct) ?? LogPosition.Beginning;
        var confirmed = known.Segment == end.Segment && known > afterGap ? known : afterGap;
        return confirmed > end ? confirmed : null;
    }

    public ValueTask<ISegmentWriter> CreateSegmentAsync(string log, long segment, Term epoch, IEpochGuard guard, CancellationToken ct)
    {
        var objects = new BlockObjects(_store, _options, _time) { Space = _options.WaitsForSpace ? _metadata.Space : null };
        return new(guard is LockGuard held
            ? new LockedSegmentWriter(objects, new BlockKeys(log, segment, epoch.Value, held.FencingToken), held)
            : new ObjectSegmentWriter(objects, log, segment, epoch));
    }

    public async ValueTask<ISegmentReader?> OpenSegmentAsync(string log, LogSegmentRecord segment, CancellationToken ct)
    {
        if (segment.SealedAs is { } name)
        {
            return await OpenSealedAsync(log, segment.Number, name, ct);
        }

        var reader = NewReader(BlockKeys.Of(log, segment), segment.State != LogSegmentState.Active);
        // The refresh interval is one poll shorter than that of LogReader, so a refresh is due by the time LogReader checks the metadata.
        return segment.FencingToken is null ? reader : new LockedSegmentReader(
            reader, _metadata, log, segment, _options.ForeignPollInterval * (_options.ForeignPollsPerMetadataLook - 1), _time);
    }

    private async ValueTask<ISegmentReader?> OpenSealedAsync(string log, long segment, string name, CancellationToken ct)
    {
        var key = LogObjectKeys.SealedIndex(log, segment, name);
        return await _objects.GetAsync(key, ct) is { } bytes
            ? new SealedSegmentReader(
                _objects, log, name, SealedIndex.Decode(bytes.Span, log, segment, $"log '{log}', segment {segment}, object {key}"),
                _options.SealedReadBytes,
                (source, ranges) => new BlockPrefetch(source, _readAhead, _options.ReadsAheadMax, window: 1, ranges))
            : null;
    }

    /// <summary>Compaction reads blocks without checking the lock, because a completed segment's end is already decided.</summary>
    public Func<CompactionMetrics, ISegmentSealer>? Sealer => _options.CompactsSegments
        ? metrics =>
            new SegmentCompactor(new CompactionStore(_store, metrics), _options, _time, (objects, log, segment) => new ObjectSegmentReader(
                objects, BlockKeys.Of(log, segment), source =>
                    new BlockPrefetch(source, _readAhead, _options.CompactionReadsMax, _options.CompactionReadsMax, units: 0))
            {
                Recovered = FindRecovered(log, segment.Number),
            })
            {
                Sweeping = (log, segment) => Forget(log, FindRecovered(log, segment)),
            }
        : null;

    /// <summary>Checks for the segment's first block. With lock fencing, that block's key is unknown, so checks the metadata.</summary>
    public async ValueTask<bool> SegmentExistsAsync(string log, long segment, CancellationToken ct) => _lockFence is null
        ? await _objects.ExistsAsync(LogObjectKeys.Block(log, segment, 0), ct)
        : await _metadata.FindSegmentAsync(log, segment, ct) is not null;

    public ValueTask DeleteSegmentAsync(string log, long segment, CancellationToken ct)
    {
        Forget(log, FindRecovered(log, segment));
        return _objects.DeleteAllAsync(LogObjectKeys.Segment(log, segment), ct);
    }

    public async ValueTask<long> GetSegmentSizeAsync(string log, long segment, CancellationToken ct)
    {
        var bytes = 0L;
        await foreach (var info in _store.ListAsync(LogObjectKeys.Segment(log, segment), ct))
        {
            bytes += info.Bytes;
        }

        return bytes;
    }

    /// <summary>Keys are listed in segment order, so the scan stops at the bound.</summary>
    public async ValueTask<IReadOnlyList<long>> ListSegmentsAsync(string log, long below, CancellationToken ct)
    {
        var found = new List<long>();
        await foreach (var info in _store.ListAsync(LogObjectKeys.Log(log), ct))
        {
            if (LogObjectKeys.ParseSegment(info.Key) is { } number && (found.Count == 0 || found[^1] != number))
            {
                if (number >= below)
                {
                    break;
                }

                found.Add(number);
            }
        }

        return found;
    }

    /// <summary>False with lock fencing, because a delayed put then goes to a key that no other writer uses.</summary>
    public bool HasLateWrites => _lockFence is null;

    public async ValueTask DeleteLogAsync(DeletedLog log, CancellationToken ct)
    {
        _lastRead.TryRemove(log.Name, out _);
        if (_lockFence is not null)
        {
            await _metadata.RemoveLockAsync(log, ct); // Fence first, so that the writer cannot ack deleted data.
        }

        await _objects.DeleteAllAsync(
            LogObjectKeys.Log(log.Name), ct, key => LogObjectKeys.ParseSegment(key) is not { } number || number < log.End);
    }

    public ValueTask DisposeAsync() => default;

    private ObjectSegmentReader NewReader(BlockKeys keys, bool isFinished)
    {
        var recovered = FindRecovered(keys.Log, keys.Segment);
        var window = isFinished || recovered is not null ? _options.ReadsAheadMax : 1;
        return new(_objects, keys, source => new BlockPrefetch(source, _readAhead, _options.ReadsAheadMax, window, recovered?.End ?? 0))
        {
            LastRead = _lastRead,
            Recovered = recovered,
        };
    }

    private RecoveredBlocks? FindRecovered(string log, long segment) =>
        _recovered.TryGetValue(log, out var blocks) && blocks.Segment == segment ? blocks : null;

    private void Forget(string log, RecoveredBlocks? blocks)
    {
        if (blocks is not null)
        {
            _recovered.TryRemove(new(log, blocks));
            blocks.Dispose();
        }
    }

    /// <summary>
    /// Checks in the metadata that the writer still owns the log. Conditional puts already detect a new writer, whose footer causes a
    /// conflict. They cannot detect that the log was deleted, because deletion makes all block keys available again.
    /// </summary>
    private sealed class OwnerGuard(LogMetadata metadata, string log, Term epoch) : IEpochGuard
    {
        public event Action? Disposed;

        public async ValueTask CheckAsync(CancellationToken ct) => await metadata.RequireStillOwnedAsync(log, epoch, ct);

        public ValueTask DisposeAsync()
        {
            Disposed?.Invoke();
            return default;
        }
    }
}
