using System.Runtime.InteropServices;
using Apache.Arrow;
using Apache.Arrow.Types;
using Google.Protobuf;
using MiniMilvus.Contracts.Mapping;
using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core.Rows;
using MiniMilvus.Import.Formats;
using VectorType = MiniMilvus.Core.Schema.DataType;

namespace MiniMilvus.Maintenance.Export;

/// <summary>
/// Converts the rows of an event to Arrow arrays, which both writers read. In an event, a null row has a filler among scalars, and no entry
/// among vectors. The first buffer of an array, its validity bitmap, stays empty unless the column has nulls.
/// </summary>
internal static class ArrowRows
{
    public static RecordBatch Of(Event rows, Schema schema)
    {
        var count = (int)rows.RowCount;
        var columns = schema.FieldsList.Select(field => field.Name == ImportFields.Partition
            ? Strings(Enumerable.Repeat(rows.Partition, count))
            : Column(field.DataType, rows.Fields.First(column => column.FieldName == field.Name)));
        return new RecordBatch(schema, [.. columns.Select(ArrowArrayFactory.BuildArray)], count);
    }

    private static ArrayData Column(IArrowType type, FieldData column)
    {
        var data = column.FieldCase switch
        {
            FieldData.FieldOneofCase.StructArrays => Structs((ListType)type, column),
            FieldData.FieldOneofCase.Vectors when type is StructType sparse => SparseVectors(sparse, column),
            FieldData.FieldOneofCase.Vectors => DenseVectors((ListType)type, [column.Vectors], column.ValidData),
            _ => Scalars(type, column.Scalars),
        };
        var nulls = column.ValidData.Count(isValid => !isValid);
        return nulls == 0
            ? data
            : new ArrayData(type, data.Length, nulls, 0, [Bits(column.ValidData), .. data.Buffers[1..]], data.Children);
    }

    private static ArrayData Scalars(IArrowType type, ScalarField values) => type switch
    {
        BooleanType => Booleans(values.BoolData?.Data ?? []),
        Int8Type => Numbers<sbyte>(type, [.. (values.IntData?.Data ?? []).Select(number => (sbyte)number)]),
        Int16Type => Numbers<short>(type, [.. (values.IntData?.Data ?? []).Select(number => (short)number)]),
        Int32Type => Numbers<int>(type, values.IntData?.Data.ToValues()),
        Int64Type => Numbers<long>(type, values.LongData?.Data.ToValues()),
        FloatType => Numbers<float>(type, values.FloatData?.Data.ToValues()),
        DoubleType => Numbers<double>(type, values.DoubleData?.Data.ToValues()),
        TimestampType => Numbers<long>(type, values.TimestamptzData.Data.ToValues()),
        ListType list =>
            List(list, values.ArrayData.Data.Select(ArrayMapping.CountOf), Elements(list.ValueDataType, values.ArrayData)),
        _ when values.JsonData is { } json => Documents(json.Data),
        _ => Strings(values.GeometryWktData?.Data ?? values.StringData?.Data ?? []),
    };

    /// <summary>The elements of all arrays, one after another.</summary>
    private static ArrayData Elements(IArrowType type, ArrayArray arrays)
    {
        var all = new ScalarField();
        foreach (var array in arrays.Data)
        {
            all.MergeFrom(array);
        }

        return Scalars(type, all);
    }

    private static ArrayData Structs(ListType type, FieldData column)
    {
        var structType = (StructType)type.ValueDataType;
        var parts = new List<ArrayData>();
        foreach (var field in structType.Fields)
        {
            var part = column.StructArrays.Fields.First(data => data.FieldName == field.Name);
            parts.Add(field.DataType is ListType vector
                ? DenseVectors(vector, part.Vectors.VectorArray.Data, valid: [])
                : Elements(field.DataType, part.Scalars.ArrayData));
        }

        var first = column.StructArrays.Fields[0];
        var lengths = first.Vectors is { } vectors
            ? WithNulls(vectors.VectorArray.Data.Select(CountOf), column.ValidData)
            : first.Scalars.ArrayData.Data.Select(ArrayMapping.CountOf);
        return List(type, lengths, new ArrayData(structType, parts[0].Length, 0, 0, [ArrowBuffer.Empty], parts));
    }

    private static ArrayData DenseVectors(ListType type, IReadOnlyList<VectorField> lists, IList<bool> valid)
    {
        var elementBytes = ((FixedWidthType)type.ValueDataType).BitWidth / 8;
        var elements = new ArrowBuffer.Builder<byte>(lists.Sum(list => CountOf(list) * LengthOf(list)) * elementBytes);
        foreach (var list in lists)
        {
            elements.Append(BytesOf(list));
        }

        var lengths = lists.SelectMany(list => Enumerable.Repeat(LengthOf(list), CountOf(list)));
        var values = new ArrayData(type.ValueDataType, elements.Length / elementBytes, 0, 0, [ArrowBuffer.Empty, elements.Build()]);
        return List(type, WithNulls(lengths, valid), values);
    }

