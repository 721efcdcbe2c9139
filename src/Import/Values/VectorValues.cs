using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core.Rows;
using MiniMilvus.Import.Literals;
using MiniMilvus.Import.Rows;
using static MiniMilvus.Import.Values.FileValue;

namespace MiniMilvus.Import.Values;

/// <summary>Converts the value of a file to a vector.</summary>
internal static class VectorValues
{
    /// <summary>Whether the bytes are the field's own encoding. The length decides, because any byte can come first.</summary>
    public static bool IsRaw(FieldSchema field, Bytes bytes) =>
        VectorText.BitsOf(field.DataType) is < 32 and var bits && bytes.Value.Length == (long)VectorText.DimOf(field) * bits / 8;

    public static void Add(RowColumn column, FileValue value)
    {
        var type = column.Field.DataType;
        switch (value)
        {
            case Json json when type == DataType.SparseFloatVector && json.Value.Span is [(byte)'{', ..] text && text.IndexOf("null"u8) > 0:
                Add(column, JsonValues.Decode(json)!);
                break;
            case Json json:
                column.Add(json.Value);
                break;
            case Members members when type == DataType.SparseFloatVector && TryEncode(members) is { } sparse:
                column.AddVector(sparse);
                break;
            case Members members when type == DataType.SparseFloatVector:
                // A struct with a member per index has nulls for the indices of other rows.
                var present = members.Items.Where(m => m.Value is not (null or Json { IsNull: true }) || m.Name is "indices" or "values");
                column.Add(JsonValues.Encode(new Members([.. present])));
                break;
            case Bytes raw:
                column.AddVector(raw.Value);
                break;
            case Sequence sequence when type != DataType.SparseFloatVector:
                column.AddVector(Encode(type, VectorText.DimOf(column.Field), sequence));
                break;
            default:
                throw FieldValues.Unexpected(type, value);
        }
    }

    /// <summary>Returns null for any irregular vector. The general conversion then accepts it, or says what is wrong.</summary>
    private static byte[]? TryEncode(Members vector) => vector switch
    {
        NumberMap map => TryEncode(map.Keys, map.Values),
        { Items: [("indices", Sequence indices), ("values", Sequence values)] } when indices.Count == values.Count =>
            TryEncode(indices, values),
        _ => null,
    };

    private static byte[]? TryEncode(Sequence indices, Sequence values) => indices switch
    {
        Packed<uint> packed => TryEncode(packed.Values, values),
        Packed<int> packed => TryEncode(packed.Values, values),
        Packed<long> packed => TryEncode(packed.Values, values),
        _ => null,
    };

    private static byte[]? TryEncode<T>(T[] indices, Sequence numbers)
        where T : unmanaged, INumber<T>
    {
        var values = numbers switch
        {
            Packed<float> floats => floats.Values,
            Packed<double> doubles => Array.ConvertAll(doubles.Values, static v => (float)v),
            _ => null,
        };
        if (values is null)
        {
            return null;
        }

        var bytes = new byte[indices.Length * Unsafe.SizeOf<SparseElement>()];
        var elements = MemoryMarshal.Cast<byte, SparseElement>(bytes.AsSpan());
        var isAscending = true;
        for (var i = 0; i < indices.Length; i++)
        {
            var index = long.CreateTruncating(indices[i]);
            if (index is < 0 or > uint.MaxValue || !float.IsFinite(values[i]))
            {
                return null;
            }

            elements[i] = new SparseElement((uint)index, values[i]);
            isAscending &= i == 0 || indices[i - 1] < indices[i];
        }

        if (isAscending)
        {
            return bytes;
        }

        var sorted = (T[])indices.Clone();
        sorted.AsSpan().Sort(elements);
        return sorted.Distinct().Count() == sorted.Length ? bytes : null;
    }

    private static byte[] Encode(DataType type, int dim, Sequence sequence) => sequence switch
    {
        Packed<float> floats when type == DataType.FloatVector && floats.Values.Length == dim =>
            MemoryMarshal.AsBytes(floats.Values.AsSpan()).ToArray(),
        // Milvus's writers save a half-precision vector as the list of its bytes.
        Packed<int> bytes when VectorText.BitsOf(type) == 16 && bytes.Values.Length == dim * 2 =>
            Encode(DataType.BinaryVector, dim * 16, bytes.Values),
        Packed<float> floats => Encode(type, dim, floats.Values),
        Packed<double> doubles => Encode(type, dim, doubles.Values),
        Packed<int> integers => Encode(type, dim, integers.Values),
        _ => Encode(type, dim, sequence.Items.Select(ToNumber).ToArray()),
    };

    private static double ToNumber(FileValue? item, int at) =>
        ScalarValues.ToReal<double>(item ?? throw FieldValues.NullElement(at))
        ?? throw new FormatException($"expected a finite number at element {at}, found {Show(item)}");

    private static byte[] Encode<T>(DataType type, int dim, T[] values)
        where T : unmanaged, INumber<T>
    {
        var bytes = new byte[(long)dim * VectorText.BitsOf(type)!.Value / 8];
        VectorText.RequireCount(type, dim, values.Length);
        for (var i = 0; i < values.Length; i++)
        {
            if (!VectorText.TrySet(type, bytes, i, double.CreateTruncating(values[i])))
            {
                throw new FormatException(FormattableString.Invariant(
                    $"expected numbers that a {WireNames<DataType>.Of(type)} can hold, found {values[i]} at element {i}"));
            }
        }

        return bytes;
    }
}
