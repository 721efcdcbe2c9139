namespace MiniMilvus.VectorData;

/// <summary>
/// Marks the data property that is the version of a record's document: a long, int, DateTimeOffset or DateTime. An upsert of a higher
/// version replaces the document's records, the same version adds to them, and a lower one is skipped.
/// </summary>
[AttributeUsage(AttributeTargets.Property)]
public sealed class MilvusVersionAttribute : Attribute;
