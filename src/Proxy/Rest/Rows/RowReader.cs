using System.Buffers;
using System.Text.Json;
using Google.Protobuf;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Import.Rows;
using CoreSchema = MiniMilvus.Core.Schema.CollectionSchema;

namespace MiniMilvus.Proxy.Rest.Rows;

/// <summary>
/// Converts the JSON rows of an insert to wire columns. Keys that match no field go into the dynamic field unchanged. The values are
/// checked against the schema later, like those of a gRPC insert.
/// </summary>
internal sealed class RowReader(CollectionSchema schema)
{
    private readonly RowColumn[] _columns = RowColumn.For(schema);
    private readonly JSONArray _dynamic = new();
    private readonly ArrayBufferWriter<byte> _keys = new();
    private bool _hasDynamic;

    /// <param name="body">Has the rows as <c>data</c>.</param>
    /// <param name="isPartial">A partial update: every row must name the same fields.</param>
    /// <param name="mayBeEmpty">A replacement: the new version of a document may have no rows.</param>
    public static (IReadOnlyList<FieldData> Columns, uint Rows) Read(
        JsonMembers body, CollectionSchema schema, bool isPartial = false, bool mayBeEmpty = false)
    {
        var data = body.Raw("data");
        if (data.IsEmpty)
        {
            throw body.Missing("data");
        }

        var rows = new RowReader(schema);
        rows.ReadRows(data);
        if (rows.Count > 0)
        {
            return (rows.ToWire(isPartial), (uint)rows.Count);
        }

        return mayBeEmpty ? ([], 0) : throw RestException.Rows("data: expected at least one row, found none");
    }

    /// <summary>Rows so far.</summary>
    public int Count { get; private set; }

    private void ReadRows(ReadOnlyMemory<byte> json)
    {
        var reader = JsonSplitter.OfWellFormed(json);
        if (reader.TokenType != JsonTokenType.StartArray)
        {
            throw RestException.Rows($"data: expected an array of rows, found {JsonText.Show(reader.Token)}");
        }

        while (reader.ReadElement())
        {
            Add(ref reader);
        }
    }

    /// <summary>Where a value is, for messages.</summary>
    private string Place(string? name) => name is null ? $"data[{Count}]" : $"data[{Count}].{name}";

    private void Add(ref JsonSplitter reader)
    {
        if (reader.TokenType != JsonTokenType.StartObject)
        {
            throw RestException.Rows($"{Place(null)}: expected an object, found {JsonText.Show(reader.Token)}");
        }

        _keys.ResetWrittenCount();
        using var keys = new Utf8JsonWriter(_keys, JsonText.WriterOptions);
        keys.WriteStartObject();
        var next = 0; // Rows mostly have their fields in one order.
        while (reader.ReadName())
        {
            RequireValidName(reader.Token);
            var at = IndexOf(reader.Token, next);
            if (at < 0)
            {
                AddKey(keys, ref reader);
                continue;
            }

            next = at + 1;
            Add(_columns[at], reader.TakeMember());
        }

        keys.WriteEndObject();
        keys.Flush();
        _dynamic.Data.Add(ByteString.CopyFrom(_keys.WrittenSpan));
        foreach (var column in _columns)
        {
            if (column.Count == Count)
            {
                column.Skip();
            }
        }

        Count++;
    }

    private void RequireValidName(in Utf8JsonReader property)
    {
        try
        {
            _ = property.ValueIsEscaped || !System.Text.Unicode.Utf8.IsValid(property.ValueSpan) ? property.GetString() : null;
        }
        catch (InvalidOperationException)
        {
            throw RestException.Rows($"{Place(JsonText.Show(property.ValueSpan))}: expected a key in valid UTF-8, "
                + "found invalid bytes or an unpaired surrogate");
        }
    }

    private int IndexOf(in Utf8JsonReader property, int first)
    {
        for (var i = 0; i < _columns.Length; i++)
        {
            var at = (first + i) % _columns.Length;
            if (_columns[at].IsCalled(property))
            {
                return at;
            }
        }

        return -1;
    }

    private void Add(RowColumn column, ReadOnlyMemory<byte> json)
    {
        if (column.Count > Count)
        {
            throw RestException.Rows($"{Place(column.Name)} occurs twice");
        }

        try
        {
            column.Add(json);
        }
        catch (FormatException e)
        {
            throw RestException.Rows($"{Place(column.Name)}: {e.Message}");
        }
        catch (InvalidOperationException e) when (JsonText.IsFaulty(e))
        {
            throw RestException.Rows($"{Place(column.Name)}: expected valid UTF-8, found invalid bytes or an unpaired surrogate");
        }
    }

    private void AddKey(Utf8JsonWriter keys, ref JsonSplitter reader)
    {
        var name = reader.Token.GetString()!;
        if (!schema.EnableDynamicField || name == CoreSchema.DynamicFieldName)
        {
            throw RestException.Rows($"{Place(name)}: expected one of {string.Join(", ", _columns.Select(c => c.Name))}"
                + (schema.EnableDynamicField ? ", or a dynamic key" : "; the collection has no dynamic field"));
        }

        keys.WritePropertyName(name);
        keys.WriteRawValue(reader.TakeMember().Span, skipInputValidation: true);
        _hasDynamic = true;
    }

    /// <summary>The columns of all rows.</summary>
    public IReadOnlyList<FieldData> ToWire(bool isPartial)
    {
        if (isPartial && Array.Find(_columns, c => c.Named > 0 && c.Named < Count) is { } some)
        {
            throw RestException.Rows(
                $"partial update: expected '{some.Name}' in every row or in none, found it in {some.Named} of {Count}");
        }

        return RowColumn.ToWire(_columns, _hasDynamic ? _dynamic : null);
    }
}
