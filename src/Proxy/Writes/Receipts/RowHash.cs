using System.Buffers.Binary;
using System.Globalization;
using System.IO.Hashing;
using System.Runtime.InteropServices;
using System.Text.Json;
using Google.Protobuf;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core.Rows;
using CoreSchema = MiniMilvus.Core.Schema.CollectionSchema;
using Scalars = MiniMilvus.Contracts.Wire.Schema.ScalarField.DataOneofCase;

namespace MiniMilvus.Proxy.Writes;

/// <summary>
/// Hashes rows as a set of cells: (row, name, value). The hash of a set is the sum of the hashes of its members, so the order of columns
/// and JSON members does not matter, nor whether a scalar arrives in its own column or as a dynamic key. The rows need not be valid.
/// </summary>
internal static class RowHash
{
    private const ulong Null = 0;

    private static readonly JsonDocumentOptions s_json = new() { MaxDepth = JsonColumn.DepthMax + 1 };

    /// <summary>The numbers are part of the format of receipts.</summary>
    private enum Kind : ulong { Bool = 1, Integer, Real, Text, Array, Object, Bytes }

    /// <param name="countsNulls">A null differs from an omitted value only in a partial upsert.</param>
    public static ulong Of(IEnumerable<FieldData> columns, bool countsNulls) => Sum(columns.SelectMany(Cells)
        .Where(cell => countsNulls || cell.Value != Null).Select(cell => Pair(Pair((ulong)cell.Row, cell.Name), cell.Value)));

    private static IEnumerable<(int Row, ulong Name, ulong Value)> Cells(FieldData column)
    {
        if ((column.IsDynamic || column.FieldName == CoreSchema.DynamicFieldName) && column.Scalars?.JsonData is { } documents)
        {
            return documents.Data.SelectMany((json, row) => Parse(json, DynamicKeys, bytes => [(Null, bytes)])
                .Select(member => (row, member.Name, member.Value)));
        }

        var name = Text(column.FieldName);
        var valid = column.ValidData.Count > 0 ? column.ValidData : column.Scalars?.ValidData ?? column.Vectors?.ValidData ?? [];
        if (column.Scalars is null)
        {
            // Vectors and structs are hashed as one cell.
            var whole = column.StructArrays is { } structs ? Of(structs.Fields, countsNulls: false) : Vectors(column.Vectors ?? new());
            return [(0, name, !valid.Contains(false) ? whole : valid.Contains(true) ? Pair(whole, Sequence(valid.Select(Bool))) : Null)];
        }

        // A column either has a placeholder for each null or leaves it out.
        var (values, next) = (Values(column.Scalars).ToList(), 0);
        return valid.Count == 0
            ? values.Select((value, row) => (row, name, value))
            : valid.Select((has, row) => (row, name, has ? values.ElementAtOrDefault(values.Count == valid.Count ? row : next++) : Null));
    }

    private static ulong Vectors(VectorField vectors) => vectors.SparseFloatVector is { } sparse
        ? Sequence(sparse.Contents.Select(row => Sum(MemoryMarshal.Cast<byte, ulong>(row.Span).ToArray().Select(e => Pair(e, Null)))))
        : Fingerprint.Of([], vectors);

    private static IEnumerable<ulong> Values(ScalarField field) => field.DataCase switch
    {
        Scalars.None => [],
        Scalars.BoolData => field.BoolData.Data.Select(Bool),
        Scalars.IntData => field.IntData.Data.Select(value => Integer(value)),
        Scalars.LongData => field.LongData.Data.Select(Integer),
        Scalars.TimestamptzData => field.TimestamptzData.Data.Select(Integer),
        Scalars.FloatData => field.FloatData.Data.Select(Float),
        Scalars.DoubleData => field.DoubleData.Data.Select(Real),
        Scalars.StringData => field.StringData.Data.Select(Text),
        Scalars.GeometryWktData => field.GeometryWktData.Data.Select(Text),
        Scalars.GeometryData => field.GeometryData.Data.Select(shape => Bytes(shape.Span)),
        Scalars.ArrayData => field.ArrayData.Data.Select(array => Sequence(Values(array))),
        Scalars.JsonData => field.JsonData.Data.Select(json => Parse(json, Value, bytes => bytes)),
        _ => [Fingerprint.Of([], field)],
    };

    /// <param name="invalid">Receives the hash of bytes that cannot be read.</param>
    private static T Parse<T>(ByteString json, Func<JsonElement, T> read, Func<ulong, T> invalid)
    {
        try
        {
            using var document = JsonDocument.Parse(json.Memory, s_json);
            return read(document.RootElement);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return invalid(Bytes(json.Span));
        }
    }

    private static List<(ulong Name, ulong Value)> DynamicKeys(JsonElement json) =>
        [.. json.EnumerateObject().Select(member => (Text(member.Name), Value(member.Value)))];

    private static ulong Value(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.Object => Pair((ulong)Kind.Object, Sum(json.EnumerateObject().Select(m => Pair(Text(m.Name), Value(m.Value))))),
        JsonValueKind.Array => Sequence(json.EnumerateArray().Select(Value)),
        JsonValueKind.String => Text(json.GetString()!),
        JsonValueKind.Number when json.TryGetInt64(out var integer) => Integer(integer),
        JsonValueKind.Number when JsonMarshal.GetRawUtf8Value(json).ContainsAny(".eE"u8) && json.TryGetDouble(out var real) => Real(real),
        JsonValueKind.Number => Bytes(JsonMarshal.GetRawUtf8Value(json)),
        JsonValueKind.True or JsonValueKind.False => Bool(json.GetBoolean()),
        _ => Null,
    };

    /// <summary>By its shortest decimal form, so that the float 0.1 equals the JSON number 0.1.</summary>
    private static ulong Float(float value) =>
        Real(double.Parse(value.ToString(CultureInfo.InvariantCulture), CultureInfo.InvariantCulture));

    private static ulong Real(double value) => double.IsInteger(value) && Math.Abs(value) < long.MaxValue
        ? Integer((long)value)
        : Pair((ulong)Kind.Real, BitConverter.DoubleToUInt64Bits(value));

    private static ulong Integer(long value) => Pair((ulong)Kind.Integer, unchecked((ulong)value));

    private static ulong Bool(bool value) => Pair((ulong)Kind.Bool, value ? 1UL : 0);

    private static ulong Text(string value) => XxHash3.HashToUInt64(MemoryMarshal.AsBytes(value.AsSpan()), (long)Kind.Text);

    private static ulong Bytes(ReadOnlySpan<byte> value) => XxHash3.HashToUInt64(value, (long)Kind.Bytes);

    private static ulong Sequence(IEnumerable<ulong> hashes) => hashes.Aggregate((ulong)Kind.Array, Pair);

    private static ulong Sum(IEnumerable<ulong> hashes) => hashes.Aggregate(0UL, (sum, hash) => unchecked(sum + hash));

    private static ulong Pair(ulong first, ulong second)
    {
        Span<byte> bytes = stackalloc byte[2 * sizeof(ulong)];
        BinaryPrimitives.WriteUInt128LittleEndian(bytes, new UInt128(first, second));
        return XxHash3.HashToUInt64(bytes);
    }
}
