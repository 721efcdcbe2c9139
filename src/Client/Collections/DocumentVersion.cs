namespace MiniMilvus.Client;

/// <summary>A value of a collection's version field: a number for an Int64 field, or a time for a Timestamptz field.</summary>
public union DocumentVersion(long, DateTimeOffset);
