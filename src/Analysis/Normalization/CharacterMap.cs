using System.Text;
using MiniMilvus.Core.Texts;

namespace MiniMilvus.Analysis.Normalization;

/// <summary>
/// Rewrites a text one cluster (a character and its combining marks) at a time, so that offsets can be mapped back to the original.
/// Thread-safe.
/// </summary>
/// <param name="name">Identifies the mapping in the <see cref="WordCache"/>.</param>
/// <param name="rewriteAscii">The same mapping for ASCII text, without loading the Unicode table. Must preserve offsets.</param>
internal sealed class CharacterMap(string name, Func<string, string> rewrite, Func<string, string> rewriteAscii)
{
    /// <summary>Normalization sorts the marks of a cluster in quadratic time.</summary>
    private const int ClusterLengthMax = 32;

    private readonly Lazy<Character?[]> _characters = new(() => new Character?[char.MaxValue + 1]);
    private readonly WordCache _clusters = new(name, cluster => [rewrite(cluster)]);

    /// <summary>For each character that is known to map to one character, that character. Otherwise 0.</summary>
    private readonly Lazy<char[]> _replacements = new(() => new char[char.MaxValue + 1]);

    public string Apply(string text) => Ascii.IsValid(text) ? rewriteAscii(text) : Rewrite(text).Text;

    public RewrittenText Rewrite(string text)
    {
        if (Ascii.IsValid(text))
        {
            return new RewrittenText(rewriteAscii(text), Origins: null);
        }

        if (RewriteOneToOne(text) is { } rewritten)
        {
            return new RewrittenText(rewritten, Origins: null);
        }

        var result = new StringBuilder(text.Length);
        List<(int Start, int End)>? origins = null;
        for (int start = 0, end = 0; start < text.Length; start = end)
        {
            do
            {
                end += char.IsHighSurrogate(text[end]) && char.IsSurrogatePair(text, end) ? 2 : 1;
            }
            while (end < text.Length && end - start < ClusterLengthMax && IsAttached(text, end));

            var cluster = end == start + 1 ? Describe(text[start]).Rewritten : _clusters.TokensOf(text, start, end - start)[0];
            if (origins is null && (end != start + 1 || cluster.Length != 1))
            {
                origins = new List<(int Start, int End)>(text.Length);
                origins.AddRange(Enumerable.Range(0, start).Select(at => (at, at + 1)));
            }

            result.Append(cluster);
            while (origins?.Count < result.Length)
            {
                origins.Add((start, end));
            }
        }

        return new RewrittenText(result.ToString(), origins);
    }

    /// <summary>Null unless each character is a cluster and maps to one character, as in most texts.</summary>
    private string? RewriteOneToOne(string text)
    {
        var replacements = _replacements.Value;
        var isChanged = false;
        foreach (var character in text)
        {
            if (replacements[character] == 0)
            {
                if (char.IsSurrogate(character) || Describe(character) is not { IsAttached: false, Rewritten: [var replacement] })
                {
                    return null;
                }

                replacements[character] = replacement;
            }

            isChanged |= replacements[character] != character;
        }

        return !isChanged ? text : string.Create(text.Length, (text, replacements), static (result, state) =>
        {
            for (var at = 0; at < result.Length; at++)
            {
                result[at] = state.replacements[state.text[at]];
            }
        });
    }

    private bool IsAttached(string text, int at) => char.IsSurrogate(text[at])
        ? Rune.TryGetRuneAt(text, at, out var rune) && UnicodeTable.CombinesBackward(rune.Value)
        : !char.IsAscii(text[at]) && Describe(text[at]).IsAttached;

    private Character Describe(char single) => _characters.Value[single] ??= Create(single);

    private Character Create(char single)
    {
        var rewritten = rewrite(single.ToString());

        // The Thai and Lao vowel AA can be the second half of the vowel AM.
        return new Character(rewritten, single is '\u0E32' or '\u0EB2' || UnicodeTable.CombinesBackward(single) || rewritten.Length == 0);
    }

    /// <param name="IsAttached">Whether it belongs to the cluster of the character before it.</param>
    private sealed record Character(string Rewritten, bool IsAttached);
}
