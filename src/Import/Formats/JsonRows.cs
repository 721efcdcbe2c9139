using System.Text.Json;
using System.Text.Unicode;
using MiniMilvus.Core.Errors;
using MiniMilvus.Import.Literals;
using MiniMilvus.Import.Values;

namespace MiniMilvus.Import.Formats;

/// <summary>
/// Rows as JSON objects: in an array, in the array "rows" of an object (as Milvus's writers save them), or one per line. The file is read
/// incrementally; a row must fit into memory.
/// </summary>
internal sealed class JsonRows : IRowSource
{
    private const string WrappedBy = "rows";

    private readonly Stream _file;
    private readonly Stream? _transcoded;
    private readonly ImportFields _fields;
    private byte[] _buffer;
    private int _start;
    private int _end;
    private bool _hasEnded;
    private Place _place = Place.Begin;
    private bool _hasRows;

    /// <summary>The parser state inside the array "rows", for reading what follows it. Null if the rows are not wrapped.</summary>
    private JsonReaderState? _wrapper;

    private JsonRows(Stream file, Stream? transcoded, ImportFields fields)
    {
        (_file, _transcoded, _fields) = (file, transcoded, fields);
        _buffer = new byte[Math.Clamp(file.Length, 256, 1024 * 1024)];
    }

    private enum Place
    {
        Begin,
        FirstInArray,
        InArray,
        Lines,
        WrapperEnd,
        End,
    }

    public long BytesRead => _file.Position;

    private ReadOnlyMemory<byte> Unread => _buffer.AsMemory(_start, _end - _start);

    public static async ValueTask<JsonRows> OpenAsync(Stream file, ImportFields fields, CancellationToken ct) =>
        new(file, await TextFile.ToUtf8Async(file, ct), fields);

    public async ValueTask<RowChunk?> ReadAsync(CancellationToken ct)
    {
        var rows = new ChunkBuilder(_fields);
        while (!rows.IsFull)
        {
            ReadOnlyMemory<byte>? row;
            try
            {
                while (!TryTake(out row))
                {
                    await FillAsync(rows.Count, ct);
                }
            }
            catch (JsonException e)
            {
                // The parser's position is relative to the row, not to the file.
                var message = e.Message.Split(" LineNumber:")[0];
                var isNotFinite = message is ['\'', 'N' or 'I', ..];
                throw rows.Error(null, $"expected JSON: {message}{(isNotFinite ? " JSON has no NaN or Infinity; write null" : "")}");
            }

            if (row is not { } found)
            {
                break;
            }

            AddRow(rows, found);
        }

        return rows.Build();
    }

    public async ValueTask DisposeAsync()
    {
        await (_transcoded?.DisposeAsync() ?? ValueTask.CompletedTask);
        await _file.DisposeAsync();
    }

    private void AddRow(ChunkBuilder rows, ReadOnlyMemory<byte> row)
    {
        string? key = null;
        try
        {
            var value = Utf8.IsValid(row.Span) ? JsonValues.Decode(new FileValue.Json(row)) : throw new FormatException(TextFile.NotUtf8);
            var members = (value as FileValue.Members)?.Items
                ?? throw new FormatException($"expected an object, found {FileValue.Show(value)}");
            // With a dynamic field, a key in another letter case is a valid key of its own.
            var matches = _fields.Match([.. members.Select(m => m.Name)], isLiteral: _fields.HasDynamicField);
            for (var i = 0; i < matches.Length; i++)
            {
                key = members[i].Name;
                rows.Add(matches[i], key, members[i].Value);
            }

            key = null;
            rows.EndRow(row.Length);
            _hasRows = true;
        }
        catch (FormatException e)
        {
            // By default, pandas writes one object of columns, which looks like a first row with objects as its values.
            var mayBeColumnar = !_hasRows && _place == Place.Lines
                && (key is null || e.Message.EndsWith("object", StringComparison.Ordinal));
            throw rows.Error(key, e.Message + (mayBeColumnar ? "; each row must be one object (in pandas, orient='records')" : ""));
        }
    }

