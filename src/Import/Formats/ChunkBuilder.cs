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
    private readonly RowColumn[] _columns = fields.NewColumns();
    private readonly DynamicKeys _keys = new(fields.Folders);
    private readonly JSONArray _dynamic = new();
    private long _bytes;

    public TextNumbers Numbers { get; init; } = fields.Numbers;

    public int Count { get; private set; }

    public bool IsFull => _bytes >= IRowSource.ChunkBytes || Count >= IRowSource.ChunkRows;

    /// <param name="target">What <see cref="ImportFields.Match"/> returned for the column.</param>
    public void Add(int target, string column, FileValue? value)
    {
        try
        {
            switch (target)
            {
                case ImportFields.Empty when value is not (null or Json { IsNull: true }):
                    throw ImportFields.NotEmpty(column, value);
                case ImportFields.Empty or ImportFields.Skip:
                    break;
                case ImportFields.DynamicKey:
                    _keys.Add(column, value);
                    break;
                case var field when fields[field].IsDynamic:
                    _keys.AddAll(FieldValues.Interpret(fields[field], value));
                    break;
                default:
                    AddValue(target, value, Numbers);
                    RequireAgreementWithFolders(target, value);
                    break;
            }
        }
        catch (Exception e) when (JsonText.IsFaulty(e))
        {
            throw new FormatException($"expected JSON with text in UTF-8: {e.Message}", e);
        }
    }

    /// <param name="bytes">The approximate size of the row.</param>
    public void EndRow(long bytes)
    {
        AddFolders();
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

        _dynamic.Data.Add(_keys.EndRow());
        _bytes += Math.Max(bytes, fields.VectorBytes) + fields.DefaultBytes + _dynamic.Data[^1].Length;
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

        foreach (var column in _columns.Where(c => c.Named > 0))
        {
            fields.MarkFilled(column.Name);
        }

        var columns = RowColumn.ToWire(_columns, fields.HasDynamicField ? _dynamic : null);
        return new RowChunk(columns, Count) { Skipped = fields.Skipped, Unfilled = fields.Unfilled };
    }

    private void AddValue(int field, FileValue? value, TextNumbers numbers)
    {
        if (FieldValues.TryAdd(_columns[field], value, numbers))
        {
            return;
        }

        if (!ImportFields.AcceptsNull(fields[field]))
        {
            throw new FormatException($"{FieldValues.Unexpected(fields[field].DataType, null).Message}, but the field is not nullable");
        }

        _columns[field].AddRow(isValid: false);
    }

    private void RequireAgreementWithFolders(int field, FileValue? value)
    {
        foreach (var folder in fields.Folders)
        {
            if (folder.Target == field)
            {
                folder.RequireAgreement(fields[field], value, Numbers);
            }
        }
    }

    private void AddFolders()
    {
        foreach (var folder in fields.Folders)
        {
            if (folder.Target < 0 || _columns[folder.Target].Count > Count)
            {
                continue;
            }

            try
            {
                AddValue(folder.Target, folder.Value, folder.Numbers);
            }
            catch (FormatException e)
            {
                throw new FormatException($"folder '{folder.Folder}': {e.Message}", e);
            }
        }
    }
}