    /// <summary>Half-precision elements become floats, which hold them exactly.</summary>
    private static ReadOnlySpan<byte> BytesOf(VectorField vectors) => vectors.DataCase switch
    {
        VectorField.DataOneofCase.BinaryVector => vectors.BinaryVector.Span,
        VectorField.DataOneofCase.Int8Vector => vectors.Int8Vector.Span,
        VectorField.DataOneofCase.Float16Vector => MemoryMarshal.AsBytes<float>(VectorValues.Find(vectors, VectorType.Float16Vector)),
        VectorField.DataOneofCase.Bfloat16Vector => MemoryMarshal.AsBytes<float>(VectorValues.Find(vectors, VectorType.BFloat16Vector)),
        _ => MemoryMarshal.AsBytes<float>(UnsafeCollectionOperations.AsSpan(vectors.FloatVector?.Data ?? [])),
    };

    /// <summary>The number of elements in each vector.</summary>
    private static int LengthOf(VectorField vectors) => (int)(vectors.HasBinaryVector ? vectors.Dim / 8 : vectors.Dim);

    private static int CountOf(VectorField vectors) => vectors.DataCase switch
    {
        VectorField.DataOneofCase.FloatVector => vectors.FloatVector.Data.Count / LengthOf(vectors),
        VectorField.DataOneofCase.BinaryVector => vectors.BinaryVector.Length / LengthOf(vectors),
        VectorField.DataOneofCase.Int8Vector => vectors.Int8Vector.Length / LengthOf(vectors),
        VectorField.DataOneofCase.Float16Vector => vectors.Float16Vector.Length / 2 / LengthOf(vectors),
        VectorField.DataOneofCase.Bfloat16Vector => vectors.Bfloat16Vector.Length / 2 / LengthOf(vectors),
        _ => 0,
    };

    private static ArrayData SparseVectors(StructType type, FieldData column)
    {
        var vectors = column.Vectors.SparseFloatVector.Contents
            .Select(bytes => MemoryMarshal.Cast<byte, SparseElement>(bytes.Span).ToArray()).ToList();
        var indices = Numbers<uint>(UInt32Type.Default, [.. vectors.SelectMany(vector => vector).Select(element => element.Index)]);
        var values = Numbers<float>(FloatType.Default, [.. vectors.SelectMany(vector => vector).Select(element => element.Value)]);
        var lengths = WithNulls(vectors.Select(vector => vector.Length), column.ValidData).ToList();
        ArrayData[] lists = [List(type.Fields[0].DataType, lengths, indices), List(type.Fields[1].DataType, lengths, values)];
        return new ArrayData(type, lengths.Count, 0, 0, [ArrowBuffer.Empty], lists);
    }

    /// <summary>Inserts a length of zero for each null row.</summary>
    private static IEnumerable<int> WithNulls(IEnumerable<int> lengths, IList<bool> valid)
    {
        var present = new Queue<int>(lengths);
        return valid.Count == 0 ? present : valid.Select(isValid => isValid ? present.Dequeue() : 0);
    }

    private static ArrayData List(IArrowType type, IEnumerable<int> lengths, ArrayData elements)
    {
        var offsets = new ArrowBuffer.Builder<int>().Append(0);
        foreach (var length in lengths)
        {
            offsets.Append(offsets.Span[offsets.Length - 1] + length);
        }

        return new ArrayData(type, offsets.Length - 1, 0, 0, [ArrowBuffer.Empty, offsets.Build()], [elements]);
    }

    private static ArrayData Numbers<T>(IArrowType type, ReadOnlySpan<T> values)
        where T : struct =>
        new(type, values.Length, 0, 0, [ArrowBuffer.Empty, new ArrowBuffer.Builder<T>(values.Length).Append(values).Build()]);

    private static ArrayData Booleans(IEnumerable<bool> values) => new BooleanArray.Builder().AppendRange(values).Build().Data;

    private static ArrayData Strings(IEnumerable<string> values) => new Apache.Arrow.StringArray.Builder().AppendRange(values).Build().Data;

    /// <summary>A row without dynamic keys can have an empty document.</summary>
    private static ArrayData Documents(IEnumerable<ByteString> documents)
    {
        var builder = new Apache.Arrow.StringArray.Builder();
        foreach (var document in documents)
        {
            builder.Append(document.IsEmpty ? "{}"u8 : document.Span);
        }

        return builder.Build().Data;
    }

    private static ArrowBuffer Bits(IEnumerable<bool> flags) => new ArrowBuffer.BitmapBuilder().AppendRange(flags).Build();
}
