using System.Text;
using System.Text.RegularExpressions;
using UtfUnknown;

namespace MiniMilvus.Rag.Reading;

/// <summary>
/// Identifies the code page of text that is not Unicode. A statistical detector needs several sentences, so Latin code pages are
/// compared by spelling: the right one yields the letters of one language, in positions where that language has them.
/// </summary>
internal static partial class LegacyEncoding
{
    private const double PlausibleMin = 0.85, ConfidenceMin = 0.5, NonLatinMax = 0.5;
    private const int SampleBytesMax = 64 * 1024, DetectorBytesMin = 16;
    private const int Baltic = 1257;
    private const string Western = "äöüßéèêëàáâãåæøçñíìîïóòôõúùûœ";
    private const string OneLetterWords = "àèéåöøáíő";
    private const string Signs = "€£¥¢§°ºª©®™…–—‘’´“”„‚•·«»¿¡½¼¾²³±×÷µ\u00A0";

    /// <summary>Windows-1252 is first and wins ties, because it is by far the most common.</summary>
    private static readonly (int CodePage, string Letters)[] Alphabets =
    [
        (1252, Western + "šž"), (850, Western), (10000, Western),
        .. new[] { "ąćęłńóśźż", "áčďéěíňóřšťúůýž", "áäčďéíĺľňóôŕšťúýž", "áéíóöőúüű", "čćđšž", "ăâîşţ" }
            .SelectMany(letters => new[] { (1250, letters), (28592, letters) }),
        (1254, "âçğıİîöşûü"), (Baltic, "ąčęėįšųūž"), (Baltic, "āčēģīķļņšūž"), (Baltic, "äöõüšž"), (1252, "áðéíóúýþæö"),
    ];

    /// <returns>Null if the bytes do not identify a code page.</returns>
    public static Encoding? Detect(byte[] bytes)
    {
        var start = Math.Max(0, bytes.AsSpan().IndexOfAnyInRange((byte)0x80, (byte)0xFF) - 1024);
        var sample = bytes[start..Math.Min(bytes.Length, start + SampleBytesMax)];
        var candidates = Alphabets.Select(a => Try(sample, a.CodePage, a.Letters)).ToList();
        if (CommonShiftJis().IsMatch(Encoding.Latin1.GetString(sample)))
        {
            var shiftJis = Encoding.GetEncoding("shift_jis");
            candidates.Add((shiftJis, shiftJis.GetString(sample), 1));
        }
        var score = candidates.Max(c => c.Score);
        var best = candidates.Where(c => c.Score == score).DistinctBy(c => c.Text).ToList();
        if (score >= PlausibleMin && (best.Count == 1 || candidates[0].Score == score))
        {
            return best[0].Encoding;
        }
        if (sample.Count(b => b >= 0x80) < DetectorBytesMin
            || CharsetDetector.DetectFromBytes(sample).Detected is not { Encoding: { } guess, Confidence: var confidence })
        {
            return null;
        }
        var text = guess.GetString(sample);
        var isAccepted = score >= PlausibleMin ? best.Exists(c => c.Text == text)
            : confidence >= ConfidenceMin || (guess.IsSingleByte && score < NonLatinMax);
        return isAccepted ? guess : null;
    }

    /// <summary>The score is the share of non-ASCII characters that are plausible.</summary>
    private static (Encoding Encoding, string Text, double Score) Try(byte[] bytes, int codePage, string letters)
    {
        var encoding = Encoding.GetEncoding(codePage);
        var text = encoding.GetString(bytes);
        var (seen, plausible, words) = (0, 0, 0);
        for (var i = 0; i < text.Length; i++)
        {
            if (char.IsAscii(text[i]))
            {
                continue;
            }
            seen++;
            var (before, after) = (i > 0 && char.IsLetter(text[i - 1]), i + 1 < text.Length && char.IsLetter(text[i + 1]));
            var lower = char.ToLowerInvariant(text[i]);
            words += letters.Contains(lower) && OneLetterWords.Contains(lower) && !before && !after ? 1 : 0;
            var fits = letters.Contains(lower) ? IsNearAscii(text, i, -1) || IsNearAscii(text, i, 1)
                : Signs.Contains(text[i]) && (!(before && after) || text[i] is '’' or '´' or '–' or '—' or '…' or '·' or '\u00A0');
            // Estonian uses õ freely, but Portuguese only before e.
            plausible += fits && ((codePage, lower) is (Baltic, 'õ') || !Misspelling().IsMatch(text, i)) ? 1 : 0;
        }
        return (encoding, text, plausible == 0 && codePage != 1252 ? 0 : (double)(plausible + words) / Math.Max(1, seen));
    }

    // Words of other scripts contain no ASCII letters, whichever code page decodes them.
    private static bool IsNearAscii(string text, int at, int step)
    {
        for (var i = at + step; i >= 0 && i < text.Length && Math.Abs(i - at) <= 3 && char.IsLetter(text[i]); i += step)
        {
            if (char.IsAscii(text[i]))
            {
                return true;
            }
        }
        return false;
    }

    // Typical results of the wrong code page: "Gdañsk", "Pawe³", "£om¿a", "Dvoøák", "mìsto", "Gyõr", "Ayþe".
    [GeneratedRegex(
        @"\G((?<=\p{Ll})\p{Lu}|(?<=\p{L}{2})(?<!m)[³º¾]|[£³ºª¾©®™]\p{Ll}|(?<=\p{L})[¿¡±]|[¢-¥±-º¼-¾][¡-ÿ]|(?<=[¡-ÿ])[¢-¥±-º¼-¾]"
        + @"|(?i:ñ(?![aeiouáéíóú])|[èì][aeiouáíý]|(?<=[aeo])è|[ìù]\p{L}|ø[áí]|(?<=[aeiouy])æ\b|œ(?![uid])|õ(?!e)"
        + @"|(?<=[iwzk])ê|ã[^oeism\W]|(?<=\p{L})þ))")]
    private static partial Regex Misspelling();

    // Only ASCII, kana and level 1 kanji, with at least one pair of them. Other East Asian encodings rarely use these lead bytes.
    [GeneratedRegex(@"\A(?=[\s\S]*?([\x81-\x98][\x40-\xFC]){2})(?>[\x00-\x7F]+|[\x81-\x83\x88-\x98][\x40-\x7E\x80-\xFC])*\z")]
    private static partial Regex CommonShiftJis();
}
