using System.Collections.Frozen;
using System.Text;
using Lucene.Net.Analysis.Core;
using Lucene.Net.Analysis.Snowball;
using Lucene.Net.Analysis.Util;
using Lucene.Net.Util;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Analysis.Filters;

/// <summary>The built-in stop lists: Lucene's for English and Snowball's for the other languages, as in Milvus.</summary>
internal static class StopWords
{
    // Milvus has a later edition of three Snowball lists. It corrects typos and omits French words that are also nouns.
    private static readonly Dictionary<string, Lazy<FrozenSet<string>>> s_lists = new()
    {
        ["_danish_"] = Snowball("danish"),
        ["_dutch_"] = Snowball("dutch"),
        ["_english_"] = new(() => StopAnalyzer.ENGLISH_STOP_WORDS_SET.ToFrozenSet()),
        ["_finnish_"] = Snowball("finnish", removed: "tallä tuotä", added: "tällä tuota"),
        ["_french_"] = Snowball("french", removed: "as aura auras avions est été étés fût sommes son"),
        ["_german_"] = Snowball("german"),
        ["_hungarian_"] = Snowball("hungarian"),
        ["_italian_"] = Snowball("italian"),
        ["_norwegian_"] = Snowball("norwegian"),
        ["_portuguese_"] = Snowball("portuguese"),
        ["_russian_"] = Snowball("russian"),
        ["_spanish_"] = Snowball("spanish"),
        ["_swedish_"] = Snowball("swedish", removed: "sitta", added: "sitt"),
    };

    public static IEnumerable<string> Lists => s_lists.Keys;

    public static IReadOnlySet<string> English => BuiltIn("_english_");

    /// <param name="words">Stop words and names of built-in lists.</param>
    public static IReadOnlySet<string> Of(AnalyzerOptions words) => words.Items().SelectMany(Expand).ToHashSet();

    private static IEnumerable<string> Expand(AnalyzerOptions item) => item.AsText() switch
    {
        var name when s_lists.ContainsKey(name) => BuiltIn(name),
        ['_', >= 'a' and <= 'z', .., '_'] name => throw item.Unsupported("stop list", name, Lists),
        var word => [word],
    };

    private static FrozenSet<string> BuiltIn(string name)
    {
        OptionalPackage.Languages.Require($"stop list '{name}'");
        return s_lists[name].Value;
    }

    private static Lazy<FrozenSet<string>> Snowball(string language, string removed = "", string added = "") => new(() =>
    {
        using var reader = IOUtils.GetDecodingReader(typeof(SnowballFilter), $"{language}_stop.txt", Encoding.UTF8);
        return WordlistLoader.GetSnowballWordSet(reader, LuceneVersion.LUCENE_48)
            .Except(removed.Split(' ')).Concat(added.Split(' ', StringSplitOptions.RemoveEmptyEntries)).ToFrozenSet();
    });
}
