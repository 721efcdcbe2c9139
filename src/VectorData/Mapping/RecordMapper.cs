using System.Linq.Expressions;
using Microsoft.Extensions.VectorData;
using Microsoft.Extensions.VectorData.ProviderServices;
using MiniMilvus.Client;

namespace MiniMilvus.VectorData.Mapping;

/// <summary>Maps each property of a record to a field, and converts the columns of a result to records.</summary>
internal sealed class RecordMapper
{
    public RecordMapper(CollectionModel model)
    {
        Model = model;
        Key = new ScalarField(model.KeyProperty);
        Scalars = [Key, .. model.DataProperties.Select(p => new ScalarField(p))];
        Vectors = [.. model.VectorProperties.Select(p => new VectorField(p))];
        Version = WithRole(Annotations.Version, "version");
        Document = WithRole(Annotations.Document, "document");
        PartitionKey = WithRole(Annotations.PartitionKey, "partition key");
        if (Document is not null && (Version is null || Version == Document))
        {
            throw new NotSupportedException($"Document property '{Document.Property.ModelName}': another property must be its version.");
        }
    }

    public CollectionModel Model { get; }

    public ScalarField Key { get; }

    /// <summary>The key, followed by the data properties.</summary>
    public IReadOnlyList<ScalarField> Scalars { get; }

    public IReadOnlyList<VectorField> Vectors { get; }

    public ScalarField? Version { get; }

    public ScalarField? Document { get; }

    public ScalarField? PartitionKey { get; }

    public ScalarField Scalar(string propertyName) => Scalars.FirstOrDefault(f => f.Property.ModelName == propertyName)
        ?? throw new InvalidOperationException($"Expected the name of a key or data property, found '{propertyName}'.");

    public VectorField Vector<TRecord>(Expression<Func<TRecord, object?>>? selector)
    {
        var property = Model.GetVectorPropertyOrSingle(new VectorSearchOptions<TRecord> { VectorProperty = selector });
        return Vectors.First(f => f.Property == property);
    }

    public List<string> OutputFields(bool includeVectors) => includeVectors && Model.EmbeddingGenerationRequired
        ? throw new NotSupportedException(VectorDataStrings.IncludeVectorsNotSupportedWithEmbeddingGeneration)
        : [.. Scalars.Select(f => f.Name), .. Vectors.Where(_ => includeVectors).Select(f => f.Name)];

    public List<TRecord> Read<TRecord>(IReadOnlyList<FieldData> columns, bool includeVectors)
        where TRecord : class
    {
        var records = Key.ReadStored(columns).Select(_ => Model.CreateRecord<TRecord>()).ToList();
        foreach (var field in Scalars)
        {
            Fill(field.Property, field.ReadStored(columns).Select(field.Decode));
        }

        foreach (var field in Vectors.Where(_ => includeVectors && records.Count > 0))
        {
            Fill(field.Property, field.Read(columns));
        }

        return records;

        void Fill(PropertyModel property, IEnumerable<object?> values)
        {
            foreach (var (record, value) in records.Zip(values))
            {
                if (property.PropertyInfo is null)
                {
                    property.SetValueAsObject(record, value);
                }
                else if (property.PropertyInfo.CanWrite)
                {
                    // SetValueAsObject skips nulls, which would leave the value of a property initializer in place.
                    property.PropertyInfo.SetValue(record, value);
                }
            }
        }
    }

    private ScalarField? WithRole(string annotation, string role) => Scalars.Where(f => f.Property.Has(annotation)).ToList() switch
    {
        [] => null,
        [var field] => field,
        [var first, var second, ..] => throw new NotSupportedException(
            $"Expected one {role} property, found '{first.Property.ModelName}' and '{second.Property.ModelName}'."),
    };
}
