using MiniMilvus.Core.Time;

namespace MiniMilvus.Core.Streaming;

/// <summary>An earlier append had the same <see cref="AppendKey"/>, so nothing was written (S14).</summary>
/// <param name="Tick">The tick of that append.</param>
public sealed record Repeated(Timestamp Tick, WriteReceipt Receipt) : AppendOutcome;
