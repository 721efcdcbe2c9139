using System.Collections.Concurrent;
using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Writes;

namespace MiniMilvus.Proxy.Tests;

/// <summary>A log that keeps what was appended, by shard, and ticks.</summary>
internal sealed class FakeLog(FakeCoordinator coordinator) : IWriteClient, ILogReader
{
    private readonly Lock _gate = new();
    private readonly Dictionary<UInt128, Repeated> _repeats = [];

    public List<(VChannel Channel, ImmutableArray<MessageBody> Messages, Timestamp Tick)> Appends { get; } = [];

    public ConcurrentQueue<(PChannel Channel, Timestamp AtLeast)> Signals { get; } = [];

    /// <summary>Decides the fate of an append: an error, or null. A wrong schema or a dropped partition makes it stale.</summary>
    public Func<VChannel, MiniMilvusException?> Fate { get; set; } = _ => null;

    /// <summary>Like <see cref="Fate"/>, for each insert message.</summary>
    public Func<VChannel, InsertBody, MiniMilvusException?> InsertFate { get; set; } = (_, _) => null;

    /// <summary>Rejects keyed appends before their receipts are consulted.</summary>
    public MiniMilvusException? Backpressure { get; set; }

    /// <summary>Whether the condition of an append fails.</summary>
    public Func<VChannel, bool> HasChanged { get; set; } = _ => false;

    /// <summary>Whether an append is applied, but ends with an unknown outcome.</summary>
    public Func<VChannel, bool> LosesReply { get; set; } = _ => false;

    /// <summary>The condition of each append that had one.</summary>
    public List<AppendCondition> Conditions { get; } = [];

    public List<Turn> Turns { get; } = [];

    public Func<CancellationToken, Task> BeforeSignal { get; set; } = _ => Task.CompletedTask;

    /// <summary>Gives the confirmed tick for a wanted one. If null, the log has no pending writes.</summary>
    public Func<Timestamp, CancellationToken, ValueTask<Timestamp>>? Confirm { get; set; }

    public ImmutableArray<SegmentId> Sealed { get; set; } = [];

    public IEnumerable<ulong> Fingerprints => _repeats.Values.Select(r => r.Receipt.Fingerprint);

    public IEnumerable<MessageBody> Bodies => Appends.SelectMany(a => a.Messages);

    public async ValueTask<Written> AppendAsync(VChannel channel, ImmutableArray<MessageBody> messages, CancellationToken ct)
    {
        var outcome = await WriteAsync(channel, messages, condition: null, key: null, ct);
        return outcome is Stale stale ? throw stale.ToError() : (Written)outcome;
    }

    public async ValueTask<AppendOutcome> WriteAsync(
        VChannel shard, ImmutableArray<MessageBody> messages, AppendCondition? condition, AppendKey? key, CancellationToken ct)
    {
        if (key is not null && Backpressure is not null)
        {
            throw Backpressure;
        }

        if (key is { IsOriginal: false } && await FindReceiptAsync(shard, key, ct) is { } repeat)
        {
            return repeat;
        }

        if (FindStale(shard, messages, condition) is { } stale)
        {
            return stale;
        }

        var written = Apply(shard, messages, key);
        return LosesReply(shard) ? throw MiniMilvusException.OutcomeUnknown("the reply was lost") : written;
    }

    public ValueTask<Repeated?> FindReceiptAsync(VChannel shard, AppendKey key, CancellationToken ct) =>
        _repeats.TryGetValue(key.Receipt.Key, out var repeat) && repeat.Receipt.Fingerprint != key.Receipt.Fingerprint
            ? throw MiniMilvusException.Invalid("the idempotency key belongs to another request")
            : new(repeat);

    public ValueTask<ImmutableArray<Tombstone>> FindTombstonesAsync(
        VChannel shard, ImmutableArray<UInt128> documents, CancellationToken ct) => throw new NotSupportedException();

    public ValueTask<KeyCheck> CheckKeysAsync(VChannel shard, KeyClaim claim, CancellationToken ct) =>
        new(new KeyCheck(AreNew(shard.Collection, claim.Keys), coordinator.Now()));

    public ValueTask ReserveAsync(VChannel shard, Turn turn, CancellationToken ct)
    {
        Turns.Add(turn);
        return default;
    }

    public IAsyncEnumerable<LogEvent> ReadAsync(PChannel channel, LogPosition from, CancellationToken ct) => Appends
        .Where(append => append.Channel.PChannel == channel)
        .SelectMany(append => append.Messages, (append, body) => LogEvent.Of(
            new LogMessage { Term = default, TimeTick = append.Tick, Channel = append.Channel, Body = body }))
        .ToAsyncEnumerable();

    public ValueTask<Timestamp> GetConfirmedTickAsync(PChannel channel, Timestamp wanted, CancellationToken ct) =>
        Confirm?.Invoke(wanted, ct) ?? SignalAsync(channel, wanted, ct);

    public async ValueTask<Timestamp> SignalAsync(PChannel channel, Timestamp atLeast, CancellationToken ct)
    {
        Signals.Enqueue((channel, atLeast));
        await BeforeSignal(ct);
        return atLeast == Timestamp.Zero ? coordinator.Now() : atLeast;
    }

    private Stale? FindStale(VChannel shard, ImmutableArray<MessageBody> messages, AppendCondition? condition)
    {
        if (condition is not null)
        {
            Conditions.Add(condition);
            if (HasChanged(shard))
            {
                return new Stale(StaleCause.Rows, "changed");
            }
        }

        var rejections = messages.OfType<InsertBody>().Select(insert => InsertFate(shard, insert));
        return (Fate(shard) ?? rejections.FirstOrDefault(e => e is not null)) switch
        {
            null => null,
            { Reason: ErrorReason.SchemaMismatch } e => new Stale(StaleCause.Schema, e.Message),
            { Reason: ErrorReason.PartitionNotFound } e => new Stale(StaleCause.Partition, e.Message),
            var e => throw e,
        };
    }

    /// <summary>Like the owner of a log, it omits the implied deletes of keys that were never inserted.</summary>
    private Written Apply(VChannel shard, ImmutableArray<MessageBody> messages, AppendKey? key)
    {
        lock (_gate)
        {
            messages = messages.RemoveAll(body => body is DeleteBody { IsImplied: true } delete && AreNew(delete.Collection, delete.Keys));
            var tick = coordinator.Now();
            Appends.Add((shard, messages, tick));
            if (key is not null)
            {
                _repeats[key.Receipt.Key] = new Repeated(tick, key.Receipt);
            }

            return new Written(tick, LogPosition.Beginning, messages is [ManualFlushBody, ..] ? Sealed : []);
        }
    }

    private bool AreNew(CollectionId collection, Column keys) => !Bodies.OfType<InsertBody>()
        .Where(insert => insert.Collection == collection)
        .SelectMany(insert => KeyColumns.KeysOf(insert.Rows.PrimaryKeyColumn)).Intersect(KeyColumns.KeysOf(keys)).Any();
}
