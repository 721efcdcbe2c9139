using System.Collections.Frozen;

namespace MiniMilvus.Rag.Passages;

/// <summary>Splits text into sentences. Abbreviations and ordinals such as "e.g.", "z. B.", "3. Mai" and "No. 5" do not end one.</summary>
internal static class Sentences
{
    private static readonly FrozenSet<string> Abbreviations = new[]
    {
        "e.g", "i.e", "etc", "vs", "cf", "fig", "no", "nos", "approx", "dr", "mr", "mrs", "ms", "prof", "st", "dept", "ext", "tel", "incl",
        "excl", "min", "max", "resp", "vol", "pp", "p", "z", "b", "z.b", "i.d.r", "d", "h", "d.h", "bzw", "ca", "nr", "usw", "evtl", "inkl",
        "zzgl", "ggf", "vgl", "abs", "art", "hr", "fr", "s", "u", "a", "u.a", "o", "i", "mind",
        "mio", "mrd", "tsd", "e", "sr", "sra", "mme",
        "jan", "feb", "mar", "apr", "jun", "jul", "aug", "sep", "sept", "oct", "okt", "nov", "dec", "dez",
    }.ToFrozenSet(StringComparer.OrdinalIgnoreCase);

    // "That is what pilots do." ends with a word, not with a Thursday.
    private static readonly FrozenSet<string> Weekdays = new[] { "Mo", "Di", "Mi", "Do", "Sa", "So" }.ToFrozenSet(StringComparer.Ordinal);

    // Abbreviations before a number or a code only: "No. 5", "no. LX-48" and "Uplift Ltd. 11,750", but "He said no."
    private static readonly FrozenSet<string> BeforeNumbers =
        new[] { "no", "art", "ltd", "inc", "co" }.ToFrozenSet(StringComparer.OrdinalIgnoreCase);

    // "am 3. Mai", "im 2. Stock": after these a number with a dot is an ordinal.
    private static readonly FrozenSet<string> BeforeOrdinals = new[]
    {
        "am", "im", "der", "die", "das", "dem", "den", "des", "vom", "zum", "zur", "bis", "ab", "seit", "jeden", "jedem", "und",
        "ein", "eine", "einen", "jede", "jedes",
    }.ToFrozenSet(StringComparer.OrdinalIgnoreCase);

    private static readonly string[] Months =
        ["Jan", "Feb", "Mär", "Apr", "Mai", "Jun", "Jul", "Aug", "Sep", "Okt", "Nov", "Dez"];

    /// <summary>The sentences between two offsets, without the space around them.</summary>
    public static IEnumerable<(int Start, int Length)> Split(string text, int start, int length)
    {
        var end = start + length;
        var from = start;
        for (var i = start; i < end; i++)
        {
            // These marks are unambiguous, and Chinese and Japanese put no space after them.
            if (text[i] is '。' or '！' or '？' or '।')
            {
                while (i + 1 < end && text[i + 1] is '。' or '！' or '？' or '”' or '’' or '」' or '』' or '）' or '》')
                {
                    i++;
                }
                yield return Trim(text, from, i + 1);
                from = i + 1;
                continue;
            }
            if (text[i] is not ('.' or '!' or '?' or '…'))
            {
                continue;
            }
            var after = i + 1;
            while (after < end && text[after] is '.' or '!' or '?' or '"' or '\'' or ')' or ']' or '”' or '“' or '’' or '»' or '«')
            {
                after++;
            }
            if (after < end && char.IsWhiteSpace(text[after]) && Begins(text, after, end)
                && !(text[i] == '.' && IsInside(text, from, i, after, end)))
            {
                yield return Trim(text, from, after);
                from = after;
            }
            i = after - 1;
        }
        if (Trim(text, from, end) is { Length: > 0 } rest)
        {
            yield return rest;
        }
    }

    private static (int Start, int Length) Trim(string text, int start, int end)
    {
        while (start < end && char.IsWhiteSpace(text[start]))
        {
            start++;
        }
        while (end > start && char.IsWhiteSpace(text[end - 1]))
        {
            end--;
        }
        return (start, end - start);
    }

    private static bool Begins(string text, int at, int end)
    {
        while (at < end && char.IsWhiteSpace(text[at]))
        {
            at++;
        }
        // "iPhones" and "eBay" can begin a sentence, too.
        return at >= end || !char.IsLower(text[at]) || (at + 1 < end && char.IsUpper(text[at + 1]));
    }

    private static bool IsInside(string text, int from, int dot, int after, int end)
    {
        var wordStart = dot;
        while (wordStart > from && (char.IsLetterOrDigit(text[wordStart - 1]) || text[wordStart - 1] == '.'))
        {
            wordStart--;
        }
        var word = text.AsSpan(wordStart, dot - wordStart);
        if (word.Length is 1 or 2 && char.IsDigit(word[0]) && char.IsDigit(word[^1]))
        {
            return IsOrdinal(text, from, wordStart, after, end);
        }
        if (BeforeNumbers.GetAlternateLookup<ReadOnlySpan<char>>().Contains(word))
        {
            return IsBeforeNumber(text, after, end) || IsBeforeCode(text, after, end);
        }
        return (word.Length == 1 && char.IsUpper(word[0]) && !IsEndOfClub(text.AsSpan(from, dot - from))) || IsInitials(word)
            || (IsStreet(word) && IsBeforeNumber(text, after, end))
            || Weekdays.GetAlternateLookup<ReadOnlySpan<char>>().Contains(word)
            || Abbreviations.GetAlternateLookup<ReadOnlySpan<char>>().Contains(word);
    }

    private static bool IsBeforeNumber(string text, int after, int end) =>
        text.AsSpan(after, end - after).TrimStart() is [>= '0' and <= '9', ..];

    private static bool IsBeforeCode(string text, int after, int end) =>
        text.AsSpan(after, end - after).TrimStart() is [>= 'A' and <= 'Z', (>= 'A' and <= 'Z') or (>= '0' and <= '9') or '-', ..];

    /// <summary>"Ruderclub Nordhafen e. V."</summary>
    private static bool IsEndOfClub(ReadOnlySpan<char> text) => text.EndsWith(" e. V", StringComparison.Ordinal);

    /// <summary>"Hauptstr. 12".</summary>
    private static bool IsStreet(ReadOnlySpan<char> word) => word.EndsWith("str", StringComparison.OrdinalIgnoreCase);

    /// <summary>"J.K. Rowling".</summary>
    private static bool IsInitials(ReadOnlySpan<char> word)
    {
        if (word.Length < 3 || word.Length % 2 == 0 || word is "A.M" or "P.M")
        {
            return false;
        }
        for (var i = 0; i < word.Length; i++)
        {
            if (i % 2 == 0 ? !char.IsUpper(word[i]) : word[i] != '.')
            {
                return false;
            }
        }
        return true;
    }

    private static bool IsOrdinal(string text, int from, int numberStart, int after, int end)
    {
        var next = text.AsSpan(after, end - after).TrimStart();
        foreach (var month in Months)
        {
            if (next.StartsWith(month, StringComparison.Ordinal))
            {
                return true;
            }
        }
        var before = text.AsSpan(from, numberStart - from).TrimEnd();
        // A number that begins the text is that of a list item. "Marta Holm (4. Etage)" has an ordinal, too.
        return before is [] or [.., '(']
            || BeforeOrdinals.GetAlternateLookup<ReadOnlySpan<char>>().Contains(before[(before.LastIndexOf(' ') + 1)..]);
    }
}
