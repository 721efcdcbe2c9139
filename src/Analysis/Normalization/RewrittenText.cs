using MiniMilvus.Core.Texts;

namespace MiniMilvus.Analysis.Normalization;

/// <summary>The result of a <see cref="CharacterMap"/>.</summary>
/// <param name="Origins">The range in the original of each character of the text. Null if no offset has changed.</param>
internal sealed record RewrittenText(string Text, List<(int Start, int End)>? Origins)
{
    public IEnumerable<Word> WithOriginalOffsets(IEnumerable<Word> words) => Origins is null ? words : words.Select(word =>
    {
        var (start, length) = OriginOf(word.Start, word.Length);
        return word with { Start = start, Length = length };
    });

    public IEnumerable<TextToken> WithOriginalOffsets(IEnumerable<TextToken> tokens) => Origins is null ? tokens : tokens.Select(token =>
    {
        var (start, length) = OriginOf(token.Start, token.Length);
        return token with { Start = start, Length = length };
    });

    private (int Start, int Length) OriginOf(int start, int length) =>
        (Origins![start].Start, Origins[start + length - 1].End - Origins[start].Start);
}
