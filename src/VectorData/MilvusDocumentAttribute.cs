namespace MiniMilvus.VectorData;

/// <summary>
/// Marks the data property that groups records into a document: a string, long, int or Guid. It needs a
/// <see cref="MilvusVersionAttribute"/> on another property. Without it, each record is a document.
/// </summary>
[AttributeUsage(AttributeTargets.Property)]
public sealed class MilvusDocumentAttribute : Attribute;
