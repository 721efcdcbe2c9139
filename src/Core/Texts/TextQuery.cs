using System.Collections.Frozen;
using System.Collections.Immutable;

namespace MiniMilvus.Core.Texts;

/// <summary>
/// What the tokens of a text are asked: whether it has so many of some, or those of a phrase, as Milvus's text index answers. Immutable.
/// </summary>
public sealed class TextQuery
{
    private readonly TextAnalyzer _analyzer;
    private readonly FrozenDictionary<string, ImmutableArray<int>> _places;
    private readonly FrozenDictionary<string, int>? _numbers;
    private readonly PhraseWindow? _phrase;
    private readonly Func<string, bool>? _occursIn;
    private readonly int _minimum;

    private TextQuery(TextAnalyzer analyzer, string text, int minimum, long? slop, PhraseRules? rules = null)
    {
        _analyzer = analyzer;
        var tokens = analyzer.ForMatching.Places(text).ToList();
        slop = tokens.Count > 1 ? slop : null; // A phrase of one word is found wherever the word is.
        _places = tokens.GroupBy(t => t.Token, StringComparer.Ordinal)
            .ToFrozenDictionary(g => g.Key, g => g.Select(t => t.Place).ToImmutableArray(), StringComparer.Ordinal);
        Tokens = [.. _places.Select(p => (p.Key, slop is null ? p.Value.Length : 1))];
        Minimum = _minimum = slop is null ? minimum : Tokens.Length;
        if (slop is { } most)
        {
            _numbers = Tokens.Select((t, number) => (t.Token, number)).ToFrozenDictionary(
                t => t.Token, t => t.number, StringComparer.Ordinal);
            _phrase = new PhraseWindow(Tokens.Select(t => _places[t.Token]), most);
            Phrases = [new Phrase(tokens, most)];
        }

        if (rules is not null && _places.Keys.SelectMany(rules.CharacterTerms).Distinct().ToList() is [_, ..] characters)
        {
            var literal = rules.Literal(text);
            _occursIn = other => rules.Literal(other).Contains(literal, StringComparison.Ordinal);
            Phrases = [new Phrase(tokens, slop ?? 0), new Phrase([.. PhraseRules.TermsOf(literal)], slop: 0)];
            Tokens = [.. characters.Select(term => (term, 1))];
            Minimum = Tokens.Length;
        }
    }

    /// <summary>The terms to look up in the index, with their weights. A token that the query names twice counts twice.</summary>
    public ImmutableArray<(string Token, int Count)> Tokens { get; }

    /// <summary>What the tokens that a text has must count together.</summary>
    public int Minimum { get; }

    /// <summary>Whether their order matters too: then only positions, or the text itself, can tell.</summary>
    public bool HasOrder => _phrase is not null || _occursIn is not null;

    /// <summary>If <see cref="HasOrder"/>, a text matches exactly if its index terms contain one of these.</summary>
    internal ImmutableArray<Phrase> Phrases { get; } = [];

    public static TextQuery AnyOf(TextAnalyzer analyzer, string text, int minimum) => new(analyzer, text, Math.Max(1, minimum), null);

    /// <param name="slop">How far apart the tokens may be from where the phrase has them: to swap two neighbors takes 2.</param>
    public static TextQuery Phrase(TextAnalyzer analyzer, string text, long slop)
    {
        var words = slop == 0 ? analyzer.Phrases?.WordsWithoutSlop : analyzer.Phrases?.Words;
        return new TextQuery(words ?? analyzer, text, 1, slop, analyzer.Phrases);
    }

    public bool IsMatch(string text) =>
        _occursIn?.Invoke(text) == true || (_phrase is { } phrase ? HasPhrase(text, phrase) : HasEnough(text));

    private bool HasEnough(string text)
    {
        var count = 0;
        HashSet<string>? seen = null;
        foreach (var token in _analyzer.Tokens(text))
        {
            if (_places.TryGetValue(token, out var places) && (_minimum == 1 || (seen ??= new(StringComparer.Ordinal)).Add(token)))
            {
                count += places.Length;
                if (count >= _minimum)
                {
                    return true;
                }
            }
        }

        return false;
    }

    private bool HasPhrase(string text, PhraseWindow phrase)
    {
        var found = new List<(int Token, int Place)>();
        var (seen, places) = (new HashSet<int>(), 0);
        foreach (var (token, place) in _analyzer.Places(text))
        {
            places = Math.Max(places, place + 1);
            if (_numbers!.TryGetValue(token, out var number))
            {
                found.Add((number, place));
                seen.Add(number);
            }
        }

        return seen.Count == _places.Count && phrase.IsIn(found, places);
    }
}
