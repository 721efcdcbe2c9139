namespace MiniMilvus.VectorData;

/// <summary>Marks the data property that is the collection's partition key, such as a tenant: a string, long, int or Guid.</summary>
[AttributeUsage(AttributeTargets.Property)]
public sealed class MilvusPartitionKeyAttribute : Attribute;
