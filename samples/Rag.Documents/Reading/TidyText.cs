using System.Text;

namespace MiniMilvus.Rag.Reading;

/// <summary>
/// Text as people read it: one kind of space, no invisible characters, whole letters. Line ends stay, so that lines can be counted.
/// </summary>
internal static class TidyText
{
    private static readonly string[] Ligatures = ["ff", "fi", "fl", "ffi", "ffl", "st", "st"];

    public static string Clean(string text)
    {
        var clean = new StringBuilder(text.Length);
        foreach (var c in text)
        {
            if (c == '\n')
            {
                TrimSpace(clean);
                clean.Append('\n');
            }
            else if (char.IsWhiteSpace(c) || c == '\0')
            {
                if (clean.Length > 0 && clean[^1] is not (' ' or '\n'))
                {
                    clean.Append(' ');
                }
            }
            else
            {
                Append(clean, c);
            }
        }
        return clean.ToString().Trim();
    }

    /// <summary>For code: spaces and tabs keep their number.</summary>
    public static string CleanCode(string text)
    {
        var clean = new StringBuilder(text.Length);
        foreach (var c in text)
        {
            Append(clean, c == '\0' ? ' ' : c);
        }
        return clean.ToString().Trim('\n').TrimEnd();
    }

    /// <summary>Converts the digits and signs of raised text to Unicode superscripts, so that 10⁵ does not read as 105.</summary>
    public static string Superscript(string text) =>
        string.Concat(text.Select(c => "0123456789+-−–".IndexOf(c, StringComparison.Ordinal) is >= 0 and var i ? "⁰¹²³⁴⁵⁶⁷⁸⁹⁺⁻⁻⁻"[i] : c));

    private static void Append(StringBuilder clean, char c)
    {
        if (c is >= '\uFB00' and <= '\uFB06')
        {
            clean.Append(Ligatures[c - '\uFB00']);
        }
        else if (c is '\u200C' or '\u200D')
        {
            // Between Latin letters they are left over from typesetting; emoji and many scripts are another word without them.
            _ = clean.Length > 0 && clean[^1] >= '\u0600' ? clean.Append(c) : clean;
        }
        else if (c is not ('\u00AD' or '\u200B' or '\u2060' or '\uFEFF'))
        {
            clean.AppendComposed(c);
        }
    }

    private static void TrimSpace(StringBuilder text)
    {
        while (text.Length > 0 && text[^1] == ' ')
        {
            text.Length--;
        }
    }
}
