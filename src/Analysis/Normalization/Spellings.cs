using System.Text.RegularExpressions;

namespace MiniMilvus.Analysis.Normalization;

/// <summary>The spellings that analyzer version 3 treats as equal.</summary>
internal static partial class Spellings
{
    /// <summary>Runs before every tokenizer: NFKC, without invisible characters and optional marks, with one form of each letter.</summary>
    public static CharacterMap Normalized { get; } = new(nameof(Normalized), Normalize, ascii => ascii);

    /// <summary>Full case folding. It also removes the distinctions that capitals lose: Greek accents and the dot of the i.</summary>
    public static CharacterMap CaseFolded { get; } = new(nameof(CaseFolded), FoldCase, ascii => ascii.ToLowerInvariant());

    private static string Normalize(string cluster)
    {
        var decomposed = Symbol().IsMatch(cluster) ? UnicodeTable.Nfd(cluster)
            : HalfSpace().Replace(UnicodeTable.Nfkd(OwnWord().Replace(cluster, " $0 ")), " ");
        return UnicodeTable.Nfc(string.Concat(Optional().Replace(decomposed, "").Select(Unify)))
            // NFKC splits the vowel AM, but the Thai and Lao dictionaries do not.
            .Replace("\u0E4D\u0E32", "\u0E33", StringComparison.Ordinal).Replace("\u0ECD\u0EB2", "\u0EB3", StringComparison.Ordinal);
    }

    private static string Unify(char c) => c switch
    {
        '\u2018' or '\u2019' or '\u02BB' or '\u02BC' or '\u00B4' or '\u2032' or '\u05F3' => "'",
        '\u201C' or '\u201D' or '\u201E' or '\u05F4' => "\"",
        (>= '\u2010' and <= '\u2013') or '\u2212' or '\u05BE' => "-",
        '\u0085' or '\u200B' or '\u2028' or '\u2029' => " ",
        'œ' => "oe",
        'Œ' => "OE",
        '\u0326' => "\u0327", // The Romanian comma below becomes the cedilla that the stemmer expects.
        '\u0671' => "\u0627", // Arabic and Persian alef, yeh, kaf and heh
        '\u0649' or '\u06CC' => "\u064A",
        '\u06A9' => "\u0643",
        '\u0629' or '\u06C1' or '\u06D5' => "\u0647",
        >= '\u1C90' and <= '\u1CBF' => ((char)(c - 0x1C90 + 0x10D0)).ToString(), // Unicode 10 predates Georgian capitals.
        _ => (char.IsDigit(c) ? (char)('0' + (int)char.GetNumericValue(c)) : c).ToString(),
    };

    private static string FoldCase(string cluster)
    {
        var folded = UnicodeTable.FoldCase(UnicodeTable.Nfd(cluster)).Replace('ı', 'i');
        return UnicodeTable.Nfc(LostInCapitals().Replace(folded, ""));
    }

    /// <summary>NFKC would join these to the word before them: "Java™", "1½". CJK symbols and width variants are not exempt.</summary>
    [GeneratedRegex(@"^[\p{S}\u00BC-\u00BE\u2150-\u215F\uFDFA\uFDFB-[\u2E80-\u33FF\uFF00-\uFFEF]]")]
    private static partial Regex Symbol();

    /// <summary>Footnote marks, list numbers and units, as in "report²", "①GDP" and "50㎏". Subscripts belong to their word.</summary>
    [GeneratedRegex(@"[\p{No}\u3371-\u33FF-[\u2080-\u2089]]")]
    private static partial Regex OwnWord();

    /// <summary>Persian separates affixes with a zero-width non-joiner, for which many writers type a space.</summary>
    [GeneratedRegex(@"(?<=\p{IsArabic})\u200C")]
    private static partial Regex HalfSpace();

    [GeneratedRegex("""
          [\p{Cf}\u00AD\u034F\uFE00-\uFE0F-[\u200B]] | \uDB40[\uDC00-\uDDEF]  # soft hyphen, joiners, direction marks, variation selectors
        | [\u0640\u064B-\u065F\u0670]                                         # Arabic tatweel, vowel marks and hamza marks
        | [\u0591-\u05C7-[\p{P}]]                                             # Hebrew points
        | (?<=[еЕ])\u0308 | (?<=[аеиоуыэюяіАЕИОУЫЭЮЯІ])\u0301                 # the dots of ё, and Cyrillic stress marks
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Optional();

    [GeneratedRegex(@"(?<=i)\u0307|(?<=\p{IsGreek})\p{Mn}+")]
    private static partial Regex LostInCapitals();
}
