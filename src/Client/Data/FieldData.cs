using System.Numerics;
using System.Text.Json;
using Wire = MiniMilvus.Contracts.Wire.Schema;

namespace MiniMilvus.Client;

/// <summary>
/// One column of a write or of a result. All columns of a request have the same number of rows. A null may be written to a field that is
/// nullable or has a default value; the default value then replaces it.
/// </summary>
public abstract class FieldData
{
    private protected FieldData(string? fieldName, MilvusDataType dataType, bool isDynamic) =>
        (FieldName, DataType, IsDynamic) = (fieldName, dataType, isDynamic);

    /// <summary>The name of the field.</summary>
    public string? FieldName { get; }
    /// <summary>The type of the field.</summary>
    public MilvusDataType DataType { get; }
    /// <summary>Whether the column holds fields that the schema does not declare.</summary>
    public bool IsDynamic { get; }
    /// <summary>The server's id for the field; 0 unless the column was read.</summary>
    public long FieldId { get; internal init; }
    /// <summary>The number of rows, including nulls.</summary>
    public abstract long RowCount { get; }

    /// <summary>Whether the value in this row is null.</summary>
    public abstract bool IsNull(int row);

    internal abstract Wire.FieldData ToWire();

    /// <summary>Writes one row's value as a member of the dynamic field.</summary>
    internal virtual void WriteJson(Utf8JsonWriter writer, int row) =>
        throw new NotSupportedException($"Column {FieldName} holds vectors, which a dynamic field cannot store.");

    /// <summary>Returns the column as a <c>FieldData&lt;T&gt;</c> if T is the nullable form of its value type, otherwise null.</summary>
    internal virtual FieldData<T>? AsNullable<T>() => null;

    /// <summary>A column of scalars or strings. To write nulls, use a nullable type such as <c>int?</c>.</summary>
    public static FieldData<T> Create<T>(string fieldName, IReadOnlyList<T> data, bool isDynamic = false) =>
        new(fieldName, data, FieldSchema.ScalarType<T>(), isDynamic);

    /// <summary>A column of scalars or strings whose nulls are marked by flags.</summary>
    /// <param name="fieldName">A field that is nullable or has a default value.</param>
    /// <param name="data">One entry per row. The entries of null rows are ignored.</param>
    /// <param name="isValid">False for each null row.</param>
    public static FieldData<T> Create<T>(string fieldName, IReadOnlyList<T> data, IReadOnlyList<bool> isValid) =>
        new(fieldName, data, FieldSchema.ScalarType<T>(), isDynamic: false) { IsValid = NullableRows.Checked(isValid, data.Count) };

    /// <summary>A column of strings. Values may be null.</summary>
    public static FieldData<string> CreateVarChar(string fieldName, IReadOnlyList<string?> values, bool isDynamic = false) =>
        new(fieldName, values!, MilvusDataType.VarChar, isDynamic);

    /// <summary>A column of JSON documents as text. Values may be null.</summary>
    public static FieldData<string> CreateJson(string fieldName, IReadOnlyList<string?> json, bool isDynamic = false) =>
        new(fieldName, json!, MilvusDataType.Json, isDynamic);

    /// <summary>A column of geometries as well-known text, such as <c>POINT (13.4 52.5)</c>. Values may be null.</summary>
    public static FieldData<string> CreateGeometry(string fieldName, IReadOnlyList<string?> wkt) =>
        CreateNullableText(fieldName, wkt, MilvusDataType.Geometry);

    /// <summary>A column of instants as ISO 8601 text, such as <c>2025-05-01T23:59:59+08:00</c>. Values may be null.</summary>
    public static FieldData<string> CreateTimestamptz(string fieldName, IReadOnlyList<string?> timestamps) =>
        CreateNullableText(fieldName, timestamps, MilvusDataType.Timestamptz);

    private static FieldData<string> CreateNullableText(string fieldName, IReadOnlyList<string?> values, MilvusDataType type) =>
        new(fieldName, [.. values.Select(v => v ?? "")], type, isDynamic: false) { IsValid = [.. values.Select(v => v is not null)] };

    /// <summary>A column of arrays of scalars or strings. An array may be null, but its elements may not.</summary>
    public static ArrayFieldData<T> CreateArray<T>(string fieldName, IReadOnlyList<IReadOnlyList<T>?> data, bool isDynamic = false) =>
        new(fieldName, data, isDynamic);

    /// <summary>A column of float vectors, one buffer per row. The buffers are read when the request is sent.</summary>
    public static FloatVectorFieldData CreateFloatVector(string fieldName, IReadOnlyList<ReadOnlyMemory<float>> data) =>
        new(fieldName, data);

    /// <summary>A column of float vectors in one contiguous buffer, which avoids an object per row.</summary>
    public static FloatVectorFieldData CreateFloatVector(string fieldName, ReadOnlyMemory<float> rows, int dimension) =>
        new(fieldName, rows, dimension);

    /// <summary>A column of vectors, some of which are null.</summary>
    /// <param name="fieldName">A nullable field.</param>
    /// <param name="data">One entry per row. The entries of null rows are ignored.</param>
    /// <param name="isValid">False for each null row.</param>
    public static FloatVectorFieldData CreateFloatVector(
        string fieldName, IReadOnlyList<ReadOnlyMemory<float>> data, IReadOnlyList<bool> isValid) =>
        new(fieldName, data, NullableRows.Checked(isValid, data.Count));

