using MiniMilvus.Core.Time;

namespace MiniMilvus.Core.Streaming;

/// <summary>The answer of a log's owner to a <see cref="KeyClaim"/>.</summary>
/// <param name="IsFree">If false, a row may block the claim, and only the rows can tell.</param>
/// <param name="At">The answer reflects all writes up to this tick.</param>
public readonly record struct KeyCheck(bool IsFree, Timestamp At);
