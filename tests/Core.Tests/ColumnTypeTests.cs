using System.Buffers;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Core.Tests;

/// <summary>What every field type must be able to do, whatever its values are.</summary>
public sealed class ColumnTypeTests
{
    public static TheoryData<DataType, string, string> Scalars => new()
    {
        { DataType.Bool, "true", "true" },
        { DataType.Int8, "-7", "-7" },
        { DataType.Int16, "300", "300" },
        { DataType.Int32, "70000", "70000" },
        { DataType.Int64, "5000000000", "5000000000" },
        { DataType.Float, "1.5", "1.5" },
        { DataType.Double, "0.1", "0.1" },
        { DataType.VarChar, "\"Grüße\"", "'Grüße'" },
        { DataType.Json, """{"a":1}""", """{"a":1}""" },
    };

    [Fact]
    public void Every_type_of_the_server_is_tested_here() =>
        Assert.Equal(ColumnTypes.All,
            [.. Scalars.Select(row => row.Data.Item1), DataType.BinaryVector, DataType.FloatVector, DataType.SparseFloatVector]);

    [Theory]
    [MemberData(nameof(Scalars))]
    public void Column_is_the_same_after_it_was_encoded_and_decoded(DataType type, string json, string text)
    {
        var column = ValueNullValue(type, json);
        Assert.Equal([text, "null", text], Enumerable.Range(0, 3).Select(column.TextAt));
        var bytes = new ArrayBufferWriter<byte>();
        ColumnCodec.Encode(column, bytes);
        Assert.Equal(bytes.WrittenCount, ColumnCodec.EncodedBytes(column));
        var offsetOfTheEnd = type is DataType.VarChar or DataType.Json ? sizeof(int) : 0;
        Assert.Equal(bytes.WrittenCount - ColumnCodec.HeaderBytes - offsetOfTheEnd, Enumerable.Range(0, 3).Sum(column.EncodedBytesAt));

        var rest = bytes.WrittenMemory;
        var decoded = ColumnCodec.Decode(ref rest);
        Assert.Equal((column.Field, type, 3, 0), (decoded.Field, decoded.Type, decoded.Count, rest.Length));
        Assert.Equal([true, false, true], decoded.Valid!);
        Assert.True(decoded.HasSameValues(0, column, 0, 3));
        Assert.False(decoded.HasSameValues(0, column, 1, 1));
    }

    [Theory]
    [MemberData(nameof(Scalars))]
    public void Nulls_are_filled_with_the_default_value_and_rows_are_taken_in_order(DataType type, string json, string text)
    {
        var column = ValueNullValue(type, json);
        var filled = column.FillNulls(ColumnTypes.Of(Field(type, json)).NewDefault(Field(type, json), 1));
        Assert.Null(filled.Valid);
        Assert.Equal([text, text, text], Enumerable.Range(0, 3).Select(filled.TextAt));
        Assert.Equal(["null", text], Enumerable.Range(0, 2).Select(column.Take([1, 2]).TextAt));
        Assert.Equal([text, "null", text, text, "null", text], Enumerable.Range(0, 6).Select(Columns.Concat([column, column]).TextAt));
    }

    [Fact]
    public void Vectors_are_collected_from_several_columns()
    {
        var field = new FieldSchema { Id = new FieldId(100), Name = "vector", Type = DataType.FloatVector, Dim = 2 };
        var (a, b) =
            (new FloatVectorColumn(field.Id, 2, new float[] { 1, 2, 3, 4 }), new FloatVectorColumn(field.Id, 2, new float[] { 5, 6 }));
        var builder = ColumnTypes.Of(field).NewBuilder(field, 2);
        builder.Set(0, b, 0);
        builder.Set(1, a, 1);
        Assert.Equal([5, 6, 3, 4], Assert.IsType<FloatVectorColumn>(builder.Build()).Values.ToArray());
        Assert.Equal([3, 4, 1, 2], Assert.IsType<FloatVectorColumn>(a.Take([1, 0])).Values.ToArray());
    }

    private static Column ValueNullValue(DataType type, string json)
    {
        var field = Field(type, json);
        var value = ColumnTypes.Of(field).NewDefault(field, 1);
        var builder = ColumnTypes.Of(field).NewBuilder(field, 3);
        builder.Set(0, value, 0);
        builder.Set(1, null, 0);
        builder.Set(2, value, 0);
        return builder.Build();
    }

    private static FieldSchema Field(DataType type, string json) =>
        new() { Id = new FieldId(100), Name = "field", Type = type, IsNullable = true, DefaultValueJson = json };
}