    /// <summary>False when more of the file is needed first.</summary>
    /// <param name="row">Valid until the next call; null = there is none left.</param>
    private bool TryTake(out ReadOnlyMemory<byte>? row)
    {
        row = null;
        while (true)
        {
            while (_start < _end && _buffer[_start] is (byte)' ' or (byte)'\n' or (byte)'\r' or (byte)'\t')
            {
                _start++;
            }

            if (_start == _end)
            {
                return _hasEnded && _place is Place.Begin or Place.Lines or Place.End;
            }

            var next = _buffer[_start];
            switch (_place)
            {
                case Place.Begin:
                    if (!TryBegin(next))
                    {
                        return false;
                    }

                    continue;
                case Place.FirstInArray or Place.InArray when next == ']':
                    (_place, _start) = _wrapper is null ? (Place.End, _start + 1) : (Place.WrapperEnd, _start);
                    continue;
                case Place.InArray when next == ',':
                    (_place, _start) = (Place.FirstInArray, _start + 1);
                    continue;
                case Place.InArray:
                    throw new JsonException($"expected ',' or ']' after the last row, found '{(char)next}'");
                case Place.Lines when next == ',':
                    _start++;
                    continue;
                case Place.WrapperEnd:
                    if (!TrySkipWrapperEnd())
                    {
                        return false;
                    }

                    continue;
                case Place.End:
                    throw new JsonException($"expected nothing after the array of rows, found '{(char)next}'");
            }

            return TryTakeValue(out row);
        }
    }

    private bool TryBegin(byte next)
    {
        if (next == '[')
        {
            (_place, _start) = (Place.FirstInArray, _start + 1);
            return true;
        }

        var reader = new Utf8JsonReader(Unread.Span, isFinalBlock: false, new JsonReaderState(JsonText.ReaderOptions));
        if (next != '{')
        {
            throw new JsonException($"expected an array of rows, or rows one after another, found '{(char)next}'");
        }

        if (!reader.Read() || !reader.Read())
        {
            return false;
        }

        if (reader.TokenType == JsonTokenType.PropertyName && System.Text.Ascii.EqualsIgnoreCase(reader.ValueSpan, WrappedBy))
        {
            if (!reader.Read())
            {
                return false;
            }

            // An array of anything but objects is a value of the first row, under a key that happens to be "rows".
            var first = reader;
            if (!first.Read())
            {
                return false;
            }

            var holdsRows = first.TokenType is JsonTokenType.StartObject or JsonTokenType.EndArray;
            _wrapper = reader.TokenType == JsonTokenType.StartArray && holdsRows ? reader.CurrentState : null;
        }

        (_place, _start) = _wrapper is null ? (Place.Lines, _start) : (Place.FirstInArray, _start + (int)reader.BytesConsumed);
        return true;
    }

    /// <summary>Skips the other members of the wrapping object. They are parsed, so that a truncated file is noticed.</summary>
    private bool TrySkipWrapperEnd()
    {
        var reader = new Utf8JsonReader(Unread.Span, isFinalBlock: false, _wrapper!.Value);
        while (_place != Place.End && reader.Read())
        {
            var isMember = reader is { TokenType: JsonTokenType.PropertyName, CurrentDepth: 1 };
            if (isMember && TextFile.Decode(reader.ValueSpan) is { } name && _fields.Contains(name))
            {
                throw new JsonException($"the field '{name}' follows the array '{WrappedBy}'; if they are one row, put it into an array");
            }

            _place = reader.CurrentDepth == 0 ? Place.End : _place;
        }

        (_wrapper, _start) = (reader.CurrentState, _start + (int)reader.BytesConsumed);
        return _place == Place.End;
    }

    private bool TryTakeValue(out ReadOnlyMemory<byte>? row)
    {
        var value = JsonSplitter.Checking(Unread, isFinalBlock: false).Take();
        if (value.IsEmpty)
        {
            row = null;
            return false;
        }

        row = value;
        _start += value.Length;
        _place = _place == Place.Lines ? Place.Lines : Place.InArray;
        return true;
    }

    private async ValueTask FillAsync(int row, CancellationToken ct)
    {
        if (_hasEnded)
        {
            throw MiniMilvusException.Invalid($"row {row}: unexpected end of file inside the row or the array");
        }

        var kept = _end - _start;
        if (kept > _fields.RowBytesMax)
        {
            throw MiniMilvusException.Invalid($"row {row}: expected at most {_fields.RowBytesMax} bytes of JSON");
        }

        var to = kept > _buffer.Length / 2 ? new byte[_buffer.Length * 2] : _buffer;
        Buffer.BlockCopy(_buffer, _start, to, 0, kept);
        (_buffer, _start, _end) = (to, 0, kept);
        // Fill the buffer completely, because an incomplete row is parsed again from its start after each read.
        var text = _transcoded ?? _file;
        var read = await text.ReadAtLeastAsync(_buffer.AsMemory(_end), _buffer.Length - _end, throwOnEndOfStream: false, ct);
        _end += read;
        _hasEnded = read == 0;
    }
}