    /// <summary>A column of IEEE 754 half-precision vectors. <paramref name="isValid"/> is false for each null row.</summary>
    public static Float16VectorFieldData CreateFloat16Vector(
        string fieldName, IReadOnlyList<ReadOnlyMemory<Half>> data, IReadOnlyList<bool>? isValid = null) =>
        new(fieldName, data) { IsValid = NullableRows.Checked(isValid, data.Count) };

    /// <summary>A column of bfloat16 vectors. <paramref name="isValid"/> is false for each null row.</summary>
    public static BFloat16VectorFieldData CreateBFloat16Vector(
        string fieldName, IReadOnlyList<ReadOnlyMemory<BFloat16>> data, IReadOnlyList<bool>? isValid = null) =>
        new(fieldName, data) { IsValid = NullableRows.Checked(isValid, data.Count) };

    /// <summary>A column of vectors of 8-bit integers. <paramref name="isValid"/> is false for each null row.</summary>
    public static Int8VectorFieldData CreateInt8Vector(
        string fieldName, IReadOnlyList<ReadOnlyMemory<sbyte>> data, IReadOnlyList<bool>? isValid = null) =>
        new(fieldName, data) { IsValid = NullableRows.Checked(isValid, data.Count) };

    /// <summary>A column of binary vectors, with dimension / 8 bytes per row.</summary>
    public static BinaryVectorFieldData CreateBinaryVectors(string fieldName, IReadOnlyList<ReadOnlyMemory<byte>> data) =>
        new(fieldName, data);

    /// <inheritdoc cref="CreateFloatVector(string, IReadOnlyList{ReadOnlyMemory{float}}, IReadOnlyList{bool})"/>
    public static BinaryVectorFieldData CreateBinaryVectors(
        string fieldName, IReadOnlyList<ReadOnlyMemory<byte>> data, IReadOnlyList<bool> isValid) =>
        new(fieldName, data) { IsValid = NullableRows.Checked(isValid, data.Count) };

    /// <inheritdoc cref="CreateFloatVector(string, IReadOnlyList{ReadOnlyMemory{float}}, IReadOnlyList{bool})"/>
    public static SparseFloatVectorFieldData CreateSparseFloatVector(
        string fieldName, IReadOnlyList<MilvusSparseVector<float>> data, IReadOnlyList<bool> isValid) =>
        new(fieldName, data) { IsValid = NullableRows.Checked(isValid, data.Count) };

    /// <summary>A column of sparse vectors.</summary>
    public static SparseFloatVectorFieldData CreateSparseFloatVector(string fieldName, IReadOnlyList<MilvusSparseVector<float>> data) =>
        new(fieldName, data);
}

/// <summary>A column with one value of type <typeparamref name="TData"/> per row.</summary>
/// <typeparam name="TData">
/// bool, sbyte, short, int, long, float, double, their nullable forms, or string. Derived classes hold arrays and vectors.
/// </typeparam>
public class FieldData<TData> : FieldData
{
    internal FieldData(string? fieldName, IReadOnlyList<TData> data, MilvusDataType dataType, bool isDynamic)
        : base(fieldName, dataType, isDynamic) => Data = data ?? throw new ArgumentNullException(nameof(data));

    /// <summary>
    /// The values, by row. In a result, a null scalar reads as 0, false or a placeholder string, and a null vector as an empty one. Use
    /// <see cref="IsNull"/> to distinguish them, or read the column with a nullable type, as in <c>Column&lt;int?&gt;(name)</c>.
    /// </summary>
    public IReadOnlyList<TData> Data { get; }

    /// <summary>The flags that the server or the caller supplied, false for each null row. Empty if there are none.</summary>
    public IReadOnlyList<bool> IsValid { get; internal init; } = [];

    /// <inheritdoc />
    public override long RowCount => Data.Count;

    /// <inheritdoc />
    public override bool IsNull(int row) => Data[row] is null || NullableRows.IsNull(IsValid, row);

    internal override Wire.FieldData ToWire()
    {
        var wire = new Wire.FieldData { FieldName = FieldName ?? "", Type = (Wire.DataType)DataType, IsDynamic = IsDynamic };
        if (IsValid.Contains(false) || (default(TData) is null && Data.Any(value => value is null)))
        {
            wire.ValidData.AddRange(Enumerable.Range(0, Data.Count).Select(row => !IsNull(row)));
        }
        WriteValues(wire, NullableRows.Present(Data, wire.ValidData));
        return wire;
    }

    /// <summary>Stores the non-null values in the message.</summary>
    private protected virtual void WriteValues(Wire.FieldData wire, IReadOnlyList<TData> values) =>
        wire.Scalars = ScalarColumns.ToWire(DataType, values);

    internal override FieldData<T>? AsNullable<T>()
    {
        if (Nullable.GetUnderlyingType(typeof(T)) != typeof(TData))
        {
            return null;
        }
        T[] values = [.. Data.Select((value, row) => IsNull(row) ? default! : (T)(object)value!)];
        return new FieldData<T>(FieldName, values, DataType, IsDynamic) { FieldId = FieldId, IsValid = IsValid };
    }

    internal override void WriteJson(Utf8JsonWriter writer, int row)
    {
        if (IsNull(row))
        {
            writer.WriteNullValue();
        }
        else if (DataType == MilvusDataType.Json)
        {
            writer.WriteRawValue((string)(object)Data[row]!);
        }
        else
        {
            ClientJson.Write(writer, Data[row]);
        }
    }
}
