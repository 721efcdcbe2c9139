using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Core.Texts;

/// <summary>Converts a text to the tokens that are indexed and searched. Immutable and thread-safe.</summary>
/// <param name="analyze">A tokenizer followed by its filters. Must be thread-safe.</param>
public sealed class TextAnalyzer(Func<string, IEnumerable<TextToken>> analyze)
{
    /// <summary>
    /// The analyzer of a field of analyzer version 1. Throws NotSupported for parameters that this version lacks, and for fields of
    /// later versions, which need the libraries of the Analysis project.
    /// </summary>
    public static TextAnalyzer Of(FieldSchema field) => field.AnalyzerVersion <= AnalyzerVersions.First
        ? new TextAnalyzer(Version1Analyzer.Of(field).Analyze)
        : throw MiniMilvusException.Invalid(ErrorReason.NotSupported,
            $"field '{field.Name}': expected analyzer version {AnalyzerVersions.First}, found {field.AnalyzerVersion}");

    /// <summary>Null if phrases simply compare the positions of the tokens.</summary>
    public PhraseRules? Phrases { get; init; }

    /// <summary>The analyzer of BM25 queries. It may emit only some of the tokens that a stored text would have.</summary>
    internal TextAnalyzer ForRanking { get => field ?? this; init; }

    /// <summary>Likewise, the analyzer of text_match queries.</summary>
    internal TextAnalyzer ForMatching { get => field ?? this; init; }

    /// <summary>The same tokens, with the positions that phrases compare, so that an index needs only one analysis.</summary>
    internal TextAnalyzer ForIndexing { get => field ?? this; init; }

    /// <summary>Whether the tokens of ASCII text are exactly its runs of letters and digits, in lowercase.</summary>
    internal bool IsStandard { get; init; }

    /// <summary>Passes the tokens of a text to a sink. An analyzer sets this if it has their hashes cached.</summary>
    internal Action<string, ITokenSink> Feed { get => field ?? HashEachToken; init; }

    public IEnumerable<TextToken> Analyze(string text) => analyze(text);

    public IEnumerable<string> Tokens(string text) => analyze(text).Select(t => t.Text);

    /// <summary>The tokens with their positions.</summary>
    public IEnumerable<(string Token, int Place)> Places(string text) => analyze(text).Select(t => (t.Text, t.Position));

    /// <summary>The terms that a text index holds besides the tokens of <see cref="ForIndexing"/>.</summary>
    internal IEnumerable<(string Token, int Place)> LiteralTerms(string text) =>
        Phrases is { } rules && rules.CharacterTerms(text).Any() ? PhraseRules.TermsOf(rules.Literal(text)) : [];

    private void HashEachToken(string text, ITokenSink sink)
    {
        foreach (var token in analyze(text))
        {
            sink.Add(token.Text, TokenCounts.Hash(token.Text), token.Position);
        }
    }
}
