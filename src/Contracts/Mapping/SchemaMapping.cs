using System.Collections.Immutable;
using System.Globalization;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Texts;
using WireSchema = MiniMilvus.Contracts.Wire.Schema;

namespace MiniMilvus.Contracts.Mapping;

/// <summary>Milvus's CollectionSchema ↔ ours. Only shapes are translated here; what a schema may say is checked by the proxy.</summary>
public static class SchemaMapping
{
    private const string DimKey = "dim";
    private const string MaxLengthKey = "max_length";
    private const string MaxCapacityKey = "max_capacity";

    /// <summary>
    /// Adds the dynamic column when it is asked for. NotSupported for what has no counterpart here (functions other than BM25).
    /// </summary>
    public static CollectionSchema ToCore(this WireSchema.CollectionSchema wire, string name)
    {
        if (wire.Functions.FirstOrDefault(f => f.Type != WireSchema.FunctionType.Bm25) is { } unknown)
        {
            throw NotSupported($"function '{unknown.Name}' ({unknown.Type})");
        }

        if (UnsupportedOption(wire) is { } option)
        {
            throw NotSupported(option);
        }

        TextFunctions.Check(wire);

        var fields = ImmutableArray.CreateBuilder<FieldSchema>(wire.Fields.Count + 1);
        foreach (var field in wire.Fields)
        {
            if (field.IsDynamic || field.Name == CollectionSchema.DynamicFieldName)
            {
                continue;
            }

            // Old clients set autoID on the schema only.
            fields.Add(ToCore(field, FieldId.FirstUserField.Value + fields.Count, wire.AutoID) with
            {
                Function = TextFunctions.Of(wire, field),
            });
        }

        fields.AddRange(wire.StructArrayFields.SelectMany(StructMapping.ToCore));
        if (wire.EnableDynamicField)
        {
            fields.Add(new FieldSchema
            {
                Id = new FieldId(FieldId.FirstUserField.Value + fields.Count),
                Name = CollectionSchema.DynamicFieldName,
                Type = DataType.Json,
                IsDynamic = true,
            });
        }

        return new CollectionSchema
        {
            Name = name,
            Description = wire.Description,
            Fields = fields.ToImmutable(),
            EnableDynamicField = wire.EnableDynamicField,
        };
    }

    /// <summary>One field, without an id.</summary>
    public static FieldSchema ToCore(this WireSchema.FieldSchema wire) =>
        ToCore(wire, 0, autoIdOfSchema: false) with { IsDynamic = wire.IsDynamic };

    /// <summary>As DescribeCollection shows it: without the dynamic column.</summary>
    public static WireSchema.CollectionSchema ToWire(this CollectionSchema schema, string name)
    {
        var wire = new WireSchema.CollectionSchema
        {
            Name = name,
            Description = schema.Description,
            EnableDynamicField = schema.EnableDynamicField,
            Version = schema.Version,
        };
        foreach (var field in schema.Fields)
        {
            if (field.Struct is not null)
            {
                StructMapping.AddTo(wire.StructArrayFields, field);
            }
            else if (!field.IsDynamic)
            {
                wire.Fields.Add(ToWire(field));
            }

            if (field.Function is { } function)
            {
                wire.Functions.Add(TextFunctions.ToWire(function, field));
            }
        }

        return wire;
    }

