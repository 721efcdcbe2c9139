using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.StreamingNode.Append;
using MiniMilvus.StreamingNode.Reading;
using MiniMilvus.StreamingNode.Tail;
using MiniMilvus.Woodpecker;

namespace MiniMilvus.StreamingNode.Recovery;

/// <summary>
/// Rebuilds a new owner's state: the shards, their growing segments and sizes, any open transaction, and the recent appends that clients
/// may retry. It replays the log from the last recovery checkpoint or, if that is unusable, from the truncation point. In that case, shards
/// whose CreateCollection message has been truncated come from the catalog. In a planned move, most of the replay happens while the
/// previous owner is still serving.
/// <code>
/// truncation point ── skipped ──► recovery checkpoint ── replayed ──► fence ── new term ──►
/// </code>
/// </summary>
internal sealed class ChannelRecovery(
    PChannel channel, IEnumerable<CollectionRecord> collections, StreamingNodeOptions options, RecoveryStore? checkpoints = null)
{
    private readonly Dictionary<VChannel, ShardState> _shards = ShardState.FromCatalog(channel, collections);
    private readonly TransactionAssembler _assembler = new(channel, startsAnywhere: true);
    private readonly List<LogMessage> _deliverable = [];

    private readonly Dictionary<SegmentId, LogPosition> _createdAt = [];
    private Task<RecoveryCheckpoint?>? _checkpoint;
    private TailBuffer? _tail;
    private LogPosition _next = LogPosition.Beginning;

    public Dictionary<VChannel, ShardState> Shards => _shards;

    public BacklogGauge Backlog { get; } = new(options.BacklogBytesMax);

    public RecentAppends Recent { get; } = new(options.RecentAppendsMax);

    /// <summary>The idempotency receipts found during replay. <see cref="ReceiptArchive"/> loads the earlier ones.</summary>
    public RecentReceipts Receipts { get; } = new(channel, options);

    /// <summary>The Begin message of a transaction that the previous owner left open, or null.</summary>
    public LogMessage? OpenTransaction => _assembler.OpenTransaction;

    public Core.Time.Timestamp LastTick => _assembler.LastTick;

    /// <summary>The tick at which the replay started, or null if the log was empty.</summary>
    public Core.Time.Timestamp? FirstTick { get; private set; }

    public bool IsFromCheckpoint { get; private set; }

    /// <summary>How much of the log has been replayed, excluding the part restored from a checkpoint.</summary>
    public (long Entries, long Bytes) Replayed { get; private set; }

    /// <summary>Starts to load the recovery checkpoint. That need not wait for the fence, because an older one is still correct.</summary>
    public void Prefetch(CancellationToken ct) => _checkpoint = checkpoints?.LoadAsync(channel, ct);

    /// <summary>
    /// Replays the log up to <paramref name="until"/> (exclusive) and fills the tail buffer. A later call resumes, and throws NotFound
    /// (reason Truncated) if the log has been truncated past the resume position.
    /// </summary>
    public async Task<TailBuffer> ReplayAsync(IWoodpecker woodpecker, LogPosition until, CancellationToken ct)
    {
        if (_tail is not null && _next >= until)
        {
            return _tail;
        }

        if (_tail is null && checkpoints is not null && await (_checkpoint ?? checkpoints.LoadAsync(channel, ct)) is { } checkpoint
            && checkpoint.Position < until && await TryReplayFromAsync(checkpoint, woodpecker, until, ct))
        {
            return _tail!;
        }

        await foreach (var entry in woodpecker.ReadAsync(channel.Name, _next, until, ct))
        {
            Replay(entry);
        }

        return _tail ?? new TailBuffer(until, options.TailBufferBytes);
    }

    /// <summary>The highest segment id in the replayed log, or 0.</summary>
    public long LastSegment => _createdAt.Keys.Select(id => id.Value).DefaultIfEmpty().Max();

    /// <summary>Those with a flushed segment, as <see cref="CloseFlushed"/> has found them.</summary>
    public HashSet<CollectionId> FlushedCollections { get; } = [];

    /// <summary>Closes the segments that were flushed although the log has lost their Flush message, as after a repair (S1).</summary>
    public void CloseFlushed(CatalogSnapshot catalog)
    {
        foreach (var (vchannel, shard) in _shards.ToList())
        {
            var flushed = shard.Growing.Where(g => catalog.FindSegment(vchannel.Collection, g.Value.Id) is { } record
                ? record.State != SegmentState.Growing
                : _createdAt.TryGetValue(g.Value.Id, out var start) && start < catalog.CheckpointOf(vchannel)?.Position);
            _shards[vchannel] = shard with { Growing = shard.Growing.RemoveRange(flushed.Select(g => g.Key)) };
            if (catalog.SegmentsOf(vchannel.Collection).Values.Any(segment => segment.State != SegmentState.Growing))
            {
                FlushedCollections.Add(vchannel.Collection);
            }
        }
    }

    /// <summary>The DDL that the owner must write before its first tick. The shards already reflect it.</summary>
    public List<(VChannel Shard, MessageBody Body)> LostDdl { get; private set; } = [];

    /// <summary>Finds DDL that the catalog has completed but a restored or repaired log lacks (D2).</summary>
    /// <param name="catalog">The result is certain only if this was read after the fence.</param>
    public IEnumerable<(VChannel Shard, MessageBody Body)> FindLostDdl(CatalogSnapshot catalog) =>
        from collection in catalog.Collections.Values
        where collection.State == DdlState.Created
        from shard in collection.Channels
        where shard.PChannel == channel
        from body in _shards.GetValueOrDefault(shard)?.FindLostDdl(collection, catalog)
            ?? [new CreateCollectionBody(collection.Id, collection.Schema)]
        select (shard, body);

    public void ApplyLostDdl(CatalogSnapshot catalog)
    {
        LostDdl = [.. FindLostDdl(catalog)];
        LostDdl.ForEach(lost => Apply(new() { Term = default, TimeTick = LastTick, Channel = lost.Shard, Body = lost.Body }));
    }

    /// <returns>False, with nothing changed, if the log does not contain the checkpoint's last entry.</returns>
    private async Task<bool> TryReplayFromAsync(
        RecoveryCheckpoint checkpoint, IWoodpecker woodpecker, LogPosition until, CancellationToken ct)
    {
        try
        {
            await foreach (var entry in woodpecker.ReadAsync(channel.Name, checkpoint.Position, until, ct))
            {
                if (IsFromCheckpoint)
                {
                    Replay(entry);
                }
                else if (!TryRestore(checkpoint, MessageCodec.Decode(entry.Bytes, entry.Position)))
                {
                    break;
                }
            }

            return IsFromCheckpoint;
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.NotFound && !IsFromCheckpoint)
        {
            return false; // The log was truncated past the checkpoint.
        }
    }

    private bool TryRestore(RecoveryCheckpoint checkpoint, LogMessage last)
    {
        if (last.TimeTick != checkpoint.Tick || last.Term < checkpoints!.RepairTermOf(channel))
        {
            return false;
        }

        // Replace the shards from the catalog with those of the checkpoint: merging the two could restore a dropped shard. Shards created
        // after the checkpoint are added during replay.
        _shards.Clear();
        foreach (var (vchannel, shard) in checkpoint.Shards)
        {
            _shards[vchannel] = shard;
        }

        Recent.MarkIncompleteUntil(checkpoint.AppendsCompleteAbove);
        foreach (var (id, result) in checkpoint.Appends)
        {
            Recent.Add(id, result.Tick, Task.FromResult<AppendOutcome>(result));
        }

        foreach (var (end, bytes) in checkpoint.Backlog)
        {
            Backlog.Add(end, bytes);
        }

        // The checkpoint already includes this message. Pass it to the assembler only to restore the last tick (T6).
        _assembler.Add(last, deliver: []);
        _next = last.Position.Next;
        _tail = new TailBuffer(_next, options.TailBufferBytes);
        IsFromCheckpoint = true;
        FirstTick = last.TimeTick;
        return true;
    }

    private void Replay(LogEntry entry)
    {
        var message = MessageCodec.Decode(entry.Bytes, entry.Position);
        if (_tail is null)
        {
            _tail = new TailBuffer(entry.Position, options.TailBufferBytes);
            if (entry.Position != LogPosition.Beginning)
            {
                Recent.MarkIncompleteUntil(message.TimeTick); // Earlier appends have been truncated.
            }
        }

        RecordForDeduplication(message);
        _tail.Publish(message, entry.Bytes.Length);
        Backlog.Add(entry.Position, entry.Bytes.Length);
        _assembler.Add(message, _deliverable);
        foreach (var delivered in _deliverable)
        {
            Apply(delivered);
        }

        _deliverable.Clear();
        _next = entry.Position.Next;
        FirstTick ??= message.TimeTick;
        Replayed = (Replayed.Entries + 1, Replayed.Bytes + entry.Bytes.Length);
    }

    /// <summary>Records an append for deduplication. Only its last message carries the id, so a recorded append is complete.</summary>
    private void RecordForDeduplication(LogMessage message)
    {
        if (!message.Append.IsNone)
        {
            var result = new Written(message.TimeTick, message.Position, message.Body is ManualFlushBody flush ? flush.Segments : []);
            Recent.Add(message.Append, message.TimeTick, Task.FromResult<AppendOutcome>(result));
        }

        if (message.Receipt is { } receipt)
        {
            Receipts.Add(receipt, message.TimeTick);
        }
    }

    private void Apply(LogMessage message)
    {
        if (message.Channel is not { } vchannel)
        {
            return;
        }

        if (message.Body is CreateCollectionBody create)
        {
            _shards.TryAdd(vchannel, new ShardState(create.Collection, create.Schema.Version));
        }

        if (!_shards.TryGetValue(vchannel, out var shard))
        {
            return; // Messages of a dropped collection are skipped (S5).
        }

        switch (message.Body)
        {
            case DropCollectionBody:
                _shards.Remove(vchannel);
                break;
            case SchemaChangeBody change:
                _shards[vchannel] = shard with { SchemaVersion = Math.Max(shard.SchemaVersion, change.Schema.Version) };
                break;
            case DropPartitionBody drop:
                _shards[vchannel] = shard.Drop(drop.Partition);
                break;
            case CreateSegmentBody created:
                _createdAt[created.Segment] = message.Position;
                var newSegment = new GrowingAssignment(created.Segment);
                _shards[vchannel] = shard with { Growing = shard.Growing.SetItem(created.Partition, newSegment) };
                break;
            case InsertBody insert when shard.Growing.TryGetValue(insert.Partition, out var growing) && growing.Id == insert.Segment:
                _shards[vchannel] = shard with { Growing = shard.Growing.SetItem(insert.Partition, growing.With(insert.Rows)) };
                break;
            case DeleteBody delete:
                shard.Delete(delete.Partition, delete.Keys);
                break;
            case FlushBody flush when shard.Growing.FirstOrDefault(g => g.Value.Id == flush.Segment) is { Value: not null } flushed:
                _shards[vchannel] = shard with { Growing = shard.Growing.Remove(flushed.Key) };
                break;
        }
    }
}
