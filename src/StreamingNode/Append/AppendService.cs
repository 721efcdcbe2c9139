using System.Collections.Concurrent;
using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;

namespace MiniMilvus.StreamingNode.Append;

/// <summary>
/// Station 5 (HandlerService): accepts an append only if this node owns the channel in the requested term. A request for a term that is
/// still opening waits briefly. A request for an older term is rejected.
/// </summary>
internal sealed class AppendService(TimeProvider time, IStationSink stations) : IStreamingHandler
{
    public const string RepairAdvice = "restore it from a copy, or stop the server and run `minimilvus repair log`";

    private static readonly TimeSpan OpenTimeout = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<PChannel, ChannelOwner> _owners = new();
    private readonly ConcurrentDictionary<PChannel, MiniMilvusException> _corrupt = new();
    private readonly ConcurrentDictionary<PChannel, ChannelAssignment> _moved = new();
    private readonly AsyncSignal _changed = new();

    public IEnumerable<ChannelOwner> Owners => _owners.Values;

    /// <summary>Completes when a channel opens or is found to be corrupt.</summary>
    public Task Changed => _changed.Next;

    public bool HasOpened(ChannelAssignment assignment) =>
        _owners.TryGetValue(assignment.Channel, out var owner) && owner.Assignment.Term >= assignment.Term;

    /// <summary>Whether the channel's log is corrupt and cannot be opened until it is repaired.</summary>
    public bool IsCorrupt(PChannel channel) => _corrupt.ContainsKey(channel);

    public void MarkCorrupt(PChannel channel, MiniMilvusException damage)
    {
        _corrupt[channel] = damage;
        _changed.Pulse();
    }

    public void ClearCorruption(PChannel channel) => _corrupt.TryRemove(channel, out _);

    /// <summary>Rejects requests for a channel that another node now owns. They would otherwise wait for it to reopen here.</summary>
    public void SetMoved(ChannelAssignment successor)
    {
        _moved[successor.Channel] = successor;
        _changed.Pulse();
    }

    public void ClearMoved(PChannel channel) => _moved.TryRemove(channel, out _);

    public void Add(ChannelOwner owner)
    {
        _owners[owner.Assignment.Channel] = owner;
        _corrupt.TryRemove(owner.Assignment.Channel, out _);
        _changed.Pulse();
        if (stations.IsEnabled)
        {
            stations.Emit(new StationEvent(
                Station.ChannelServed, owner.Assignment.Channel.Name, Timestamp.Zero, owner.Confirmed, owner.Assignment.Term.Value));
        }
    }

    public void Remove(ChannelOwner owner) => _owners.TryRemove(new KeyValuePair<PChannel, ChannelOwner>(owner.Assignment.Channel, owner));

    public async ValueTask<AppendOutcome> AppendAsync(
        PChannel pchannel, Term term, VChannel channel, ImmutableArray<MessageBody> messages, AppendAttempt attempt, CancellationToken ct)
    {
        if (channel.PChannel != pchannel)
        {
            throw MiniMilvusException.Invalid($"channel {channel} does not belong to pchannel {pchannel}");
        }

        var owner = await WaitForOwnerBeforeAppendAsync(pchannel, term, ct);
        var acceptedAt = stations.IsEnabled ? time.GetTimestamp() : 0;
        var outcome = await owner.AppendAsync(channel, messages, attempt, ct);
        if (stations.IsEnabled && outcome is Written { Tick.Value: > 0 } result)
        {
            stations.Emit(new StationEvent(Station.AppendService, pchannel.Name, result.Tick, result.Position, messages.Length)
            {
                At = acceptedAt,
            });
        }

        return outcome;
    }

    public async ValueTask<Repeated?> FindReceiptAsync(VChannel shard, Term term, AppendKey key, CancellationToken ct)
    {
        var owner = await WaitForOwnerAsync(shard.PChannel, term, ct);
        return await owner.FindReceiptAsync(key, ct);
    }

