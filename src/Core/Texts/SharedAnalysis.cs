using System.Numerics;

namespace MiniMilvus.Core.Texts;

/// <summary>
/// Analyzes each text of a field once, for both BM25 and the text index: it returns the term frequencies, and records the tokens as
/// <see cref="AnalyzedTexts"/>. Not thread-safe.
/// </summary>
/// <param name="characters">The total length of the texts, which sizes the buffers.</param>
internal sealed class SharedAnalysis(FieldId textField, TextAnalyzer analyzer, long characters) : ITokenSink
{
    /// <summary>Larger results are given up. This also keeps token numbers within the bits of an entry.</summary>
    private const int BytesMax = 64 << 20;

    private const int SlotsMin = 16, SlotsMax = 1 << 16, ProbesMax = 8;

    private readonly Slot[] _slots = new Slot[BitOperations.RoundUpToPowerOf2((uint)Math.Clamp(characters / 3, SlotsMin, SlotsMax))];
    private readonly List<string> _tokens = [];
    private readonly List<uint> _hashes = [];
    private AnalyzedTextsWriter? _writer = new(textField, expectedEntries: (int)Math.Min(characters / 5, BytesMax / sizeof(int)));

    /// <summary>Adds a row, and returns its <see cref="TokenCounts"/>.</summary>
    public ReadOnlyMemory<byte> Add(string text)
    {
        _hashes.Clear();
        analyzer.ForIndexing.Feed(text, this);
        foreach (var (term, position) in analyzer.LiteralTerms(text))
        {
            Record(term, TokenCounts.Hash(term), position);
        }

        _writer?.EndRow();
        return TokenCounts.Of(_hashes);
    }

    /// <summary>The tokens of all rows, or null if they are too large.</summary>
    public AnalyzedTexts? ToTexts() => _writer?.Bytes <= BytesMax ? _writer.ToTexts() : null;

    void ITokenSink.Add(string token, uint hash, int position)
    {
        _hashes.Add(hash);
        Record(token, hash, position);
    }

    private void Record(string token, uint hash, int position)
    {
        if (_writer?.Bytes <= BytesMax)
        {
            _writer.AddOccurrence(NumberOf(token, hash, _writer), position);
        }
        else
        {
            _writer = null;
        }
    }

    /// <summary>A token that is not found within a few probes is listed again, so colliding hashes cannot make this slow.</summary>
    private int NumberOf(string token, uint hash, AnalyzedTextsWriter writer)
    {
        var index = 0;
        for (var probe = 0; probe < ProbesMax; probe++)
        {
            index = (int)((hash + probe) & (_slots.Length - 1));
            var slot = _slots[index];
            if (slot.Count == 0)
            {
                break;
            }

            if (slot.Hash == hash && _tokens[slot.Count - 1] == token)
            {
                return slot.Count - 1;
            }
        }

        _tokens.Add(token);
        _slots[index] = new Slot(hash, _tokens.Count);
        return writer.AddToken(token);
    }

    /// <param name="Count">The token's number + 1, or 0 if the slot is free.</param>
    private readonly record struct Slot(uint Hash, int Count);
}
