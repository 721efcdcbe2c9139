using System.Text;
using MiniMilvus.Analysis.Tokenizers;
using MiniMilvus.Core.Texts;

namespace MiniMilvus.Analysis.Normalization;

/// <summary>
/// Rewrites a text one cluster (a character and its combining marks) at a time, so that offsets can be mapped back to the original.
/// Thread-safe.
/// </summary>
/// <param name="rewriteAscii">The same mapping for ASCII text, without loading the Unicode table. Must preserve offsets.</param>
internal sealed class CharacterMap(Func<string, string> rewrite, Func<string, string> rewriteAscii)
{
    /// <summary>Normalization sorts the marks of a cluster in quadratic time.</summary>
    private const int ClusterLengthMax = 32;

    private readonly Lazy<string?[]> _cache = new(() => new string?[char.MaxValue + 1]);

    public string Apply(string text) => Ascii.IsValid(text) ? rewriteAscii(text) : Apply(text, origins: null);

    /// <summary>Tokenizes the rewritten text. The offsets of the tokens refer to the original.</summary>
    public IEnumerable<TextToken> Tokenize(string text, Tokenizer tokenizer)
    {
        if (Ascii.IsValid(text))
        {
            return tokenizer(rewriteAscii(text));
        }

        var origins = new List<(int Start, int End)>(text.Length);
        return tokenizer(Apply(text, origins)).Select(token => token with
        {
            Start = origins[token.Start].Start,
            Length = origins[token.Start + token.Length - 1].End - origins[token.Start].Start,
        });
    }

    private string Apply(string text, List<(int Start, int End)>? origins)
    {
        var result = new StringBuilder(text.Length);
        for (int start = 0, end = 0; start < text.Length; start = end)
        {
            do
            {
                end += char.IsSurrogatePair(text, end) ? 2 : 1;
            }
            while (end < text.Length && end - start < ClusterLengthMax && Rune.TryGetRuneAt(text, end, out var next) && IsAttached(next));

            result.Append(end == start + 1 ? Rewrite(text[start]) : rewrite(text[start..end]));
            while (origins?.Count < result.Length)
            {
                origins.Add((start, end));
            }
        }

        return result.ToString();
    }

    private string Rewrite(char single) => _cache.Value[single] ??= rewrite(single.ToString());

    /// <summary>The Thai and Lao vowel AA can be the second half of the vowel AM.</summary>
    private bool IsAttached(Rune rune) => !rune.IsAscii && (rune.Value is 0x0E32 or 0x0EB2
        || UnicodeTable.CombinesBackward(rune.Value) || (rune.IsBmp && Rewrite((char)rune.Value).Length == 0));
}
