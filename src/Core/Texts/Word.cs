namespace MiniMilvus.Core.Texts;

/// <summary>The part of a text that a tokenizer found, before any filter. The members are those of <see cref="TextToken"/>.</summary>
internal readonly record struct Word(int Position, int Start, int Length, int PositionLength = 1)
{
    public ReadOnlySpan<char> In(string text) => text.AsSpan(Start, Length);
}
