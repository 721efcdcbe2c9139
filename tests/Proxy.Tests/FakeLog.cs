using System.Collections.Concurrent;
using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Writes;

namespace MiniMilvus.Proxy.Tests;

/// <summary>A log that keeps what was appended, by shard, and ticks.</summary>
internal sealed class FakeLog(FakeCoordinator coordinator) : IStreamingClient
{
    private readonly Lock _gate = new();
    private readonly Dictionary<UInt128, AppendResult> _repeats = [];

    public List<(VChannel Channel, ImmutableArray<MessageBody> Messages, Timestamp Tick)> Appends { get; } = [];

    public ConcurrentQueue<(PChannel Channel, Timestamp AtLeast)> Signals { get; } = [];

    /// <summary>Decides the fate of an append: an exception, or null.</summary>
    public Func<VChannel, MiniMilvusException?> Fate { get; set; } = _ => null;

    /// <summary>Like <see cref="Fate"/>, for each insert message.</summary>
    public Func<VChannel, InsertBody, MiniMilvusException?> InsertFate { get; set; } = (_, _) => null;

    /// <summary>Rejects keyed appends before their receipts are consulted.</summary>
    public MiniMilvusException? Backpressure { get; set; }

    /// <summary>Whether the condition of an append fails.</summary>
    public Func<VChannel, bool> HasChanged { get; set; } = _ => false;

    /// <summary>Whether an append is applied, but ends with an unknown outcome.</summary>
    public Func<VChannel, bool> LosesReply { get; set; } = _ => false;

    public Func<CancellationToken, Task> BeforeSignal { get; set; } = _ => Task.CompletedTask;

    /// <summary>Gives the confirmed tick for a wanted one. If null, the log has no pending writes.</summary>
    public Func<Timestamp, CancellationToken, ValueTask<Timestamp>>? Confirm { get; set; }

    public ImmutableArray<SegmentId> Sealed { get; set; } = [];

    public IEnumerable<ulong> Fingerprints => _repeats.Values.Select(r => r.Earlier!.Fingerprint);

    public IEnumerable<MessageBody> Bodies => Appends.SelectMany(a => a.Messages);

    public async ValueTask<AppendResult> AppendAsync(VChannel channel, ImmutableArray<MessageBody> messages, CancellationToken ct)
    {
        var result = await ApplyAsync(channel, messages);
        return LosesReply(channel) ? throw MiniMilvusException.OutcomeUnknown("the reply was lost") : result;
    }

    private ValueTask<AppendResult> ApplyAsync(VChannel channel, ImmutableArray<MessageBody> messages)
    {
        if (messages is [DeleteBody { IfUnchangedSince: not null }, ..] && HasChanged(channel))
        {
            throw MiniMilvusException.Conflict(ErrorReason.WriteConflict, "changed");
        }

        var rejections = messages.OfType<InsertBody>().Select(insert => InsertFate(channel, insert));
        if ((Fate(channel) ?? rejections.FirstOrDefault(e => e is not null)) is { } failure)
        {
            throw failure;
        }

        lock (_gate)
        {
            if (messages is [DeleteBody { IsImplied: true }, ..] && AreNew(messages))
            {
                messages = messages.RemoveAll(message => message is DeleteBody { IsImplied: true });
                if (messages.IsEmpty)
                {
                    return ValueTask.FromResult(AppendResult.NothingWritten);
                }
            }
            else if (messages is [DeleteBody { IfUnchangedSince.Value: 0 }, ..])
            {
                throw MiniMilvusException.Conflict(ErrorReason.WriteConflict, "a key is not new");
            }

            var tick = coordinator.Now();
            Appends.Add((channel, messages, tick));
            return ValueTask.FromResult(new AppendResult(tick, LogPosition.Beginning, messages is [ManualFlushBody, ..] ? Sealed : []));
        }
    }

    public async ValueTask<AppendResult> AppendKeyedAsync(
        VChannel channel, ImmutableArray<MessageBody> messages, AppendKey key, CancellationToken ct)
    {
        if (Backpressure is not null && !key.IsLookup)
        {
            throw Backpressure;
        }

        if (_repeats.TryGetValue(key.Receipt.Key, out var repeat))
        {
            return repeat.Earlier!.Fingerprint == key.Receipt.Fingerprint
                ? repeat
                : throw MiniMilvusException.Invalid("the idempotency key belongs to another request");
        }

        var result = key.IsLookup
            ? throw MiniMilvusException.Conflict(ErrorReason.WriteConflict, "not used")
            : await ApplyAsync(channel, messages);
        _repeats[key.Receipt.Key] = result with { Earlier = key.Receipt };
        return LosesReply(channel) ? throw MiniMilvusException.OutcomeUnknown("the reply was lost") : result;
    }

    public ValueTask<Timestamp> GetConfirmedTickAsync(PChannel channel, Timestamp wanted, CancellationToken ct) =>
        Confirm?.Invoke(wanted, ct) ?? SignalAsync(channel, wanted, ct);

    public async ValueTask<Timestamp> SignalAsync(PChannel channel, Timestamp atLeast, CancellationToken ct)
    {
        Signals.Enqueue((channel, atLeast));
        await BeforeSignal(ct);
        return atLeast;
    }

    /// <summary>Like the owner of a log, it omits the implied deletes of keys that were never inserted.</summary>
    private bool AreNew(ImmutableArray<MessageBody> messages) => !messages.OfType<DeleteBody>().Any(delete => Bodies.OfType<InsertBody>()
        .Where(insert => insert.Collection == delete.Collection)
        .SelectMany(insert => KeyColumns.KeysOf(insert.Rows.PrimaryKeyColumn)).Intersect(KeyColumns.KeysOf(delete.Keys)).Any());
}
