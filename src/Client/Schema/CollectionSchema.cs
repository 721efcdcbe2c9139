using MiniMilvus.Contracts;
using Wire = MiniMilvus.Contracts.Wire.Schema;

namespace MiniMilvus.Client;

/// <summary>The fields of a collection and whether rows may carry more than those.</summary>
public sealed class CollectionSchema
{
    /// <summary>Set by the server; the name at creation is the method's parameter.</summary>
    public string? Name { get; init; }
    /// <summary>Free text, kept by the server.</summary>
    public string Description { get; set; } = "";
    /// <summary>The fields; exactly one is the primary key.</summary>
    public IList<FieldSchema> Fields { get; init; } = [];
    /// <summary>Functions that fill some of the fields.</summary>
    public IList<FunctionSchema> Functions { get; init; } = [];
    /// <summary>Whether undeclared fields are kept (in <c>$meta</c>).</summary>
    public bool EnableDynamicFields { get; set; }
    /// <summary>
    /// An Int64 or Timestamptz field. A document has the rows of the highest version that was written; lower versions are skipped. The
    /// server stores this as a property of the collection, so the schema of a <see cref="ChangeEvent"/> omits it.
    /// </summary>
    public string? VersionField { get; set; }
    /// <summary>The field that groups rows into documents. It needs <see cref="VersionField"/>. If null, each key is one.</summary>
    public string? DocumentField { get; set; }

    /// <summary>The parts of the schema that the protocol sends as properties of the collection.</summary>
    internal IEnumerable<Contracts.Wire.Common.KeyValuePair> PropertiesToWire()
    {
        if (VersionField is not null)
        {
            yield return new() { Key = DocumentVersions.VersionProperty, Value = VersionField };
        }

        if (DocumentField is not null)
        {
            yield return new() { Key = DocumentVersions.DocumentProperty, Value = DocumentField };
        }
    }

    internal Wire.CollectionSchema ToWire(string name)
    {
        var wire = new Wire.CollectionSchema { Name = name, Description = Description, EnableDynamicField = EnableDynamicFields };
        wire.Fields.AddRange(Fields.Select(f => f.ToWire()));
        wire.Functions.AddRange(Functions.Select(f => f.ToWire()));
        return wire;
    }

    internal static CollectionSchema FromWire(Wire.CollectionSchema wire) => new()
    {
        Name = wire.Name, Description = wire.Description, EnableDynamicFields = wire.EnableDynamicField,
        Fields = [.. wire.Fields.Select(FieldSchema.FromWire)], Functions = [.. wire.Functions.Select(FunctionSchema.FromWire)],
    };
}
