using System.Buffers.Binary;
using System.Runtime.InteropServices;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Core.Texts;

/// <summary>
/// The tokens and positions that a text index needs of some rows, as an insert message carries them (docs/formats/message.md). They only
/// save work: a reader that lacks them analyzes the texts, with the same result. Immutable.
/// <code>
/// row 0: "red fox"  →  tokens: red fox hen    row 0: (token 0, position 0) (token 1, position 1)
/// row 1: "red hen"                            row 1: (token 0, position 0) (token 2, position 1)
/// </code>
/// </summary>
internal sealed class AnalyzedTexts
{
    public const int HeaderBytes = 24;

    /// <summary>An entry is a token's number in 24 bits, above a step: the distance from the previous position, or one of these.</summary>
    public const int StepBits = 8, StepWithoutPosition = 254, StepToNextEntry = 255;

    private readonly int _entries;

    private AnalyzedTexts(ReadOnlyMemory<byte> bytes, int rows, int tokens, int entries)
    {
        Bytes = bytes;
        Field = new FieldId(BinaryPrimitives.ReadInt64LittleEndian(bytes.Span));
        Rows = rows;
        Tokens = tokens;
        _entries = entries;
    }

    public ReadOnlyMemory<byte> Bytes { get; }

    public FieldId Field { get; }

    public int Rows { get; }

    /// <summary>The length of the token list. A token may be listed more than once.</summary>
    public int Tokens { get; }

    /// <summary>The row ends, the token ends and the entries.</summary>
    private ReadOnlySpan<int> Numbers => MemoryMarshal.Cast<byte, int>(Bytes.Span[HeaderBytes..]);

    /// <summary>Takes a view from the start of the bytes. Most readers need no tokens, so only sizes are checked.</summary>
    public static AnalyzedTexts Decode(ref ReadOnlyMemory<byte> bytes)
    {
        if (bytes.Length < HeaderBytes)
        {
            throw MiniMilvusException.Corrupted($"expected a header of analyzed texts, found {bytes.Length} bytes");
        }

        var counts = MemoryMarshal.Cast<byte, uint>(bytes.Span[sizeof(long)..HeaderBytes]);
        var (rows, tokens, entries, characters) = (counts[0], counts[1], counts[2], counts[3]);
        var length = HeaderBytes + (sizeof(int) * ((long)rows + tokens + entries)) + (sizeof(char) * (long)characters);
        if (length > bytes.Length)
        {
            throw MiniMilvusException.Corrupted($"expected {length} bytes of analyzed texts, found {bytes.Length}");
        }

        var texts = new AnalyzedTexts(bytes[..(int)length], (int)rows, (int)tokens, (int)entries);
        bytes = bytes[(int)length..];
        return texts;
    }

    /// <summary>A copy that outlives the buffer of its message.</summary>
    public AnalyzedTexts Copy() => new(Bytes.ToArray(), Rows, Tokens, _entries);

    public ReadOnlySpan<char> TokenAt(int number)
    {
        var characters = MemoryMarshal.Cast<byte, char>(Bytes.Span[(HeaderBytes + (sizeof(int) * (Rows + Tokens + _entries)))..]);
        return characters[RangeAt(Numbers.Slice(Rows, Tokens), number)];
    }

    public Occurrences OccurrencesAt(int row)
    {
        var numbers = Numbers;
        return new Occurrences(numbers.Slice(Rows + Tokens, _entries)[RangeAt(numbers[..Rows], row)]);
    }

    /// <summary>The given rows, in the given order, with only their tokens.</summary>
    public AnalyzedTexts Take(ReadOnlySpan<int> rows)
    {
        var writer = new AnalyzedTextsWriter(Field, expectedEntries: (int)((long)_entries * rows.Length / Rows));
        var numbers = new int[Tokens];
        Array.Fill(numbers, -1);
        foreach (var row in rows)
        {
            foreach (var (token, position) in OccurrencesAt(row))
            {
                if (numbers[token] < 0)
                {
                    numbers[token] = writer.AddToken(TokenAt(token));
                }

                writer.AddOccurrence(numbers[token], position);
            }

            writer.EndRow();
        }

        return writer.ToTexts();
    }

    private static Range RangeAt(ReadOnlySpan<int> ends, int index) => (index == 0 ? 0 : ends[index - 1])..ends[index];

    /// <summary>Enumerates the tokens of a row, as their numbers and positions.</summary>
    public ref struct Occurrences(ReadOnlySpan<int> entries)
    {
        private readonly ReadOnlySpan<int> _entries = entries;
        private int _next;
        private int _position;

        public (int Token, int Position) Current { get; private set; }

        public readonly Occurrences GetEnumerator() => this;

        public bool MoveNext()
        {
            if (_next == _entries.Length)
            {
                return false;
            }

            var entry = _entries[_next++];
            int step = (byte)entry;
            if (step == StepWithoutPosition)
            {
                Current = (entry >>> StepBits, TextToken.NoPosition);
                return true;
            }

            _position = step == StepToNextEntry ? _entries[_next++] : _position + step;
            Current = (entry >>> StepBits, _position);
            return true;
        }
    }
}
