using MiniMilvus.Core.Time;

namespace MiniMilvus.Core.Query;

/// <summary>A query node's progress with a <see cref="Catalog.PrewarmRecord"/>.</summary>
/// <param name="At">The latest request that the node has seen; zero if it has seen none.</param>
/// <param name="Percent">0 to 100.</param>
/// <param name="Failure">Why the node cannot complete the request; otherwise null.</param>
public sealed record PrewarmProgress(Timestamp At, int Percent, string? Failure);
