using System.Globalization;

namespace MiniMilvus.Analysis.Normalization;

/// <summary>
/// Normalization (UAX #15) and case folding by Unicode 10. .NET's results depend on the host's ICU version, and ICU4N takes 10 MB, so the
/// data is in unicode.txt. A test generates that file from ICU4N and compares the results.
/// </summary>
internal static class UnicodeTable
{
    // A Hangul syllable is computed from its leading consonant, vowel and optional trailing consonant.
    private const int Syllable = 0xAC00, Lead = 0x1100, Vowel = 0x1161, Trail = 0x11A7, Leads = 19, Vowels = 21, Trails = 28;

    private static readonly Dictionary<int, Character> s_characters = Load();
    private static readonly Dictionary<(int, int), int> s_composites =
        s_characters.Where(c => c.Value.Pair is not null).ToDictionary(c => (c.Value.Pair![0], c.Value.Pair[1]), c => c.Key);

    public static string Nfd(string text) => TextOf(Decompose(text, c => c.Canonical));

    public static string Nfkd(string text) => TextOf(Decompose(text, c => c.Compatible ?? c.Canonical));

    public static string Nfc(string text)
    {
        var (result, starter) = (new List<int>(), -1);
        foreach (var code in Decompose(text, c => c.Canonical))
        {
            var isReachable = starter >= 0 && (starter == result.Count - 1 || ClassOf(result[^1]) < ClassOf(code));
            if (isReachable && Compose(result[starter], code) is > 0 and var composite)
            {
                result[starter] = composite;
                continue;
            }

            starter = ClassOf(code) == 0 ? result.Count : starter;
            result.Add(code);
        }

        return TextOf(result);
    }

    public static string FoldCase(string text) => TextOf(CodePoints(text).SelectMany(code => Find(code)?.Folded ?? [code]));

    /// <summary>Whether NFKC may combine or reorder this character with the one before it.</summary>
    public static bool CombinesBackward(int code) => Find(code) is { CombinesBackward: true };

    private static List<int> Decompose(string text, Func<Character, int[]?> mapping)
    {
        var result = new List<int>();
        foreach (var code in CodePoints(text).SelectMany(c => IsSyllable(c) ? Split(c) : Find(c) is { } row ? mapping(row) ?? [c] : [c]))
        {
            // Consecutive marks are sorted by class.
            var (at, rank) = (result.Count, ClassOf(code));
            while (rank > 0 && at > 0 && ClassOf(result[at - 1]) > rank)
            {
                at--;
            }

            result.Insert(at, code);
        }

        return result;
    }

    private static int[] Split(int syllable)
    {
        var (pair, trail) = Math.DivRem(syllable - Syllable, Trails);
        int[] letters = [Lead + (pair / Vowels), Vowel + (pair % Vowels)];
        return trail == 0 ? letters : [.. letters, Trail + trail];
    }

    /// <summary>0 if the two characters have no composite.</summary>
    private static int Compose(int first, int second) => (first - Lead, second - Vowel, second - Trail) switch
    {
        (var lead and >= 0 and < Leads, var vowel and >= 0 and < Vowels, _) => Syllable + (((lead * Vowels) + vowel) * Trails),
        (_, _, var trail and > 0 and < Trails) when IsSyllable(first) && (first - Syllable) % Trails == 0 => first + trail,
        _ => s_composites.GetValueOrDefault((first, second)),
    };

    private static bool IsSyllable(int code) => code is >= Syllable and < Syllable + (Leads * Vowels * Trails);

    private static Character? Find(int code) => s_characters.GetValueOrDefault(code);

    private static int ClassOf(int code) => Find(code)?.CombiningClass ?? 0;

    /// <summary>Unlike <see cref="string.EnumerateRunes"/>, keeps unpaired surrogates.</summary>
    private static IEnumerable<int> CodePoints(string text)
    {
        for (var at = 0; at < text.Length; at++)
        {
            yield return char.IsSurrogatePair(text, at) ? char.ConvertToUtf32(text, at++) : text[at];
        }
    }

    private static string TextOf(IEnumerable<int> codes) =>
        string.Concat(codes.Select(code => code > char.MaxValue ? char.ConvertFromUtf32(code) : ((char)code).ToString()));

    private static Dictionary<int, Character> Load()
    {
        using var reader = new StreamReader(typeof(UnicodeTable).Assembly.GetManifestResourceStream("unicode.txt")!);
        return reader.ReadToEnd().Split('\n').Where(line => line is [not '#', ..]).Select(line => line.Split(';')).ToDictionary(
            c => Hex(c[0]), c => new Character(Hex(c[1]), c[2] == "1", Codes(c[3]), Codes(c[4]), Codes(c[5]), Codes(c[6])));

        static int Hex(string number) => int.Parse(number, NumberStyles.HexNumber, CultureInfo.InvariantCulture);

        static int[]? Codes(string column) => column.Length == 0 ? null : Array.ConvertAll(column.Split(' '), Hex);
    }

    /// <param name="Pair">The two characters that NFC composes into this one.</param>
    private sealed record Character(
        int CombiningClass, bool CombinesBackward, int[]? Canonical, int[]? Compatible, int[]? Folded, int[]? Pair);
}
