using System.Collections.Frozen;
using System.Text.Json;
using Google.Protobuf;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Import.Rows;
using KeyValuePair = MiniMilvus.Contracts.Wire.Common.KeyValuePair;

namespace MiniMilvus.Proxy.Rest;

/// <summary>Schemas in JSON → Milvus's messages. Members may also have the names that <see cref="SchemaWriter"/> gives them.</summary>
internal static class SchemaText
{
    public static CollectionSchema Collection(JsonMembers schema)
    {
        var wire = new CollectionSchema();
        wire.Functions.AddRange(schema.Objects("functions").Select(Function));
        var outputs = wire.Functions.SelectMany(f => f.OutputFieldNames).ToHashSet(StringComparer.Ordinal);
        foreach (var field in schema.Objects("fields").Select(Field))
        {
            field.IsFunctionOutput |= outputs.Contains(field.Name);
            wire.Fields.Add(field);
        }

        // Milvus's documentation has the one name, its server the other.
        wire.StructArrayFields.AddRange(schema.Objects("structArrayFields").Concat(schema.Objects("structFields")).Select(Struct));
        return wire;
    }

    /// <summary>Its parts are written as fields of one struct, and the capacity beside them.</summary>
    private static StructArrayFieldSchema Struct(JsonMembers array)
    {
        array.Adopt("fieldName", array, "name");
        var wire = new StructArrayFieldSchema
        {
            Name = array.RequiredText("fieldName"),
            Description = array.Text("description"),
            Nullable = array.Flag("nullable"),
        };
        array.Accept("id");
        wire.TypeParams.AddRange(TypeParameters(array));
        var capacity = wire.TypeParams.Where(p => p.Key == "max_capacity");
        foreach (var part in array.Objects("fields").Select(Field))
        {
            if (part.DataType is not (DataType.Array or DataType.ArrayOfVector))
            {
                part.ElementType = part.DataType;
                part.DataType = VectorText.IsVector(part.DataType) ? DataType.ArrayOfVector : DataType.Array;
            }

            part.TypeParams.AddRange(capacity.Where(c => part.TypeParams.All(p => p.Key != c.Key)));
            wire.Fields.Add(part);
        }

        return wire;
    }

    /// <summary>The parts of arrays of structs, by the names that indexes and searches have for them.</summary>
    public static IEnumerable<FieldSchema> Parts(CollectionSchema schema) => schema.StructArrayFields.SelectMany(
        array => array.Fields.Select(part => new FieldSchema(part) { Name = $"{array.Name}[{part.Name}]" }));

    public static FieldSchema Field(JsonMembers field)
    {
        field.Adopt("fieldName", field, "name");
        field.Adopt("dataType", field, "type");
        field.Adopt("elementDataType", field, "elementType");
        field.Adopt("isPrimary", field, "primaryKey");
        field.Adopt("isPartitionKey", field, "partitionKey");
        field.Adopt("isClusteringKey", field, "clusteringKey");
        field.Accept("id"); // The server assigns it.
        var type = field.RequiredEnum<DataType>("dataType");
        var wire = new FieldSchema
        {
            Name = field.RequiredText("fieldName"),
            Description = field.Text("description"),
            DataType = type,
            ElementType = type is DataType.Array or DataType.ArrayOfVector
                ? field.RequiredEnum<DataType>("elementDataType")
                : DataType.None,
            IsPrimaryKey = field.Flag("isPrimary"),
            IsPartitionKey = field.Flag("isPartitionKey"),
            IsClusteringKey = field.Flag("isClusteringKey"),
            Nullable = field.Flag("nullable"),
            AutoID = field.Flag("autoID"),
            IsFunctionOutput = field.Flag("isFunctionOutput"),
        };
        wire.TypeParams.AddRange(TypeParameters(field));
        if (field.Has("defaultValue"))
        {
            wire.DefaultValue = Default(field, type);
        }

        return wire;
    }

    public static FunctionSchema Function(JsonMembers function)
    {
        var wire = new FunctionSchema
        {
            Name = function.RequiredText("name"),
            Description = function.Text("description"),
            Type = function.RequiredEnum<FunctionType>("type"),
        };
        wire.InputFieldNames.AddRange(function.Texts("inputFieldNames"));
        wire.OutputFieldNames.AddRange(function.Texts("outputFieldNames"));
        function.Accept("id");
        wire.Params.AddRange(function.Pairs("params", wire.Type switch
        {
            FunctionType.Bm25 => FrozenSet<string>.Empty, // Its parameters are those of the index.
            FunctionType.Rerank => MemberNames.RerankerParameters,
            _ => null, // The service rejects the type.
        }));
        return wire;
    }

    /// <summary>Rerankers that come as functions; null when there are none.</summary>
    public static FunctionScore? Score(JsonMembers request)
    {
        if (request.Object("functionScore") is not { } score || score.Objects("functions") is not { Count: > 0 } functions)
        {
            return null;
        }

        var wire = new FunctionScore();
        wire.Functions.AddRange(functions.Select(Function));
        wire.Params.AddRange(score.Pairs("params", MemberNames.ScoreParameters));
        return wire;
    }

    private static IReadOnlyList<KeyValuePair> TypeParameters(JsonMembers field)
    {
        string[] names = ["elementTypeParams", "typeParams", "params"];
        var parameters = new ParameterList();
        foreach (var name in names)
        {
            parameters.AddRange(field.Pairs(name, MemberNames.TypeParameters), field.Path(name));
        }

        return parameters.ToPairs();
    }

    private static ValueField Default(JsonMembers field, DataType type)
    {
        var json = field.Raw("defaultValue");
        if (type != DataType.Json && json.Span is [(byte)'{', ..] && field.Object("defaultValue")!.Object("Data") is { } described)
        {
            json = described.Raw(described.Names.FirstOrDefault("")); // {"Data":{"LongData":5}}
        }

        if (json.IsEmpty)
        {
            throw field.Unexpected("defaultValue", "a value");
        }

        var value = new ScalarField();
        try
        {
            ScalarText.Add(value, type, DataType.None, json);
        }
        catch (FormatException e)
        {
            throw RestException.Format($"defaultValue of field '{field.Text("fieldName")}': {e.Message}");
        }

        return value.DataCase switch
        {
            ScalarField.DataOneofCase.BoolData => new ValueField { BoolData = value.BoolData.Data[0] },
            ScalarField.DataOneofCase.IntData => new ValueField { IntData = value.IntData.Data[0] },
            ScalarField.DataOneofCase.LongData => new ValueField { LongData = value.LongData.Data[0] },
            ScalarField.DataOneofCase.FloatData => new ValueField { FloatData = value.FloatData.Data[0] },
            ScalarField.DataOneofCase.DoubleData => new ValueField { DoubleData = value.DoubleData.Data[0] },
            ScalarField.DataOneofCase.StringData => new ValueField { StringData = value.StringData.Data[0] },
            ScalarField.DataOneofCase.GeometryWktData => new ValueField { StringData = value.GeometryWktData.Data[0] },
            _ => new ValueField { BytesData = ByteString.CopyFrom(json.Span) },
        };
    }
}
