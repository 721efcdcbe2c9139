using System.Runtime.InteropServices;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Texts;

namespace MiniMilvus.Index.Postings;

/// <summary>Converts texts to the ids of their distinct tokens, for both stored and in-memory postings. Not thread-safe.</summary>
public sealed class TextTerms(TextAnalyzer analyzer, TokenNumbers tokens)
{
    private readonly HashSet<uint> _seen = [];
    private readonly List<SparseElement> _terms = [];

    /// <summary>The terms of a row, each with weight 1. The result is valid until the next call.</summary>
    public ReadOnlySpan<SparseElement> Of(StringColumn texts, int row)
    {
        if (texts.IsNull(row)) return [];
        _seen.Clear();
        _terms.Clear();
        foreach (string token in analyzer.IndexTerms(texts.At(row)))
        {
            uint term = tokens.Add(token);
            if (_seen.Add(term)) _terms.Add(new SparseElement(term, 1));
        }

        return CollectionsMarshal.AsSpan(_terms);
    }
}
