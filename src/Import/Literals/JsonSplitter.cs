using System.Text.Json;

namespace MiniMilvus.Import.Literals;

/// <summary>
/// Splits JSON into values that remain JSON. Most bytes of a row are in its vectors, so it jumps over an array of numbers, where a
/// <see cref="Utf8JsonReader"/> would make a token of each. It throws the same errors as that reader.
/// </summary>
internal ref struct JsonSplitter
{
    private readonly ReadOnlyMemory<byte> _json;
    private readonly bool _isWellFormed;
    private Utf8JsonReader _reader;

    /// <summary>Where the reader's input begins. Each jump replaces the reader.</summary>
    private int _offset;

    private JsonSplitter(ReadOnlyMemory<byte> json, bool isWellFormed, bool isFinalBlock)
    {
        _json = json;
        _isWellFormed = isWellFormed;
        _reader = NewReader(json.Span, isFinalBlock);
        _reader.Read();
    }

    /// <summary>A reader at the current token. Its positions are not those of the whole text.</summary>
    public readonly Utf8JsonReader Token => _reader;

    public readonly JsonTokenType TokenType => _reader.TokenType;

    /// <summary>The text after the current token.</summary>
    public readonly ReadOnlySpan<byte> Rest => _json.Span[End..];

    private readonly int End => _offset + (int)_reader.BytesConsumed;

    /// <summary>Begins at the first token of a text that may be malformed.</summary>
    /// <param name="isFinalBlock">If false, the text may end within a value.</param>
    public static JsonSplitter Checking(ReadOnlyMemory<byte> json, bool isFinalBlock = true) =>
        new(json, isWellFormed: false, isFinalBlock);

    /// <summary>Begins at the first token of a value that has been checked.</summary>
    public static JsonSplitter OfWellFormed(ReadOnlyMemory<byte> json) => new(json, isWellFormed: true, isFinalBlock: true);

    /// <summary>Moves to the next token. Returns false at the end of the text.</summary>
    public bool Read()
    {
        try
        {
            return _reader.Read();
        }
        catch (JsonException) when (_offset > 0)
        {
            // The error's position omits what was jumped over. A reader of the whole text throws it with the right one.
            var whole = NewReader(_json.Span, _reader.IsFinalBlock);
            while (whole.Read())
            {
                whole.TrySkip();
            }

            throw;
        }
    }

    /// <summary>Moves to the next element of an array. Returns false at its end.</summary>
    public bool ReadElement() => Read() && TokenType != JsonTokenType.EndArray;

    /// <summary>Moves to the next name in an object. Returns false at its end.</summary>
    public bool ReadName() => Read() && TokenType == JsonTokenType.PropertyName;

    /// <summary>Moves from a name to its value, and takes it.</summary>
    public ReadOnlyMemory<byte> TakeMember()
    {
        Read();
        return Take();
    }

    /// <summary>Returns the current value and moves to its last token. The result is empty if the block ends before that.</summary>
    public ReadOnlyMemory<byte> Take()
    {
        if (TokenType == JsonTokenType.None)
        {
            return default;
        }

        var start = _offset + (int)_reader.TokenStartIndex;
        var depth = _reader.CurrentDepth;
        while (TokenType is JsonTokenType.StartArray or JsonTokenType.StartObject || _reader.CurrentDepth > depth)
        {
            if (TokenType == JsonTokenType.StartArray)
            {
                JumpOverNumbers();
            }

            if (!Read())
            {
                return default;
            }
        }

        return _json[start..End];
    }

    private static Utf8JsonReader NewReader(ReadOnlySpan<byte> json, bool isFinalBlock) =>
        new(json, isFinalBlock, new JsonReaderState(JsonText.ReaderOptions));

    /// <summary>Continues at the closing bracket, so that the reader sees an empty array.</summary>
    private void JumpOverNumbers()
    {
        var start = End - 1;
        if (LengthOfNumbers(_json.Span[start..]) is { } length)
        {
            _offset = start + length - 1;
            _reader = new Utf8JsonReader(_json.Span[_offset..], _reader.IsFinalBlock, _reader.CurrentState);
        }
    }

    private readonly int? LengthOfNumbers(ReadOnlySpan<byte> array)
    {
        if (!_isWellFormed)
        {
            return FloatArrayReader.TryRead(array, [], out _, out var length) ? length : null;
        }

        // Only a string or another array can contain a bracket.
        var next = array[1..].IndexOfAny((byte)']', (byte)'[', (byte)'"') + 1;
        return array[next] == ']' ? next + 1 : null;
    }
}
