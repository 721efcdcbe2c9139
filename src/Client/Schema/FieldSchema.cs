using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text.Json;
using MiniMilvus.Core.Texts;
using KeyValuePair = MiniMilvus.Contracts.Wire.Common.KeyValuePair;
using Wire = MiniMilvus.Contracts.Wire.Schema;

namespace MiniMilvus.Client;

/// <summary>A field of a collection. Created by the static methods and returned by <see cref="MilvusCollection.DescribeAsync"/>.</summary>
public sealed class FieldSchema
{
    private const string MaxLengthKey = "max_length";
    private const string DimensionKey = "dim";
    private const string MaxCapacityKey = "max_capacity";
    private const string EnableAnalyzerKey = "enable_analyzer";
    private const string AnalyzerParamsKey = "analyzer_params";
    private const string MultiAnalyzerParamsKey = "multi_analyzer_params";
    private const string EnableMatchKey = "enable_match";

    private FieldSchema(string name, MilvusDataType dataType) => (Name, DataType) = (name, dataType);

    /// <summary>The server's id for the field; 0 unless the schema was read from the server.</summary>
    public long FieldId { get; private init; }
    /// <summary>The name, unique in the collection.</summary>
    public string Name { get; }
    /// <summary>The type.</summary>
    public MilvusDataType DataType { get; }
    /// <summary>Whether it is the primary key.</summary>
    public bool IsPrimaryKey { get; private init; }
    /// <summary>Whether the server generates the keys.</summary>
    public bool AutoId { get; private init; }
    /// <summary>Whether its value selects the partition of a row.</summary>
    public bool IsPartitionKey { get; private init; }
    /// <summary>Whether its value may be null.</summary>
    public bool Nullable { get; private init; }
    /// <summary>The value that replaces a null or an omitted column in a write, or null if there is none.</summary>
    public object? DefaultValue { get; private set; }
    /// <summary>Free text.</summary>
    public string Description { get; private init; } = "";
    /// <summary>The maximum length of a string, in UTF-8 bytes.</summary>
    public int? MaxLength { get; private init; }
    /// <summary>The number of elements in a vector.</summary>
    public int? Dimension { get; private init; }
    /// <summary>The type of an array's elements.</summary>
    public MilvusDataType ElementDataType { get; private init; }
    /// <summary>The maximum number of elements in an array.</summary>
    public int? MaxCapacity { get; private init; }
    /// <summary>Whether the text is tokenized for full-text search.</summary>
    public bool EnableAnalyzer { get; private init; }
    /// <summary>Milvus's <c>analyzer_params</c>, or null for the standard analyzer.</summary>
    public IReadOnlyDictionary<string, object>? AnalyzerParams { get; private init; }
    // Kept from a description, so that a collection created from it produces the same tokens.
    private string? MultiAnalyzerParams { get; init; }
    private string? AnalyzerVersion { get; init; }
    /// <summary>Whether filters may use <c>text_match</c> on the field.</summary>
    public bool EnableMatch { get; private init; }
    /// <summary>Whether a function computes the field. Writes must omit it.</summary>
    public bool IsFunctionOutput { get; private init; }

    /// <summary>A bool, sbyte, short, int, long, float or double field. A nullable T, such as <c>int?</c>, makes it nullable.</summary>
    public static FieldSchema Create<T>(
        string name, bool isPrimaryKey = false, bool autoId = false, bool isPartitionKey = false, string description = "",
        bool nullable = false) =>
        new(name, ScalarType<T>())
        {
            IsPrimaryKey = isPrimaryKey, AutoId = autoId, IsPartitionKey = isPartitionKey, Description = description,
            Nullable = nullable || System.Nullable.GetUnderlyingType(typeof(T)) is not null,
        };

    /// <summary>A scalar field with a default value.</summary>
    [OverloadResolutionPriority(-1)]
    public static FieldSchema Create<T>(
        string name, bool isPrimaryKey = false, bool autoId = false, bool isPartitionKey = false, string description = "",
        bool nullable = false, T? defaultValue = null)
        where T : struct =>
        Create<T>(name, isPrimaryKey, autoId, isPartitionKey, description, nullable).WithDefault(defaultValue);

    /// <summary>A text field.</summary>
    public static FieldSchema CreateVarchar(
        string name, int maxLength, bool isPrimaryKey = false, bool autoId = false, bool isPartitionKey = false, string description = "",
        bool nullable = false) =>
        new(name, MilvusDataType.VarChar)
        {
            MaxLength = maxLength, IsPrimaryKey = isPrimaryKey, AutoId = autoId, IsPartitionKey = isPartitionKey, Description = description,
            Nullable = nullable,
        };

