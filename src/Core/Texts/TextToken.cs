namespace MiniMilvus.Core.Texts;

/// <summary>A token and the part of the text that it came from. Tokens may overlap and need not be ordered by position.</summary>
/// <param name="Position">What phrase_match compares. A token that a filter drops leaves a gap.</param>
/// <param name="Start">Offset in the text, in UTF-16 code units.</param>
/// <param name="Length">Length in the text, before any filter changed the token.</param>
/// <param name="PositionLength">The number of positions that the token covers.</param>
public readonly record struct TextToken(string Text, int Position, int Start, int Length, int PositionLength = 1)
{
    /// <summary>The position of a token of <see cref="TextAnalyzer.ForIndexing"/> that phrases ignore.</summary>
    internal const int NoPosition = -1;
}