    public async ValueTask<ImmutableArray<Tombstone>> FindTombstonesAsync(
        VChannel shard, Term term, ImmutableArray<UInt128> documents, CancellationToken ct)
    {
        var owner = await WaitForOwnerAsync(shard.PChannel, term, ct);
        return await owner.FindTombstonesAsync(documents, ct);
    }

    public async ValueTask<KeyCheck> CheckKeysAsync(VChannel shard, Term term, KeyClaim claim, CancellationToken ct)
    {
        var owner = await WaitForOwnerAsync(shard.PChannel, term, ct);
        return await owner.CheckKeysAsync(shard, claim, ct);
    }

    public async ValueTask ReserveAsync(VChannel shard, Term term, Turn turn, CancellationToken ct)
    {
        var owner = await WaitForOwnerAsync(shard.PChannel, term, ct);
        owner.Turns.Reserve(shard, turn);
    }

    public async ValueTask<Timestamp> SignalAsync(PChannel channel, Term term, Timestamp atLeast, CancellationToken ct)
    {
        var owner = await WaitForOwnerAsync(channel, term, ct);
        return await owner.SignalAsync(atLeast, ct);
    }

    public async ValueTask<Timestamp> GetConfirmedTickAsync(PChannel channel, Term term, Timestamp wanted, CancellationToken ct)
    {
        var owner = await WaitForOwnerAsync(channel, term, ct);
        return await owner.GetConfirmedTickAsync(wanted, ct);
    }

    public async ValueTask<TailSubscription> SubscribeAsync(PChannel channel, LogPosition from, CancellationToken ct)
    {
        var owner = await WaitForOwnerAsync(channel, Term.None, ct); // A reader accepts an owner of any term.
        return owner.Tail.Subscribe(from, ct);
    }

    /// <summary>
    /// Waits until the channel is open on this node. Cancellation is reported as a Fenced error, so that the client knows that nothing was
    /// written.
    /// </summary>
    private async ValueTask<ChannelOwner> WaitForOwnerBeforeAppendAsync(PChannel channel, Term term, CancellationToken ct)
    {
        try
        {
            return await WaitForOwnerAsync(channel, term, ct);
        }
        catch (OperationCanceledException e)
        {
            throw MiniMilvusException.Fenced($"pchannel {channel}: not open here in term {term} yet; nothing was written", e);
        }
    }

    private async ValueTask<ChannelOwner> WaitForOwnerAsync(PChannel channel, Term term, CancellationToken ct)
    {
        if (FindOwner(channel, term) is { } current)
        {
            return current;
        }

        using var timeout = new CancellationTokenSource(OpenTimeout, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token);
        while (true)
        {
            var changed = _changed.Next;
            if (FindOwner(channel, term) is { } owner)
            {
                return owner;
            }

            try
            {
                await changed.WaitAsync(linked.Token);
            }
            catch (OperationCanceledException) when (!ct.IsCancellationRequested)
            {
                throw new MiniMilvusException(ErrorKind.Fenced, ErrorReason.NotReady,
                    $"pchannel {channel}: not owned here in term {term} within {OpenTimeout.TotalSeconds:0} s; nothing was written");
            }
        }
    }

    /// <summary>
    /// Returns null if the channel is not yet open in this term. Throws if the term is stale, the channel has moved, or its log is corrupt.
    /// </summary>
    private ChannelOwner? FindOwner(PChannel channel, Term term)
    {
        if (_moved.TryGetValue(channel, out var successor) && term <= successor.Term)
        {
            throw MiniMilvusException.Fenced(
                $"pchannel {channel}: moved to node {successor.NodeId} in term {successor.Term}; nothing was written");
        }

        if (!_owners.TryGetValue(channel, out var owner))
        {
            return _corrupt.TryGetValue(channel, out var damage)
                ? throw MiniMilvusException.Corrupted($"the log is damaged: {damage.Message}; {RepairAdvice}", damage)
                : null;
        }

        if (owner.Assignment.Term > term && term != Term.None)
        {
            throw MiniMilvusException.Fenced(
                $"pchannel {channel}: expected term {owner.Assignment.Term}, found {term}; nothing was written");
        }

        return owner.Assignment.Term >= term ? owner : null;
    }
}