    /// <summary>A text field for full-text search.</summary>
    /// <param name="name">Unique in the collection.</param>
    /// <param name="maxLength">The maximum length in UTF-8 bytes.</param>
    /// <param name="isPrimaryKey">Whether it is the primary key.</param>
    /// <param name="autoId">Whether the server generates the keys.</param>
    /// <param name="isPartitionKey">Whether its value selects the partition of a row.</param>
    /// <param name="description">Free text.</param>
    /// <param name="nullable">Whether its value may be null.</param>
    /// <param name="enableAnalyzer">Whether to tokenize the text. A BM25 function requires it.</param>
    /// <param name="analyzerParams">The analyzer, for example <c>["type"] = "english"</c>.</param>
    /// <param name="enableMatch">Whether filters may use <c>text_match</c> on the field.</param>
    [OverloadResolutionPriority(-1)] // A call that matches several overloads uses the shortest.
    public static FieldSchema CreateVarchar(
        string name, int maxLength, bool isPrimaryKey = false, bool autoId = false, bool isPartitionKey = false, string description = "",
        bool nullable = false, bool enableAnalyzer = false, IReadOnlyDictionary<string, object>? analyzerParams = null,
        bool enableMatch = false) =>
        new(name, MilvusDataType.VarChar)
        {
            MaxLength = maxLength, IsPrimaryKey = isPrimaryKey, AutoId = autoId, IsPartitionKey = isPartitionKey, Description = description,
            Nullable = nullable, EnableAnalyzer = enableAnalyzer, AnalyzerParams = analyzerParams, EnableMatch = enableMatch,
        };

    /// <summary>A text field with a default value.</summary>
    [OverloadResolutionPriority(-2)]
    public static FieldSchema CreateVarchar(
        string name, int maxLength, bool isPrimaryKey = false, bool autoId = false, bool isPartitionKey = false, string description = "",
        bool nullable = false, bool enableAnalyzer = false, IReadOnlyDictionary<string, object>? analyzerParams = null,
        bool enableMatch = false, string? defaultValue = null) =>
        CreateVarchar(
            name, maxLength, isPrimaryKey, autoId, isPartitionKey, description, nullable, enableAnalyzer, analyzerParams, enableMatch)
        .WithDefault(defaultValue);

    /// <summary>A field of float vectors.</summary>
    public static FieldSchema CreateFloatVector(string name, int dimension, string description = "") =>
        new(name, MilvusDataType.FloatVector) { Dimension = dimension, Description = description };

    /// <summary>A field of float vectors that may be nullable.</summary>
    public static FieldSchema CreateFloatVector(string name, int dimension, bool nullable, string description = "") =>
        new(name, MilvusDataType.FloatVector) { Dimension = dimension, Description = description, Nullable = nullable };

    /// <summary>A field of IEEE 754 half-precision vectors.</summary>
    public static FieldSchema CreateFloat16Vector(string name, int dimension, string description = "", bool nullable = false) =>
        new(name, MilvusDataType.Float16Vector) { Dimension = dimension, Description = description, Nullable = nullable };

    /// <summary>A field of bfloat16 vectors.</summary>
    public static FieldSchema CreateBFloat16Vector(string name, int dimension, string description = "", bool nullable = false) =>
        new(name, MilvusDataType.BFloat16Vector) { Dimension = dimension, Description = description, Nullable = nullable };

    /// <summary>A field of vectors of 8-bit integers.</summary>
    public static FieldSchema CreateInt8Vector(string name, int dimension, string description = "", bool nullable = false) =>
        new(name, MilvusDataType.Int8Vector) { Dimension = dimension, Description = description, Nullable = nullable };

    /// <summary>A field of binary vectors. The dimension is a multiple of 8.</summary>
    public static FieldSchema CreateBinaryVector(string name, int dimension, string description = "") =>
        new(name, MilvusDataType.BinaryVector) { Dimension = dimension, Description = description };

    /// <summary>A field of binary vectors that may be nullable.</summary>
    public static FieldSchema CreateBinaryVector(string name, int dimension, bool nullable, string description = "") =>
        new(name, MilvusDataType.BinaryVector) { Dimension = dimension, Description = description, Nullable = nullable };

    /// <summary>A field of sparse vectors.</summary>
    public static FieldSchema CreateSparseFloatVector(string name, string description = "") =>
        new(name, MilvusDataType.SparseFloatVector) { Description = description };

    /// <summary>A field of sparse vectors that may be nullable.</summary>
    public static FieldSchema CreateSparseFloatVector(string name, bool nullable, string description = "") =>
        new(name, MilvusDataType.SparseFloatVector) { Description = description, Nullable = nullable };

    /// <summary>A JSON field.</summary>
    public static FieldSchema CreateJson(string name, string description = "", bool nullable = false) =>
        new(name, MilvusDataType.Json) { Description = description, Nullable = nullable };

    /// <summary>A Geometry field.</summary>
    public static FieldSchema CreateGeometry(string name, string description = "", bool nullable = false) =>
        new(name, MilvusDataType.Geometry) { Description = description, Nullable = nullable };

    /// <summary>A Geometry field with a default value, given as well-known text.</summary>
    [OverloadResolutionPriority(-1)]
    public static FieldSchema CreateGeometry(string name, string description = "", bool nullable = false, string? defaultValue = null) =>
        CreateGeometry(name, description, nullable).WithDefault(defaultValue);

    /// <summary>A Timestamptz field.</summary>
    public static FieldSchema CreateTimestamptz(string name, string description = "", bool nullable = false) =>
        new(name, MilvusDataType.Timestamptz) { Description = description, Nullable = nullable };

