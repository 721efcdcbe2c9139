using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;

namespace MiniMilvus.StreamingNode.Append;

/// <summary>An item in the sequencer's queue: an append, a tick signal or a stored tick.</summary>
internal abstract record SequencerRequest;

internal sealed record AppendRequest(
    VChannel Channel, ImmutableArray<MessageBody> Bodies, AppendAttempt Attempt, TaskCompletionSource<AppendResult> Done) : SequencerRequest
{
    /// <summary>
    /// Whether backpressure applies. Control messages are exempt because they are small and may free space: a flush, a drop, or a
    /// collection's first message, without which the log cannot be truncated.
    /// </summary>
    public bool IsRefusable => Attempt.Key is { IsLookup: false } || Bodies.Any(b => b is InsertBody or DeleteBody);
}

/// <param name="WaitsForLog">If false and writes are pending, the answer is the last published tick instead of a new one.</param>
internal sealed record SignalRequest(Timestamp AtLeast, bool WaitsForLog, TaskCompletionSource<Timestamp> Done) : SequencerRequest;

/// <summary>A tick that enters the log (<c>StreamingNode:TimeTickPersist</c> = All).</summary>
internal sealed record StoredTickRequest : SequencerRequest;

/// <summary>An item that awaits durability, in log order: a request's messages, a tick or a recovery checkpoint.</summary>
internal abstract record UnackedItem;

/// <param name="Durable">Completes when these and all earlier messages are durable.</param>
internal sealed record UnackedAppend(
    ImmutableArray<(LogMessage Message, int Bytes)> Messages, Task Durable, ImmutableArray<SegmentId> Sealed,
    TaskCompletionSource<AppendResult>? Done) : UnackedItem;

/// <summary>A repeated request. It is answered when its first attempt, which precedes it in the log, is durable.</summary>
internal sealed record UnackedRepeat(LoggedReceipt First, TaskCompletionSource<AppendResult> Done) : UnackedItem;

/// <param name="BeginSave">Called when all earlier appends are acked.</param>
internal sealed record UnackedCheckpoint(Action BeginSave) : UnackedItem;

internal sealed record UnackedTick(Timestamp Tick, TaskCompletionSource<Timestamp> Done) : UnackedItem;
