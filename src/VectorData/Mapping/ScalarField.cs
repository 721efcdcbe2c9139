using System.Collections;
using Microsoft.Extensions.VectorData.ProviderServices;
using MiniMilvus.Client;

namespace MiniMilvus.VectorData.Mapping;

/// <summary>A key or data property and the field that stores it: a scalar, an array of scalars, or JSON.</summary>
internal sealed class ScalarField
{
    private readonly bool _isNullable;

    public ScalarField(PropertyModel property)
    {
        Property = property;
        Name = StoredNames.OfField(property.StorageName);
        ValueType = Nullable.GetUnderlyingType(property.Type) ?? property.Type;
        IsArray = ElementType(ValueType) is not null;
        if (property.Has(Annotations.Version))
        {
            Type = ScalarType.OfVersion(ValueType) ?? throw Unsupported("long, int, DateTimeOffset or DateTime as a version");
        }
        else if (IsKey || property.Has(Annotations.Document) || property.Has(Annotations.PartitionKey))
        {
            Type = ScalarType.OfKey(ValueType) ?? throw Unsupported("string, long, int or Guid as a document or partition key");
        }
        else
        {
            Type = ScalarType.Of(ElementType(ValueType) ?? ValueType)!;
            _isNullable = property.IsNullable;
        }
    }

    /// <summary>A value inside a JSON field, which only a filter can name.</summary>
    private ScalarField(PropertyModel property, string path, Type type)
    {
        Property = property;
        Name = path;
        ValueType = type;
        IsArray = ElementType(type) is not null;
        Type = ScalarType.Of(ElementType(type) ?? type) ?? JsonType.Unknown;
        IsMember = true;
        _isNullable = true;
    }

    public PropertyModel Property { get; }

    public string Name { get; }

    /// <summary>The type of the property, without <see cref="Nullable{T}"/>.</summary>
    public Type ValueType { get; }

    /// <summary>The type of the value or, in an array, of each element.</summary>
    public ScalarType Type { get; }

    public bool IsArray { get; }

    /// <summary>Whether the name is a path into a JSON field.</summary>
    public bool IsMember { get; }

    /// <summary>Ignores nullable annotations, because the rows may have been written through another record type.</summary>
    public bool MayBeNull => _isNullable || (!IsKey && !ValueType.IsValueType);

    private bool IsKey => Property is KeyPropertyModel;

    /// <summary>T for <c>T[]</c> and <c>List&lt;T&gt;</c>; otherwise null.</summary>
    public static Type? ElementType(Type type) => type.IsSZArray ? type.GetElementType()
        : type.IsGenericType && type.GetGenericTypeDefinition() == typeof(List<>) ? type.GenericTypeArguments[0]
        : null;

    /// <summary>The value under a key of a JSON value.</summary>
    public ScalarField Member(string key) => new(Property, $"{Name}[{Filter.Quote(key)}]", ((JsonType)Type).MemberType);

    /// <summary>Gives a type to a JSON value that has none. Null if the value has one, or if JSON does not preserve this one.</summary>
    public ScalarField? As(Type type)
    {
        Type[] scalars = [typeof(string), typeof(bool), typeof(int), typeof(long), typeof(double)];
        var isPreserved = scalars.Contains(type) || ScalarType.Of(type) is JsonType;
        return IsMember && Type is JsonType && isPreserved ? new(Property, Name, type) : null;
    }

    /// <summary>The sparse vector field that has the term frequencies of a full-text property, or would have in a new collection.</summary>
    public string Bm25Name(CollectionSchema stored) =>
        stored.Functions.FirstOrDefault(f => f.Type == FunctionType.Bm25 && f.InputFieldNames.Contains(Name))?.OutputFieldNames[0]
        ?? $"{Name}_bm25";

    public FieldSchema Schema(IReadOnlyDictionary<string, object>? analyzer)
    {
        var isPartitionKey = Property.Has(Annotations.PartitionKey);
        if (Property is DataPropertyModel { IsFullTextIndexed: true })
        {
            return FieldSchema.CreateVarchar(
                Name, ScalarType.TextBytesMax, isPartitionKey: isPartitionKey, nullable: _isNullable, enableAnalyzer: true,
                analyzerParams: analyzer);
        }

        var schema = Type.Schema(Name, IsArray, IsKey, _isNullable);
        if (!isPartitionKey)
        {
            return schema;
        }

        return schema.MaxLength is { } maxLength
            ? FieldSchema.CreateVarchar(Name, maxLength, isPartitionKey: true)
            : FieldSchema.Create<long>(Name, isPartitionKey: true);
    }

    /// <summary>The field for a version that is added to an existing collection. Its rows get the default value of the type.</summary>
    public FieldSchema AddedVersionSchema() => Type is TimestampType
        ? FieldSchema.CreateTimestamptz(Name, nullable: true, defaultValue: (string)Type.Encode(DateTime.MinValue))
        : FieldSchema.Create<long>(Name, nullable: true, defaultValue: 0);

    public object? Encode(object? value) => value switch
    {
        null when _isNullable => null,
        _ when !ValueType.IsInstanceOfType(value) => throw Invalid($"a value of type {ValueType.Name}", value),
        IList list => list.Cast<object?>().Select(e => Type.Encode(e ?? throw Invalid("elements that are not null", e))).ToArray(),
        _ => Type.Encode(value),
    };

    public object? Decode(object? stored) => stored switch
    {
        null => null,
        object[] elements => Type.DecodeAll(elements, ValueType),
        _ => Type.Decode(stored),
    };

    public FieldData Column(object?[] stored) => Type.Column(Name, IsArray, stored);

    public object?[] ReadStored(IReadOnlyList<FieldData> columns)
    {
        if (columns.All(c => c.RowCount == 0))
        {
            return []; // An empty result may have no columns.
        }

        var column = columns.FirstOrDefault(c => c.FieldName == Name);
        return (column is null ? null : Type.Read(column, IsArray)) ?? throw new InvalidOperationException(
            $"Field '{Name}': expected {Schema(null).DataType} for {ValueType.Name}, found {column?.DataType ?? MilvusDataType.None}.");
    }

    private NotSupportedException Unsupported(string expected) =>
        new($"Property '{Property.ModelName}': expected {expected}, found {ValueType.Name}.");

    private ArgumentException Invalid(string expected, object? found) =>
        new($"Property '{Property.ModelName}': expected {expected}, found {found?.GetType().Name ?? "null"}.");
}
