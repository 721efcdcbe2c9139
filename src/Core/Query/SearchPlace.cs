using MiniMilvus.Core.Rows;

namespace MiniMilvus.Core.Query;

/// <summary>A place in the order of a search's hits.</summary>
/// <param name="Key">The last row of that score that is passed over; null = all of them are.</param>
/// <param name="Partition">The partition of that row; null = the rows of the key in all partitions are passed over.</param>
public readonly record struct SearchPlace(float Score, PrimaryKey? Key, PartitionId? Partition = null);
