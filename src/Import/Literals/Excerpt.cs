namespace MiniMilvus.Import.Literals;

/// <summary>Quotes the start of a rejected value, which may be megabytes long.</summary>
internal static class Excerpt
{
    private const int LengthMax = 80;

    public static string Of(ReadOnlySpan<char> text) => $"'{Shorten(text, LengthMax)}'";

    public static string Shorten(ReadOnlySpan<char> text, int lengthMax) =>
        text.Length <= lengthMax ? text.ToString() : $"{text[..(char.IsHighSurrogate(text[lengthMax - 1]) ? lengthMax - 1 : lengthMax)]}…";

    public static FormatException Unexpected(string expected, ReadOnlySpan<char> found) => new($"expected {expected}, found {Of(found)}");
}
