using System.Runtime.CompilerServices;
using Lucene.Net.Analysis.Ar;
using Lucene.Net.Analysis.El;
using Lucene.Net.Tartarus.Snowball;
using Lucene.Net.Tartarus.Snowball.Ext;

namespace MiniMilvus.Analysis.Filters;

/// <summary>
/// The stemmers of the languages that Milvus names. Lucene.NET has an older edition of Snowball than Milvus, so four languages are
/// corrected here. For Arabic and Greek it has no Snowball stemmer, and Lucene's own are used.
/// </summary>
internal static class Stemmers
{
    private static readonly Lock s_finnishLock = new();

    private static readonly (string Suffix, string Misspelled, string Stem)[] s_portugueseSuffixes =
        [("ução", "ución", "u"), ("uções", "uciones", "u"), ("logia", "logía", "log"), ("logias", "logías", "log")];

    // Stemmers hold state, so each word gets a new one.
    private static readonly Dictionary<string, Func<string, string>> s_stemmers = new(StringComparer.OrdinalIgnoreCase)
    {
        ["arabic"] = Arabic,
        ["danish"] = word => Stem(new DanishStemmer(), word),
        ["dutch"] = word => Stem(new DutchStemmer(), word),
        ["english"] = word => Stem(new EnglishStemmer(), word),
        ["finnish"] = Finnish,
        ["french"] = word => Stem(new FrenchStemmer(), word),
        ["german"] = German,
        ["greek"] = Greek,
        ["hungarian"] = Hungarian,
        ["italian"] = word => Stem(new ItalianStemmer(), word),
        ["norwegian"] = word => Stem(new NorwegianStemmer(), word),
        ["portuguese"] = Portuguese,
        ["romanian"] = word => Stem(new RomanianStemmer(), word),
        ["russian"] = word => Stem(new RussianStemmer(), word),
        ["spanish"] = word => Stem(new SpanishStemmer(), word),
        ["swedish"] = word => Stem(new SwedishStemmer(), word),
        ["tamil"] = TamilStemmer.Stem,
        ["turkish"] = word => Stem(new TurkishStemmer(), word),
    };

    public static IEnumerable<string> Languages => s_stemmers.Keys;

    public static Func<string, string> Of(AnalyzerOptions language, AnalyzerContext context) =>
        context.IgnoresCase && s_stemmers.Comparer.Equals(language.AsText(), "turkish") ? FoldedTurkish
        : s_stemmers.GetValueOrDefault(language.AsText()) ?? throw language.Unsupported("language", language.AsText(), Languages);

    private static string Stem(SnowballProgram stemmer, string word)
    {
        stemmer.SetCurrent(word);
        stemmer.Stem();
        return stemmer.Current;
    }

    /// <summary>Lucene.NET evaluates some suffix conditions on one static instance, so only that instance stems correctly.</summary>
    private static string Finnish(string word)
    {
        lock (s_finnishLock)
        {
            return Stem(SharedInstance(null), word);
        }

        [UnsafeAccessor(UnsafeAccessorKind.StaticField, Name = "methodObject")]
        static extern ref FinnishStemmer SharedInstance(FinnishStemmer? type);
    }

    /// <summary>Adds the rule that gives "Ergebnisse" the stem of "Ergebnis".</summary>
    private static string German(string word)
    {
        var stem = Stem(new GermanStemmer(), word);
        var suffix = word.Replace("ß", "ss", StringComparison.Ordinal).AsSpan(stem.Length);
        return stem.EndsWith("niss", StringComparison.Ordinal) && suffix is "e" or "en" or "es" ? stem[..^1] : stem;
    }

    /// <summary>The old edition expects the Latin-1 substitutes for ő and ű.</summary>
    private static string Hungarian(string word) =>
        Stem(new HungarianStemmer(), word.Replace('ő', 'õ').Replace('ű', 'û')).Replace('õ', 'ő').Replace('û', 'ű');

    /// <summary>The old edition spells four suffixes as in Spanish.</summary>
    private static string Portuguese(string word)
    {
        foreach (var (suffix, misspelled, stem) in s_portugueseSuffixes.Where(s => word.EndsWith(s.Suffix, StringComparison.Ordinal)))
        {
            var root = word[..^suffix.Length];
            if (Stem(new PortugueseStemmer(), root + misspelled) == root + stem)
            {
                return root + stem;
            }
        }

        return Stem(new PortugueseStemmer(), word);
    }

    /// <summary>The i of a loanword such as "parti" is taken for a suffix, so the stem of "partiler" must lose it too.</summary>
    private static string FoldedTurkish(string word) =>
        StemByHarmony(word) is var stem && stem.EndsWith('i') ? StemByHarmony(stem) : stem;

    /// <summary>
    /// Case folding merges ı with i, but the stemmer checks vowel harmony. An i is read as ı if the next other vowel, or else the last one,
    /// is a back vowel. The suffix -ki never changes.
    /// </summary>
    private static string StemByHarmony(string word)
    {
        const string Back = "aou", Vowels = Back + "eöü";
        var letters = word.ToCharArray();
        var vowel = word.LastOrDefault(Vowels.Contains);
        for (var at = letters.Length - 1; at >= 0; at--)
        {
            vowel = Vowels.Contains(word[at], StringComparison.Ordinal) ? word[at] : vowel;
            if (word[at] == 'i' && Back.Contains(vowel, StringComparison.Ordinal) && word.AsSpan(0, at) is not [.., 'd' or 't', 'a', 'k'])
            {
                letters[at] = 'ı';
            }
        }

        return Stem(new TurkishStemmer(), new string(letters)).Replace('ı', 'i');
    }

    private static string Arabic(string word)
    {
        var letters = word.ToCharArray();
        return new string(letters, 0, new ArabicStemmer().Stem(letters, new ArabicNormalizer().Normalize(letters, letters.Length)));
    }

    /// <summary>Folds case and accents as GreekLowerCaseFilter does. That class throws under invariant globalization.</summary>
    private static string Greek(string word)
    {
        const string Marked = "άέήίϊΐύϋΰόώς\u03A2", Plain = "αεηιιιυυυοωσς";
        var letters = word.ToLowerInvariant()
            .Select(letter => Marked.IndexOf(letter, StringComparison.Ordinal) is >= 0 and var at ? Plain[at] : letter).ToArray();
        return new string(letters, 0, new GreekStemmer().Stem(letters, letters.Length));
    }
}
