using System.Buffers;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using Apache.Arrow;
using MiniMilvus.Core.Rows;
using MiniMilvus.Import.Formats;
using MiniMilvus.Import.Literals;
using MiniMilvus.Import.Values;
using NodaTime;

namespace MiniMilvus.Maintenance.Export;

/// <summary>
/// Writes one JSON object per row and line, with the dynamic keys among the fields. A float always has a point or an exponent: a reader
/// that infers types from the first rows would take 10 for an integer, and round a later 9.99.
/// </summary>
internal sealed class JsonLinesWriter : IRowWriter
{
    private const int NumberBytesMax = 32;

    private readonly Stream _output;
    private readonly HashSet<string> _reservedKeys;
    private readonly ArrayBufferWriter<byte> _lines = new();
    private readonly Utf8JsonWriter _json;

    public JsonLinesWriter(Stream output, Schema schema)
    {
        _output = output;
        _reservedKeys = [.. schema.FieldsList.Select(field => field.Name), ImportFields.Partition];
        _json = new Utf8JsonWriter(_lines, JsonText.WriterOptions);
    }

    public void Write(RecordBatch rows)
    {
        var fields = rows.Schema.FieldsList;
        var isJson = fields.Select(ArrowSchema.IsJson).ToArray();
        for (var row = 0; row < rows.Length; row++)
        {
            _json.WriteStartObject();
            for (var i = 0; i < fields.Count; i++)
            {
                WriteMember(fields[i].Name, isJson[i], rows.Column(i), row);
            }

            _json.WriteEndObject();
            _json.Flush();
            _json.Reset();
            _lines.Write("\n"u8);
        }

        _output.Write(_lines.WrittenSpan);
        _lines.ResetWrittenCount();
    }

    public void Complete() => _output.Flush();

    public void Dispose() => _json.Dispose();

    private void WriteMember(string name, bool isJson, IArrowArray column, int row)
    {
        if (name == ArrowSchema.Dynamic)
        {
            WriteDynamicKeys(OnOneLine(column, row));
            return;
        }

        _json.WritePropertyName(name);
        if (column.IsNull(row))
        {
            _json.WriteNullValue();
        }
        else if (isJson)
        {
            WriteDocument(OnOneLine(column, row));
        }
        else if (column is StructArray sparse) // Other structs are in lists.
        {
            WriteSparseVector(sparse, row);
        }
        else
        {
            WriteValue(column, row);
        }
    }

    /// <summary>A stored document keeps its white space, and only there can it have a line break.</summary>
    private static byte[] OnOneLine(IArrowArray documents, int row)
    {
        var document = ((StringArray)documents).GetBytes(row).Trim(" \t\r\n"u8).ToArray();
        document.AsSpan().Replace((byte)'\n', (byte)' ');
        document.AsSpan().Replace((byte)'\r', (byte)' ');
        return document;
    }

    /// <summary>A key with the name of a column would overwrite it, so that row keeps its keys apart, in the member <c>$meta</c>.</summary>
    private void WriteDynamicKeys(byte[] document)
    {
        using var parsed = JsonDocument.Parse(document, new JsonDocumentOptions { MaxDepth = JsonColumn.DepthMax });
        var keys = parsed.RootElement.EnumerateObject();
        if (keys.Any(key => TextOf(() => key.Name) is not { } name || _reservedKeys.Contains(name)))
        {
            _json.WritePropertyName(ArrowSchema.Dynamic);
            _json.WriteRawValue(document, skipInputValidation: true);
            return;
        }

        foreach (var key in keys)
        {
            _json.WritePropertyName(key.Name);
            _json.WriteRawValue(JsonMarshal.GetRawUtf8Value(key.Value), skipInputValidation: true);
        }
    }

    /// <summary>
    /// An import reads null as a missing document, and a string that contains JSON as that JSON. Such a document is written as a string.
    /// </summary>
    private void WriteDocument(byte[] document)
    {
        var isAmbiguous = document[0] == 'n'
            || (document[0] == '"' && TextOf(() => JsonText.TextOf(document)) is { } text && JsonValues.TryParse(text) is not null);
        if (isAmbiguous)
        {
            _json.WriteStringValue(Encoding.UTF8.GetString(document));
        }
        else
        {
            _json.WriteRawValue(document, skipInputValidation: true);
        }
    }

    /// <summary>Null for a JSON string with an unpaired surrogate, which can be copied but not decoded.</summary>
    private static string? TextOf(Func<string> decode)
    {
        try
        {
            return decode();
        }
        catch (InvalidOperationException)
        {
            return null;
        }
    }

    private void WriteValue(IArrowArray values, int at)
    {
        switch (values)
        {
            case FloatArray floats:
                WriteFloat(floats.Values[at]);
                break;
            case DoubleArray doubles:
                WriteFloat(doubles.Values[at]);
                break;
            case BooleanArray flags:
                _json.WriteBooleanValue(flags.GetValue(at) == true);
                break;
            case StringArray strings:
                _json.WriteStringValue(strings.GetBytes(at));
                break;
            case TimestampArray timestamps:
                _json.WriteStringValue(TimestampText.Format(timestamps.Values[at], DateTimeZone.Utc));
                break;
            case ListArray { Values: FloatArray elements } lists:
                var numbers = elements.Values[lists.ValueOffsets[at]..lists.ValueOffsets[at + 1]];
                FloatArrayWriter.Write(_json, numbers, marksWholeNumbers: true);
                break;
            case ListArray lists:
                WriteList(lists, at);
                break;
            case StructArray structs:
                WriteStruct(structs, at);
                break;
            default:
                _json.WriteNumberValue(IntegerAt(values, at));
                break;
        }
    }

    private void WriteFloat<T>(T value)
        where T : IUtf8SpanFormattable
    {
        Span<byte> text = stackalloc byte[NumberBytesMax];
        value.TryFormat(text, out var length, format: default, CultureInfo.InvariantCulture);
        _json.WriteRawValue(text[..FloatArrayWriter.MarkWholeNumber(text, length)]);
    }

    private static long IntegerAt(IArrowArray values, int at) => values switch
    {
        UInt8Array bytes => bytes.Values[at],
        Int8Array integers => integers.Values[at],
        Int16Array integers => integers.Values[at],
        Int32Array integers => integers.Values[at],
        _ => ((Int64Array)values).Values[at],
    };

    private void WriteList(ListArray lists, int at)
    {
        var end = lists.ValueOffsets[at + 1];
        _json.WriteStartArray();
        for (var i = lists.ValueOffsets[at]; i < end; i++)
        {
            WriteValue(lists.Values, i);
        }

        _json.WriteEndArray();
    }

    private void WriteStruct(StructArray structs, int at)
    {
        _json.WriteStartObject();
        foreach (var (field, part) in ((Apache.Arrow.Types.StructType)structs.Data.DataType).Fields.Zip(structs.Fields))
        {
            _json.WritePropertyName(field.Name);
            WriteValue(part, at);
        }

        _json.WriteEndObject();
    }

    private void WriteSparseVector(StructArray vectors, int at)
    {
        var indexLists = (ListArray)vectors.Fields[0];
        var valueLists = (ListArray)vectors.Fields[1];
        var indices = ((UInt32Array)indexLists.Values).Values;
        var values = ((FloatArray)valueLists.Values).Values;
        _json.WriteStartObject();
        for (var i = indexLists.ValueOffsets[at]; i < indexLists.ValueOffsets[at + 1]; i++)
        {
            _json.WritePropertyName(indices[i].ToString(CultureInfo.InvariantCulture));
            WriteFloat(values[i]);
        }

        _json.WriteEndObject();
    }
}
