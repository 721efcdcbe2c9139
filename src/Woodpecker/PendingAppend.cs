using MiniMilvus.Core;

namespace MiniMilvus.Woodpecker;

/// <summary>A queued entry that may not be durable yet.</summary>
/// <param name="Position">The entry's position, unless the writer fails first.</param>
/// <param name="Durable">
/// Completes when this entry and all earlier ones are durable (W1, W2), or faults if the writer fails. After OutcomeUnknown or Fenced, the
/// entry may still be in the log.
/// </param>
public readonly record struct PendingAppend(LogPosition Position, Task Durable);
