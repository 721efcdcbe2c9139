using MiniMilvus.Core.Time;

namespace MiniMilvus.Core.Catalog;

/// <summary>A request that query nodes make every segment of a collection's loaded partitions resident.</summary>
/// <param name="At">When the coordinator recorded the request. It also identifies the request.</param>
/// <param name="TimeToLive">The segments are not evicted before this much time has passed; zero = ordinary eviction.</param>
public sealed record PrewarmRecord(Timestamp At, TimeSpan TimeToLive);
