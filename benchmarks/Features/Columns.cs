using System.Text.Json;
using MiniMilvus.Client;

namespace MiniMilvus.Benchmarks.Features;

/// <summary>Converts documents to the client's columns.</summary>
internal static class Columns
{
    public static FieldData[] Of(IEnumerable<Field> fields, Document[] documents) =>
        [.. fields.Select(field => Of(field, Array.ConvertAll(documents, d => field.Value!(d))))];

    private static FieldData Of(Field field, object[] values) => values[0] switch
    {
        _ when field.Type == "JSON" => FieldData.CreateJson(field.Name, [.. values.Select(value => JsonSerializer.Serialize(value))]),
        string when field.Type == "Geometry" => FieldData.CreateGeometry(field.Name, [.. values.Cast<string>()]),
        string => FieldData.CreateVarChar(field.Name, [.. values.Cast<string>()], field.Type == Field.Dynamic),
        long => FieldData.Create(field.Name, values.Cast<long>().ToArray(), field.Type == Field.Dynamic),
        List<string> => FieldData.CreateArray<string>(field.Name, [.. values.Cast<List<string>>()]),
        float[] => FieldData.CreateFloatVector(field.Name, Vectors<float>(values)),
        Half[] => FieldData.CreateFloat16Vector(field.Name, Vectors<Half>(values)),
        _ when field.Type == "Int8Vector" => FieldData.CreateInt8Vector(field.Name, Vectors<sbyte>(values)),
        byte[] => FieldData.CreateBinaryVectors(field.Name, Vectors<byte>(values)),
        Dictionary<int, float> => FieldData.CreateSparseFloatVector(
            field.Name, [.. values.Cast<Dictionary<int, float>>().Select(weights => new MilvusSparseVector<float>(weights))]),
        _ => throw new NotSupportedException($"the client has no column of type {field.Type}"),
    };

    private static ReadOnlyMemory<T>[] Vectors<T>(object[] values) => Array.ConvertAll(values, value => new ReadOnlyMemory<T>((T[])value));
}
