using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;
using MiniMilvus.Import.Formats;
using MiniMilvus.Import.Literals;
using MiniMilvus.Proxy.Values;
using NodaTime;

namespace MiniMilvus.Proxy.Tests.Import;

/// <summary>Reads files as an import job does and renders each row as text, such as <c>id=1 v=[0.5,2]</c>. Nulls are omitted.</summary>
internal sealed class ImportReader(CollectionSchema schema, params KeyValuePair<string, string>[] options) : IComputePool
{
    private static readonly JsonSerializerOptions s_compact = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, MaxDepth = JsonColumn.DepthMax + 8,
    };

    /// <summary>
    /// Fields such as "id:Int64 tags:Array/VarChar? $meta"; the question mark makes a field nullable. Vectors have two elements (16 bits if
    /// binary), and the struct of an ArrayOfStruct has the parts page and v.
    /// </summary>
    public ImportReader(string fields, params KeyValuePair<string, string>[] options)
        : this(Schema(fields), options)
    {
    }

    public long MemoryBytes { get; init; } = 1 << 30;

    public static byte[] Fixture(string name) => File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "Import", "Files", name));

    /// <summary>A .npy file as numpy.save writes it.</summary>
    public static byte[] Numpy<T>(string dtype, string shape, params T[] values)
        where T : unmanaged
    {
        var header = $"{{'descr': '{dtype}', 'fortran_order': False, 'shape': ({shape}), }}".PadRight(117) + "\n";
        return [0x93, .. "NUMPY"u8, 1, 0, 118, 0, .. Encoding.ASCII.GetBytes(header), .. MemoryMarshal.AsBytes(values.AsSpan())];
    }

    public Task<T> RunAsync<T>(Func<T> work, CancellationToken ct) => Task.FromResult(work());

    public Task<List<string>> ReadAsync(string name, string text) => ReadAsync((name, Encoding.UTF8.GetBytes(text)));

    public async Task<List<string>> ReadAsync(params (string Name, byte[] Bytes)[] files)
    {
        var rows = new List<string>();
        await using var source = await OpenAsync(files);
        while (await RowSources.ReadAsync(source, rows.Count, default) is { } chunk)
        {
            var columns = chunk.Columns.Select(c => (c.FieldName, Values: Render(TextValues.Parse(c, DateTimeZone.Utc)))).ToList();
            rows.AddRange(Enumerable.Range(0, chunk.Rows).Select(row => string.Join(' ', columns
                .Where(c => c.Values[row] is not null && (c.FieldName, c.Values[row]) != ("$meta", "{}"))
                .Select(c => $"{c.FieldName}={c.Values[row]}"))));
        }

        return rows;
    }

    public ValueTask<IRowSource> OpenAsync(params (string Name, byte[] Bytes)[] files) => RowSources.OpenAsync(
        [.. files.Select(f => f.Name)], [.. files.Select(f => new MemoryStream(f.Bytes))], schema,
        ImportOptions.Of(options) with { MemoryBytes = MemoryBytes }, this, default);

    public static CollectionSchema Schema(string fields)
    {
        var schema = new CollectionSchema { EnableDynamicField = fields.Contains("$meta", StringComparison.Ordinal) };
        foreach (var field in fields.Split(' ').Where(f => f != "$meta"))
        {
            var parts = field.TrimEnd('?').Split(':', '/');
            var wire = Field(parts[0], Enum.Parse<DataType>(parts[1]), parts.Length > 2 ? Enum.Parse<DataType>(parts[2]) : default);
            wire.Nullable = field.EndsWith('?');
            if (wire.DataType != DataType.ArrayOfStruct)
            {
                schema.Fields.Add(wire);
                continue;
            }

            schema.StructArrayFields.Add(new StructArrayFieldSchema
            {
                Name = wire.Name,
                Nullable = wire.Nullable,
                Fields = { Field("page", DataType.Array, DataType.Int32), Field("v", DataType.ArrayOfVector, DataType.FloatVector) },
            });
        }

        return schema;
    }

    private static FieldSchema Field(string name, DataType type, DataType element) => new()
    {
        Name = name,
        DataType = type,
        ElementType = element,
        TypeParams = { new Contracts.Wire.Common.KeyValuePair { Key = "dim", Value = type == DataType.BinaryVector ? "16" : "2" } },
    };

    private static List<string?> Render(FieldData column)
    {
        var values = new Queue<string>(Values(column));
        return column.ValidData.Count == 0 ? [.. values] : [.. column.ValidData.Select(isValid => isValid ? values.Dequeue() : null)];
    }

    private static IEnumerable<string> Values(FieldData column) =>
        column.StructArrays is { Fields: [var first, var second] } ? Values(first).Zip(Values(second), (a, b) => $"{a}&{b}")
        : column.Vectors is { } vectors ? Values(vectors)
        : Values(column.Scalars);

    private static IEnumerable<string> Values(ScalarField s) => s.DataCase switch
    {
        ScalarField.DataOneofCase.BoolData => Texts(s.BoolData.Data),
        ScalarField.DataOneofCase.IntData => Texts(s.IntData.Data),
        ScalarField.DataOneofCase.LongData => Texts(s.LongData.Data),
        ScalarField.DataOneofCase.FloatData => Texts(s.FloatData.Data),
        ScalarField.DataOneofCase.DoubleData => Texts(s.DoubleData.Data),
        ScalarField.DataOneofCase.StringData => s.StringData.Data.Select(text => $"'{text}'"),
        ScalarField.DataOneofCase.GeometryWktData => s.GeometryWktData.Data,
        ScalarField.DataOneofCase.TimestamptzData => s.TimestamptzData.Data.Select(t => TimestampText.Format(t, DateTimeZone.Utc)),
        ScalarField.DataOneofCase.JsonData => s.JsonData.Data.Select(json => Compact(json.ToStringUtf8())),
        ScalarField.DataOneofCase.ArrayData => s.ArrayData.Data.Select(array => List(Values(array))),
        _ => [],
    };

    private static IEnumerable<string> Values(VectorField v) => v.DataCase switch
    {
        VectorField.DataOneofCase.FloatVector => Pairs(v.FloatVector.Data),
        VectorField.DataOneofCase.Float16Vector => Pairs(MemoryMarshal.Cast<byte, Half>(v.Float16Vector.Span).ToArray()),
        VectorField.DataOneofCase.Bfloat16Vector => Pairs(
            MemoryMarshal.Cast<byte, ushort>(v.Bfloat16Vector.Span).ToArray().Select(bits => BitConverter.Int32BitsToSingle(bits << 16))),
        VectorField.DataOneofCase.Int8Vector => Pairs(v.Int8Vector.Select(b => unchecked((sbyte)b))),
        VectorField.DataOneofCase.BinaryVector => Pairs(v.BinaryVector),
        VectorField.DataOneofCase.VectorArray => v.VectorArray.Data.Select(list => List(Values(list))),
        _ => v.SparseFloatVector.Contents.Select(row => List(
            MemoryMarshal.Cast<byte, SparseElement>(row.Span).ToArray().Select(e => FormattableString.Invariant($"{e.Index}:{e.Value}")))),
    };

    /// <summary>An escaped unpaired surrogate is stored as it is, but cannot be serialized again.</summary>
    private static string Compact(string json) => json.Contains("\\ud", StringComparison.OrdinalIgnoreCase)
        ? json
        : JsonSerializer.Serialize(JsonSerializer.Deserialize<JsonElement>(json, s_compact), s_compact);

    private static IEnumerable<string> Texts<T>(IEnumerable<T> values) =>
        values.Select(v => Convert.ToString(v, CultureInfo.InvariantCulture)!);

    private static IEnumerable<string> Pairs<T>(IEnumerable<T> values) => Texts(values).Chunk(2).Select(List);

    private static string List(IEnumerable<string> values) => $"[{string.Join(',', values)}]";
}
