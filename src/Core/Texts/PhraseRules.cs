using System.Buffers;
using System.Text;

namespace MiniMilvus.Core.Texts;

/// <summary>
/// Phrase matching for a tokenizer that finds words by dictionary. It can split a phrase differently on its own than within a text:
/// 人民共和国 is two words, but 中华人民共和国 is one. Such a phrase therefore also matches where it occurs literally.
/// </summary>
/// <param name="Words">The analyzer, with the positions that phrases compare.</param>
/// <param name="CharacterTerms">
/// An index term for each character that is split by dictionary. Only a text or phrase that has one is compared literally.
/// </param>
/// <param name="Literal">
/// The form in which a phrase is a substring of the texts that contain it. It neither begins nor ends with an ASCII letter or digit.
/// </param>
public sealed record PhraseRules(TextAnalyzer Words, Func<string, IEnumerable<string>> CharacterTerms, Func<string, string> Literal)
{
    private static readonly SearchValues<char> s_asciiWord =
        SearchValues.Create("0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz");

    /// <summary>Replaces <see cref="Words"/> in a phrase without slop.</summary>
    public TextAnalyzer WordsWithoutSlop { get; init; } = Words;

    /// <summary>
    /// Splits the result of <see cref="Literal"/> into terms, so that a substring is a phrase without slop. A term is a character or an
    /// ASCII word. Like a character term, it begins with a soft hyphen, which is in no normalized token.
    /// </summary>
    internal static IEnumerable<(string Token, int Place)> TermsOf(string literal)
    {
        var place = 0;
        for (var start = 0; start < literal.Length;)
        {
            var length = literal.AsSpan(start).IndexOfAnyExcept(s_asciiWord);
            if (length < 0)
            {
                length = literal.Length - start;
            }
            else if (length == 0)
            {
                _ = Rune.DecodeFromUtf16(literal.AsSpan(start), out _, out length);
            }

            yield return (string.Concat("\u00AD", literal.AsSpan(start, length)), place++);
            start += length;
        }
    }
}
