namespace MiniMilvus.Woodpecker.Metadata;

/// <summary>A log that is marked as deleted.</summary>
/// <param name="First">The number of its first segment.</param>
/// <param name="End">The exclusive bound of its segment numbers. A newer log of the same name starts at or above it.</param>
/// <param name="ModRevision">
/// The revision of its metadata record, which no longer changes. A record with another revision belongs to a newer log of the same name.
/// </param>
internal readonly record struct DeletedLog(string Name, long First, long End, long ModRevision);
