using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;

namespace MiniMilvus.StreamingNode.Append;

/// <summary>An item in the sequencer's queue: a request to append messages, to publish a tick, or to write a tick to the log.</summary>
internal abstract record SequencerRequest;

internal sealed record AppendRequest(
    VChannel Channel, ImmutableArray<MessageBody> Bodies, AppendAttempt Attempt, TaskCompletionSource<AppendOutcome> Done)
    : SequencerRequest
{
    /// <summary>The registration for which the request was parked. Its failure rejects this request and no later one.</summary>
    public Task Registration { get; init; } = Task.CompletedTask;

    /// <summary>
    /// True if the request writes rows, deletes or an idempotency key. Control messages are exempt because they are small and may be needed
    /// to free space: the log cannot be truncated without flushes, drops and each collection's first message.
    /// </summary>
    public bool IsSubjectToBackpressure => Attempt.Key is not null || Bodies.Any(b => b is InsertBody or DeleteBody);

    /// <summary>Only such requests are rejected when memory is full, because deletes are the way to free it (Q15).</summary>
    public bool AddsRows => Bodies.Any(b => b is InsertBody);

    public long Bytes => Bodies.Sum(b => b switch
    {
        InsertBody insert => insert.Bytes,
        DeleteBody { IsImplied: false } delete => delete.Keys.Bytes,
        _ => 0,
    });
}

/// <summary>The segments that a shard's parked appends wait for have been registered, or that has failed.</summary>
internal sealed record ResumeRequest(VChannel Shard) : SequencerRequest;

/// <summary>A request to publish a new tick in memory, without writing it to the log.</summary>
/// <param name="WaitsForLog">If false and writes are pending, the answer is the last published tick instead of a new one.</param>
internal sealed record SignalRequest(Timestamp AtLeast, bool WaitsForLog, TaskCompletionSource<Timestamp> Done) : SequencerRequest;

/// <summary>A request to write a tick to the log.</summary>
/// <param name="IsRefusable">False if the tick frees log space, and so must bypass backpressure.</param>
internal sealed record StoredTickRequest(bool IsRefusable = true) : SequencerRequest;

/// <summary>An item that awaits durability, in log order: a request's messages, a tick or a recovery checkpoint.</summary>
internal abstract record UnackedItem;

/// <param name="Durable">Completes when these and all earlier messages are durable.</param>
internal sealed record UnackedAppend(
    ImmutableArray<(LogMessage Message, int Bytes)> Messages, Task Durable, ImmutableArray<SegmentId> Sealed,
    TaskCompletionSource<AppendOutcome>? Done) : UnackedItem;

/// <summary>A request whose idempotency key is already in the log. It is answered once the original append is durable.</summary>
internal sealed record UnackedDuplicate(LoggedReceipt First, TaskCompletionSource<AppendOutcome> Done) : UnackedItem;

/// <param name="BeginSave">Called when all earlier appends are acked.</param>
internal sealed record UnackedCheckpoint(Action BeginSave) : UnackedItem;

internal sealed record UnackedTick(Timestamp Tick, TaskCompletionSource<Timestamp> Done) : UnackedItem;
