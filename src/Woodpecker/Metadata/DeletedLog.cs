namespace MiniMilvus.Woodpecker.Metadata;

/// <summary>A log that is marked as deleted.</summary>
/// <param name="First">The number of its first segment.</param>
/// <param name="End">The exclusive bound of its segment numbers. A newer log of the same name starts at or above it.</param>
/// <param name="ModRevision">The final revision of its record. A different revision means a different log.</param>
internal readonly record struct DeletedLog(string Name, long First, long End, long ModRevision);
