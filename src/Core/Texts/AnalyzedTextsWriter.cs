using System.Buffers;
using System.Runtime.InteropServices;
using static MiniMilvus.Core.Texts.AnalyzedTexts;

namespace MiniMilvus.Core.Texts;

/// <summary>Encodes <see cref="AnalyzedTexts"/>, row by row. Not thread-safe.</summary>
internal sealed class AnalyzedTextsWriter(FieldId textField, int expectedEntries)
{
    private readonly List<int> _rowEnds = [];
    private readonly List<int> _tokenEnds = [];
    private readonly List<int> _entries = new(expectedEntries);
    private readonly List<char> _characters = [];
    private int _position;

    public long Bytes =>
        HeaderBytes + (sizeof(int) * ((long)_rowEnds.Count + _tokenEnds.Count + _entries.Count)) + (sizeof(char) * (long)_characters.Count);

    /// <summary>Appends to the token list, and returns the token's number.</summary>
    public int AddToken(ReadOnlySpan<char> token)
    {
        _characters.AddRange(token);
        _tokenEnds.Add(_characters.Count);
        return _tokenEnds.Count - 1;
    }

    public void AddOccurrence(int token, int position)
    {
        if (position == TextToken.NoPosition)
        {
            _entries.Add((token << StepBits) | StepWithoutPosition);
            return;
        }

        var step = position - _position;
        _position = position;
        if (step is >= 0 and < StepWithoutPosition)
        {
            _entries.Add((token << StepBits) | step);
            return;
        }

        _entries.Add((token << StepBits) | StepToNextEntry);
        _entries.Add(position);
    }

    public void EndRow()
    {
        _rowEnds.Add(_entries.Count);
        _position = 0;
    }

    public AnalyzedTexts ToTexts()
    {
        var to = new ArrayBufferWriter<byte>(checked((int)Bytes));
        to.Write(MemoryMarshal.AsBytes((ReadOnlySpan<long>)[textField.Value]));
        to.Write(MemoryMarshal.AsBytes((ReadOnlySpan<int>)[_rowEnds.Count, _tokenEnds.Count, _entries.Count, _characters.Count]));
        to.Write<byte>(MemoryMarshal.AsBytes(CollectionsMarshal.AsSpan(_rowEnds)));
        to.Write<byte>(MemoryMarshal.AsBytes(CollectionsMarshal.AsSpan(_tokenEnds)));
        to.Write<byte>(MemoryMarshal.AsBytes(CollectionsMarshal.AsSpan(_entries)));
        to.Write<byte>(MemoryMarshal.AsBytes(CollectionsMarshal.AsSpan(_characters)));
        var bytes = to.WrittenMemory;
        return Decode(ref bytes);
    }
}
