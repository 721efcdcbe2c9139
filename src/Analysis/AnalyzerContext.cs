using MiniMilvus.Analysis.Normalization;
using MiniMilvus.Core.Texts;

namespace MiniMilvus.Analysis;

/// <summary>
/// What a component must know about the analyzer that is being built. Filters are created in order, and the tokenizer last.
/// </summary>
internal sealed class AnalyzerContext(int version)
{
    private readonly List<Func<string, string>> _foldings = [];

    public bool Normalizes => version >= AnalyzerVersions.Third;

    /// <summary>A filter folds case, so the tokenizer's dictionary must ignore it.</summary>
    public bool IgnoresCase { get; set; }

    /// <summary>The tokenizer finds words by dictionary, and its positions count characters.</summary>
    public bool UsesDictionary { get; set; }

    /// <summary>Records the mapping of a filter that changes only the spelling of tokens, and returns it.</summary>
    public Func<string, string> AddFolding(Func<string, string> fold)
    {
        _foldings.Add(fold);
        return fold;
    }

    /// <summary>Spells a text as the tokens are spelled after the filters so far.</summary>
    public string Respell(string text) =>
        Normalizes ? _foldings.Aggregate(Spellings.Normalized.Apply(text), (folded, fold) => fold(folded)) : text;
}