    private static FieldSchema ToCore(WireSchema.FieldSchema wire, long id, bool autoIdOfSchema)
    {
        var type = (DataType)wire.DataType;
        var typeParams = wire.TypeParams.ToDictionary();
        if (!Enum.IsDefined(type))
        {
            throw NotSupported($"field '{wire.Name}' of type {wire.DataType}");
        }

        if (UnsupportedOption(wire) is { } option)
        {
            throw NotSupported($"{option} of field '{wire.Name}'");
        }

        return new FieldSchema
        {
            Id = new FieldId(id),
            Name = wire.Name,
            Type = ColumnTypes.KeptAs(type),
            DeclaredType = ColumnTypes.KeptAs(type) == type ? DataType.None : type,
            ElementType = HasElements(type) ? (DataType)wire.ElementType : DataType.None,
            Description = wire.Description,
            IsPrimaryKey = wire.IsPrimaryKey,
            IsAutoId = wire.AutoID || (wire.IsPrimaryKey && autoIdOfSchema),
            IsNullable = wire.Nullable,
            IsPartitionKey = wire.IsPartitionKey,
            IsClusteringKey = wire.IsClusteringKey,
            Dim = Number(wire.Name, typeParams, DimKey),
            MaxLength = Number(wire.Name, typeParams, MaxLengthKey),
            MaxCapacity = HasElements(type) ? Number(wire.Name, typeParams, MaxCapacityKey) : 0,
            TypeParams = typeParams,
            DefaultValueJson = DefaultValueMapping.ToJson(wire.Name, wire.DataType, wire.DefaultValue),
        };
    }

    private static string? UnsupportedOption(WireSchema.CollectionSchema wire) => wire switch
    {
        { EnableNamespace: true } => "enable_namespace",
        { ExternalSource.Length: > 0 } => "external_source",
        { ExternalSpec.Length: > 0 } => "external_spec",
        { FileResourceIds.Count: > 0 } => "file_resource_ids",
        _ => null,
    };

    private static string? UnsupportedOption(WireSchema.FieldSchema wire) => wire switch
    {
        { ExternalField.Length: > 0 } => "external_field",
        { TypeSchema: not null } => "type_schema",
        { ElementNullable: true } => "element_nullable",
        _ => null,
    };

    private static bool HasElements(DataType type) => type is DataType.Array or DataType.ArrayOfVector;

    internal static WireSchema.FieldSchema ToWire(FieldSchema field)
    {
        var wire = new WireSchema.FieldSchema
        {
            FieldID = field.Id.Value,
            Name = field.Name,
            DataType = (WireSchema.DataType)field.WireType,
            ElementType = (WireSchema.DataType)field.ElementType,
            Description = field.Description,
            IsPrimaryKey = field.IsPrimaryKey,
            AutoID = field.IsAutoId,
            Nullable = field.IsNullable,
            IsPartitionKey = field.IsPartitionKey,
            IsClusteringKey = field.IsClusteringKey,
            IsFunctionOutput = field.Function is not null,
        };
        wire.TypeParams.AddPairs(field.TypeParams);
        Echo(wire, field, DimKey, field.Dim);
        Echo(wire, field, MaxLengthKey, field.MaxLength);
        Echo(wire, field, MaxCapacityKey, field.MaxCapacity);
        if (field.IsAnalyzed && field.AnalyzerVersion < AnalyzerVersions.Current)
        {
            // A collection created from this description, as in a restore, must produce the same tokens.
            Echo(wire, field, AnalyzerVersions.Parameter, Math.Max(field.AnalyzerVersion, AnalyzerVersions.First));
        }

        if (field.DefaultValueJson is { } json)
        {
            wire.DefaultValue = DefaultValueMapping.ToWire(field.WireType, json);
        }

        return wire;
    }

    private static void Echo(WireSchema.FieldSchema wire, FieldSchema field, string key, int value)
    {
        if (value > 0 && !field.TypeParams.ContainsKey(key))
        {
            wire.TypeParams.Add(new Contracts.Wire.Common.KeyValuePair { Key = key, Value = value.ToString(CultureInfo.InvariantCulture) });
        }
    }

    private static int Number(string field, ImmutableSortedDictionary<string, string> typeParams, string key)
    {
        if (!typeParams.TryGetValue(key, out var text))
        {
            return 0;
        }

        return int.TryParse(text, NumberStyles.Integer, CultureInfo.InvariantCulture, out var value) && value > 0
            ? value
            : throw MiniMilvusException.Invalid($"field '{field}': expected a positive integer for {key}, found '{text}'");
    }

    private static MiniMilvusException NotSupported(string what) =>
        MiniMilvusException.Invalid(ErrorReason.NotSupported, $"{what} is not supported by this server");
}
