using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using Google.Protobuf;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core.Rows;

namespace MiniMilvus.Proxy.Rest.Rows;

/// <summary>
/// A column's values as Milvus's REST API writes them: a document as a text that holds its JSON, an array as the message that carries it,
/// vectors of bytes in Base64.
/// </summary>
internal sealed class ValueWriter(FieldData column, bool takesInt64)
{
    private readonly ScalarField _scalars = column.Scalars ?? new ScalarField();

    /// <summary>Where the vector of each row is among those that there are; null = each row has one.</summary>
    private readonly int[]? _places = column.FieldCase == FieldData.FieldOneofCase.Vectors && column.ValidData.Contains(false)
        ? PlacesOf(column.ValidData)
        : null;

    private readonly ValueWriter[] _parts = [.. (column.StructArrays?.Fields ?? []).Select(part => new ValueWriter(part, takesInt64))];

    /// <summary>Keys of the dynamic field that are not written.</summary>
    public string[] OmittedKeys { get; init; } = [];

    /// <summary>How many rows it has.</summary>
    public int Count => column.ValidData.Count > 0 ? column.ValidData.Count
        : column.FieldCase == FieldData.FieldOneofCase.StructArrays ? _parts[0].Count
        : column.FieldCase == FieldData.FieldOneofCase.Vectors ? VectorsOf(column.Vectors)
        : _scalars.DataCase switch
        {
            ScalarField.DataOneofCase.BoolData => _scalars.BoolData.Data.Count,
            ScalarField.DataOneofCase.IntData => _scalars.IntData.Data.Count,
            ScalarField.DataOneofCase.LongData => _scalars.LongData.Data.Count,
            ScalarField.DataOneofCase.FloatData => _scalars.FloatData.Data.Count,
            ScalarField.DataOneofCase.DoubleData => _scalars.DoubleData.Data.Count,
            ScalarField.DataOneofCase.StringData => _scalars.StringData.Data.Count,
            ScalarField.DataOneofCase.GeometryWktData => _scalars.GeometryWktData.Data.Count,
            ScalarField.DataOneofCase.ArrayData => _scalars.ArrayData.Data.Count,
            ScalarField.DataOneofCase.JsonData => _scalars.JsonData.Data.Count,
            _ => 0,
        };

    /// <summary>Writes the row's member, or those that the dynamic field has.</summary>
    public void Write(Utf8JsonWriter json, int row)
    {
        if (column.IsDynamic)
        {
            WriteKeys(json, _scalars.JsonData.Data[row].Memory);
            return;
        }

        json.WritePropertyName(column.FieldName);
        if (column.ValidData.Count > 0 && !column.ValidData[row])
        {
            json.WriteNullValue();
        }
        else if (column.FieldCase == FieldData.FieldOneofCase.StructArrays)
        {
            WriteStructs(json, row);
        }
        else if (column.FieldCase == FieldData.FieldOneofCase.Vectors)
        {
            WriteVector(json, column.Vectors, _places?[row] ?? row);
        }
        else
        {
            WriteScalar(json, row);
        }
    }

