using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace MiniMilvus.Core.Schema;

/// <summary>The fields of a collection at one version. A change of schema makes a new version.</summary>
public sealed record CollectionSchema
{
    public required string Name { get; init; }
    public string Description { get; init => field = value ?? ""; } = "";
    public required ImmutableArray<FieldSchema> Fields { get; init; }
    /// <summary>Rises with every change; an insert carries it and the owner of the channel refuses a mismatch (S11).</summary>
    public int Version { get; init; } = 1;
    public bool EnableDynamicField { get; init; }

    public const string DynamicFieldName = "$meta";

    [JsonIgnore]
    public FieldSchema PrimaryKey => Fields.First(f => f.IsPrimaryKey);
    /// <summary>Names the tenant of a row. Query nodes index its values; the collection has the partition _default alone.</summary>
    [JsonIgnore]
    public FieldSchema? PartitionKey => Fields.FirstOrDefault(f => f.IsPartitionKey);
    [JsonIgnore]
    public FieldSchema? DynamicField => Fields.FirstOrDefault(f => f.IsDynamic);
    [JsonIgnore]
    public IEnumerable<FieldSchema> VectorFields => Fields.Where(f => f.IsVector);

    public FieldSchema? Find(string name) => Fields.FirstOrDefault(f => f.Name == name);
    /// <summary>The parts of an array of structs; none where no such array has the name.</summary>
    public IEnumerable<FieldSchema> PartsOf(string name) => Fields.Where(f => f.Struct?.Name == name);
    /// <summary>Whether a field or an array of structs has the name.</summary>
    public bool IsTaken(string name) => Fields.Any(f => f.Name == name || f.Struct?.Name == name);
    public FieldSchema? Find(FieldId id) => Fields.FirstOrDefault(f => f.Id == id);

    /// <summary>Whether a function computes the field from other fields of its row.</summary>
    public bool IsFunctionOutput(FieldId id) => Find(id)?.Function is not null;
}
