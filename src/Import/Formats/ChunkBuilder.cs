using Google.Protobuf;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core.Errors;
using MiniMilvus.Import.Literals;
using MiniMilvus.Import.Rows;
using MiniMilvus.Import.Values;
using static MiniMilvus.Import.Values.FileValue;

namespace MiniMilvus.Import.Formats;

/// <summary>
/// Collects the rows of one chunk, value by value. Errors in the data are <see cref="FormatException"/>s; the reader, which knows the
/// column and its type, passes them to <see cref="Error"/>.
/// </summary>
internal sealed class ChunkBuilder(ImportFields fields)
{
    private static readonly ByteString s_noKeys = ByteString.CopyFromUtf8("{}");

    private readonly RowColumn[] _columns = fields.NewColumns();
    private readonly List<(string Name, FileValue? Value)> _keys = [];
    private readonly JSONArray _dynamic = new();
    private long _bytes;

    public TextNumbers Numbers { get; init; } = fields.Numbers;

    public int Count { get; private set; }

    public bool IsFull => _bytes >= IRowSource.ChunkBytes || Count >= IRowSource.ChunkRows;

    /// <param name="field">An index of <see cref="ImportFields"/>.</param>
    public void Add(int field, FileValue? value)
    {
        try
        {
            if (fields[field].IsDynamic)
            {
                AddKeys(FieldValues.Interpret(fields[field], value));
            }
            else if (!FieldValues.TryAdd(_columns[field], value, Numbers))
            {
                AddNull(field);
            }
        }
        catch (Exception e) when (JsonText.IsFaulty(e))
        {
            throw new FormatException($"expected JSON with text in UTF-8: {e.Message}", e);
        }
    }

    /// <summary>Stores a value that matches no field in the dynamic field, if the collection has one.</summary>
    public void AddKey(string name, FileValue? value)
    {
        if (fields.HasDynamicField)
        {
            _keys.Add((name, value));
        }
        else
        {
            fields.Skip(name);
        }
    }

    /// <param name="bytes">The approximate size of the row.</param>
    public void EndRow(long bytes)
    {
        for (var i = 0; i < _columns.Length; i++)
        {
            if (_columns[i].Count > Count)
            {
                continue;
            }

            _columns[i].Skip();
            if (!ImportFields.AcceptsNull(fields[i]) && !ImportFields.IsGenerated(fields[i]))
            {
                throw new FormatException($"expected a value for the field '{fields[i].Name}' of type "
                    + $"{WireNames<DataType>.Of(fields[i].DataType)}, which is not nullable and has no default value, found none");
            }
        }

        _dynamic.Data.Add(_keys.Count == 0 ? s_noKeys : UnsafeByteOperations.UnsafeWrap(JsonValues.Encode(new Members(_keys))));
        _keys.Clear();
        _bytes += bytes + _dynamic.Data[^1].Length;
        Count++;
    }

    /// <summary>Locates an error in the current row.</summary>
    public MiniMilvusException Error(string? column, string message) =>
        MiniMilvusException.Invalid(column is null ? $"row {Count}: {message}" : $"row {Count}, '{Shorten(column)}': {message}");

    /// <summary>Returns null if there are no rows, which is the end of the file.</summary>
    public RowChunk? Build()
    {
        if (Count == 0)
        {
            Numbers.RequireUnambiguous();
            return null;
        }

        return new RowChunk(RowColumn.ToWire(_columns, fields.HasDynamicField ? _dynamic : null), Count) { Skipped = fields.Skipped };
    }

    private void AddNull(int field)
    {
        if (!ImportFields.AcceptsNull(fields[field]))
        {
            throw new FormatException($"{FieldValues.Unexpected(fields[field].DataType, null).Message}, but the field is not nullable");
        }

        _columns[field].AddRow(isValid: false);
    }

    private void AddKeys(FileValue? value)
    {
        // Encoding first reports a value that JSON cannot represent as an error of this column.
        var json = value is Members ? new Json(JsonValues.Encode(value)) : value as Json;
        var decoded = json is null ? value : JsonValues.Decode(json);
        if (decoded is Text nested && JsonValues.TryParse(nested.Value) is { } inner)
        {
            decoded = JsonValues.Decode(inner);
        }

        _keys.AddRange(decoded is null ? [] : (decoded as Members)?.Items
            ?? throw new FormatException($"expected an object, found {Show(decoded)}"));
    }
}
