namespace MiniMilvus.Woodpecker.Metadata;

/// <summary>A metadata record and the revision of its last change, for use in a compare-and-set.</summary>
internal readonly record struct Versioned<T>(T Record, long ModRevision);