    /// <summary>A Timestamptz field with a default value, given as ISO 8601 text.</summary>
    [OverloadResolutionPriority(-1)]
    public static FieldSchema CreateTimestamptz(string name, string description = "", bool nullable = false, string? defaultValue = null) =>
        CreateTimestamptz(name, description, nullable).WithDefault(defaultValue);

    /// <summary>An array of booleans or numbers. For strings, use <see cref="CreateVarcharArray"/>.</summary>
    public static FieldSchema CreateArray<T>(string name, int maxCapacity, string description = "", bool nullable = false) =>
        new(name, MilvusDataType.Array)
        {
            ElementDataType = ScalarType<T>(), MaxCapacity = maxCapacity, Description = description, Nullable = nullable
        };

    /// <summary>An array of at most <paramref name="maxCapacity"/> strings, each of at most <paramref name="maxLength"/> bytes.</summary>
    public static FieldSchema CreateVarcharArray(
        string name, int maxCapacity, int maxLength, string description = "", bool nullable = false) =>
        new(name, MilvusDataType.Array)
        {
            ElementDataType = MilvusDataType.VarChar, MaxCapacity = maxCapacity, MaxLength = maxLength, Description = description,
            Nullable = nullable,
        };

    internal static MilvusDataType ScalarType<T>()
    {
        var type = System.Nullable.GetUnderlyingType(typeof(T)) ?? typeof(T);
        return type == typeof(bool) ? MilvusDataType.Bool
            : type == typeof(sbyte) ? MilvusDataType.Int8
            : type == typeof(short) ? MilvusDataType.Int16
            : type == typeof(int) ? MilvusDataType.Int32
            : type == typeof(long) ? MilvusDataType.Int64
            : type == typeof(float) ? MilvusDataType.Float
            : type == typeof(double) ? MilvusDataType.Double
            : type == typeof(string) ? MilvusDataType.VarChar
            : throw new NotSupportedException($"No field type holds {type.Name}.");
    }

    private FieldSchema WithDefault(object? value)
    {
        DefaultValue = value;
        return this;
    }

    internal Wire.FieldSchema ToWire()
    {
        var wire = new Wire.FieldSchema
        {
            Name = Name, DataType = (Wire.DataType)DataType, IsPrimaryKey = IsPrimaryKey, AutoID = AutoId,
            IsPartitionKey = IsPartitionKey, Description = Description, Nullable = Nullable, ElementType = (Wire.DataType)ElementDataType,
            DefaultValue = DefaultValues.ToWire(DefaultValue),
        };
        Add(MaxLengthKey, MaxLength?.ToString(CultureInfo.InvariantCulture));
        Add(DimensionKey, Dimension?.ToString(CultureInfo.InvariantCulture));
        Add(MaxCapacityKey, MaxCapacity?.ToString(CultureInfo.InvariantCulture));
        Add(EnableAnalyzerKey, EnableAnalyzer ? "true" : null);
        Add(AnalyzerParamsKey, AnalyzerParams is { } analyzer ? ClientJson.Serialize(analyzer) : null);
        Add(EnableMatchKey, EnableMatch ? "true" : null);
        Add(MultiAnalyzerParamsKey, MultiAnalyzerParams);
        Add(AnalyzerVersions.Parameter, AnalyzerVersion);
        return wire;

        void Add(string key, string? value)
        {
            if (value is not null)
            {
                wire.TypeParams.Add(new KeyValuePair { Key = key, Value = value });
            }
        }
    }

    internal static FieldSchema FromWire(Wire.FieldSchema wire)
    {
        return new FieldSchema(wire.Name, (MilvusDataType)wire.DataType)
        {
            FieldId = wire.FieldID, IsPrimaryKey = wire.IsPrimaryKey, AutoId = wire.AutoID, IsPartitionKey = wire.IsPartitionKey,
            Description = wire.Description, Nullable = wire.Nullable, ElementDataType = (MilvusDataType)wire.ElementType,
            DefaultValue = DefaultValues.FromWire((MilvusDataType)wire.DataType, wire.DefaultValue),
            MaxLength = Number(MaxLengthKey), Dimension = Number(DimensionKey), MaxCapacity = Number(MaxCapacityKey),
            EnableAnalyzer = IsOn(EnableAnalyzerKey), EnableMatch = IsOn(EnableMatchKey), IsFunctionOutput = wire.IsFunctionOutput,
            MultiAnalyzerParams = Find(MultiAnalyzerParamsKey), AnalyzerVersion = Find(AnalyzerVersions.Parameter),
            AnalyzerParams = Find(AnalyzerParamsKey) is { Length: > 0 } analyzer
                ? JsonSerializer.Deserialize(analyzer, ClientJson.Default.DictionaryStringObject)
                : null,
        };

        string? Find(string key) => wire.TypeParams.FirstOrDefault(p => p.Key == key)?.Value;

        int? Number(string key) => Find(key) is { } value ? int.Parse(value, CultureInfo.InvariantCulture) : null;

        bool IsOn(string key) => bool.TryParse(Find(key), out var isOn) && isOn;
    }
}
