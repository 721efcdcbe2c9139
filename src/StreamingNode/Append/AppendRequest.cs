using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;

namespace MiniMilvus.StreamingNode.Append;

/// <summary>What waits for the sequencer: an append, a tick signal, or the opening rollback of a new term.</summary>
internal abstract record SequencerRequest;

internal sealed record AppendRequest(
    VChannel Channel, ImmutableArray<MessageBody> Bodies, AppendAttempt Attempt, TaskCompletionSource<AppendResult> Done) : SequencerRequest
{
    /// <summary>
    /// Whether a log that is too full may refuse it. Everything but rows and deletes is small and may be what makes room: a flush or a
    /// drop, and also the first message of a collection, for until that is there nothing is truncated.
    /// </summary>
    public bool IsRefusable => Attempt.Key is { IsLookup: false } || Bodies.Any(b => b is InsertBody or DeleteBody);
}

/// <param name="WaitsForLog">If false and writes are pending, the answer is the last published tick instead of a new one.</param>
internal sealed record SignalRequest(Timestamp AtLeast, bool WaitsForLog, TaskCompletionSource<Timestamp> Done) : SequencerRequest;

/// <summary>A tick that enters the log (<c>StreamingNode:TimeTickPersist</c> = All).</summary>
internal sealed record StoredTickRequest : SequencerRequest;

/// <summary>What waits for its durability, in log order: the messages of one request, a tick, or a recovery checkpoint.</summary>
internal abstract record UnackedItem;

/// <param name="Durable">Completes when all messages are durable, and everything before them.</param>
internal sealed record UnackedAppend(
    ImmutableArray<(LogMessage Message, int Bytes)> Messages, Task Durable, ImmutableArray<SegmentId> Sealed,
    TaskCompletionSource<AppendResult>? Done) : UnackedItem;

/// <summary>A repeated request. It is answered when its first attempt, which precedes it in the log, is durable.</summary>
internal sealed record UnackedRepeat(LoggedReceipt First, TaskCompletionSource<AppendResult> Done) : UnackedItem;

/// <param name="BeginSave">Called when all earlier appends are acked.</param>
internal sealed record UnackedCheckpoint(Action BeginSave) : UnackedItem;

internal sealed record UnackedTick(Timestamp Tick, TaskCompletionSource<Timestamp> Done) : UnackedItem;