    /// <summary>An array of objects, as a request has it.</summary>
    private void WriteStructs(Utf8JsonWriter json, int row)
    {
        ValueWriter[] parts = [.. _parts.Select(part => part.ElementsOf(row))];
        json.WriteStartArray();
        for (var i = 0; i < parts[0].Count; i++)
        {
            json.WriteStartObject();
            foreach (var part in parts)
            {
                part.Write(json, i);
            }

            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    /// <summary>The elements of a row as if each were a row.</summary>
    private ValueWriter ElementsOf(int row) => new(
        column.FieldCase == FieldData.FieldOneofCase.Vectors
            ? new FieldData { FieldName = column.FieldName, Vectors = column.Vectors.VectorArray.Data[_places?[row] ?? row] }
            : new FieldData { FieldName = column.FieldName, Scalars = _scalars.ArrayData.Data[row] },
        takesInt64);

    private static int[] PlacesOf(IReadOnlyList<bool> valid)
    {
        var (places, next) = (new int[valid.Count], 0);
        for (var row = 0; row < places.Length; row++)
        {
            places[row] = next;
            next += valid[row] ? 1 : 0;
        }

        return places;
    }

    private void WriteKeys(Utf8JsonWriter json, ReadOnlyMemory<byte> document)
    {
        if (document.IsEmpty)
        {
            return;
        }

        var reader = JsonSplitter.Checking(document);
        while (reader.ReadName())
        {
            var name = NameOf(reader.Token);
            var value = reader.TakeMember();
            if (!OmittedKeys.Contains(name))
            {
                json.WritePropertyName(name);
                json.WriteRawValue(value.Span, skipInputValidation: true);
            }
        }
    }

    /// <summary>A name with half of an emoji, which JavaScript may have cut in two, can be shown but not decoded.</summary>
    private static string NameOf(in Utf8JsonReader property)
    {
        try
        {
            return property.GetString()!;
        }
        catch (InvalidOperationException)
        {
            return Encoding.UTF8.GetString(property.ValueSpan);
        }
    }

    private void WriteScalar(Utf8JsonWriter json, int row)
    {
        switch (_scalars.DataCase)
        {
            case ScalarField.DataOneofCase.BoolData:
                json.WriteBooleanValue(_scalars.BoolData.Data[row]);
                break;
            case ScalarField.DataOneofCase.IntData:
                json.WriteNumberValue(_scalars.IntData.Data[row]);
                break;
            case ScalarField.DataOneofCase.LongData:
                RowWriter.WriteInteger(json, _scalars.LongData.Data[row], takesInt64);
                break;
            case ScalarField.DataOneofCase.FloatData:
                json.WriteNumberValue(_scalars.FloatData.Data[row]);
                break;
            case ScalarField.DataOneofCase.DoubleData:
                json.WriteNumberValue(_scalars.DoubleData.Data[row]);
                break;
            case ScalarField.DataOneofCase.StringData:
                json.WriteStringValue(_scalars.StringData.Data[row]);
                break;
            case ScalarField.DataOneofCase.GeometryWktData:
                json.WriteStringValue(_scalars.GeometryWktData.Data[row]);
                break;
            case ScalarField.DataOneofCase.JsonData:
                json.WriteStringValue(_scalars.JsonData.Data[row].Span);
                break;
            case ScalarField.DataOneofCase.ArrayData:
                WriteArray(json, _scalars.ArrayData.Data[row]);
                break;
            default:
                json.WriteNullValue();
                break;
        }
    }

    /// <summary>{"Data":{"LongData":{"data":[1,2]}}}: Milvus writes the message as Go has it, and programs read it so.</summary>
    private static void WriteArray(Utf8JsonWriter json, ScalarField array)
    {
        json.WriteStartObject();
        json.WriteStartObject("Data");
        json.WriteStartObject(array.DataCase.ToString());
        json.WritePropertyName("data");
        if (array.FloatData is { } floats)
        {
            FloatArrayWriter.Write(json, UnsafeCollectionOperations.AsSpan(floats.Data));
        }
        else
        {
            WriteElements(json, array);
        }

        json.WriteEndObject();
        json.WriteEndObject();
        json.WriteEndObject();
    }

    private static void WriteElements(Utf8JsonWriter json, ScalarField array)
    {
        json.WriteStartArray();
        switch (array.DataCase)
        {
            case ScalarField.DataOneofCase.BoolData:
                WriteAll(array.BoolData.Data, json.WriteBooleanValue);
                break;
            case ScalarField.DataOneofCase.IntData:
                WriteAll(array.IntData.Data, json.WriteNumberValue);
                break;
            case ScalarField.DataOneofCase.LongData:
                WriteAll(array.LongData.Data, json.WriteNumberValue);
                break;
            case ScalarField.DataOneofCase.DoubleData:
                WriteAll(array.DoubleData.Data, json.WriteNumberValue);
                break;
            case ScalarField.DataOneofCase.StringData:
                WriteAll(array.StringData.Data, json.WriteStringValue);
                break;
        }

        json.WriteEndArray();
    }

    private static void WriteAll<T>(IEnumerable<T> values, Action<T> write)
    {
        foreach (var value in values)
        {
            write(value);
        }
    }

    private static int VectorsOf(VectorField vectors) => vectors.DataCase switch
    {
        VectorField.DataOneofCase.SparseFloatVector => vectors.SparseFloatVector.Contents.Count,
        VectorField.DataOneofCase.VectorArray => vectors.VectorArray.Data.Count,
        VectorField.DataOneofCase.FloatVector => (int)(vectors.FloatVector.Data.Count / vectors.Dim),
        VectorField.DataOneofCase.BinaryVector => (int)(vectors.BinaryVector.Length * 8 / vectors.Dim),
        VectorField.DataOneofCase.Float16Vector => (int)(vectors.Float16Vector.Length / 2 / vectors.Dim),
        VectorField.DataOneofCase.Bfloat16Vector => (int)(vectors.Bfloat16Vector.Length / 2 / vectors.Dim),
        VectorField.DataOneofCase.Int8Vector => (int)(vectors.Int8Vector.Length / vectors.Dim),
        _ => 0,
    };

    private static void WriteVector(Utf8JsonWriter json, VectorField vectors, int row)
    {
        var dim = (int)vectors.Dim;
        switch (vectors.DataCase)
        {
            case VectorField.DataOneofCase.FloatVector:
                FloatArrayWriter.Write(json, UnsafeCollectionOperations.AsSpan(vectors.FloatVector.Data).Slice(row * dim, dim));
                break;
            case VectorField.DataOneofCase.SparseFloatVector:
                json.WriteStartObject();
                foreach (var (index, value) in MemoryMarshal.Cast<byte, SparseElement>(vectors.SparseFloatVector.Contents[row].Span))
                {
                    json.WriteNumber(index.ToString(System.Globalization.CultureInfo.InvariantCulture), value);
                }

                json.WriteEndObject();
                break;
            case VectorField.DataOneofCase.BinaryVector:
                json.WriteBase64StringValue(vectors.BinaryVector.Span.Slice(row * dim / 8, dim / 8));
                break;
            case VectorField.DataOneofCase.Float16Vector:
                json.WriteBase64StringValue(vectors.Float16Vector.Span.Slice(row * dim * 2, dim * 2));
                break;
            case VectorField.DataOneofCase.Bfloat16Vector:
                json.WriteBase64StringValue(vectors.Bfloat16Vector.Span.Slice(row * dim * 2, dim * 2));
                break;
            default:
                json.WriteBase64StringValue(vectors.Int8Vector.Span.Slice(row * dim, dim));
                break;
        }
    }
}
