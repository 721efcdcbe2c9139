namespace MiniMilvus.Woodpecker.Metadata;

/// <summary>A reader lease with its key and revision.</summary>
internal readonly record struct ListedReader(string Key, long Segment, long ModRevision);
