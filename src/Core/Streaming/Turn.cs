using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Core.Streaming;

/// <summary>
/// A request that removes rows by a filter reserves a turn after a conflict, and before it reads again. Younger requests that would
/// conflict with it then yield, so they cannot starve it (S22).
/// </summary>
/// <param name="WaitsSince">Identifies the request: see <see cref="AppendCondition.WaitsSince"/>.</param>
/// <param name="Filter">Null for a delete, which conflicts with no replacement.</param>
/// <param name="Duration">Bounds the wait for a proxy that has died. Zero ends the turn.</param>
public sealed record Turn(Timestamp WaitsSince, FilterFootprint? Filter, TimeSpan Duration);
