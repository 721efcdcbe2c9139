using System.Globalization;

namespace MiniMilvus.Analysis.Tokenizers;

/// <summary>Word frequencies, and the most probable segmentation under them. Thread-safe once all words are added.</summary>
/// <param name="parent">Shared words that this dictionary extends.</param>
internal sealed class JiebaDictionary(JiebaDictionary? parent)
{
    private static readonly Lazy<JiebaDictionary> s_default = new(Load);

    // Prefixes of words are present with frequency 0, so a scan can stop at the first miss.
    private readonly Dictionary<string, long> _frequencies = new(StringComparer.Ordinal);
    private readonly List<string> _withCapitals = [];
    private long _total = parent?._total ?? 0;

    /// <summary>Jieba's Simplified Chinese dictionary, loaded on first use.</summary>
    public static JiebaDictionary Default => s_default.Value;

    private double LogTotal => Math.Log(Math.Max(_total, 1));

    public static Stream OpenResource(string name) => Languages.JiebaData.Open(name);

    public bool Contains(ReadOnlySpan<char> word) => Frequency(word) > 0;

    /// <summary>Adds a word with a frequency just high enough to keep it in one piece.</summary>
    public void Add(string word)
    {
        var logProbability = Segment(word).Sum(part => Math.Log(Math.Max(Frequency(part) ?? 1, 1)) - LogTotal);
        Set(word, Math.Max((long)Math.Exp(logProbability + LogTotal) + 1, Frequency(word) ?? 1));
    }

    /// <summary>Adds the lower-case forms of the parent's words, such as T恤.</summary>
    public void AddLowerCaseForms() => parent?._withCapitals.ForEach(
        word => Set(string.Concat(word.Select(c => char.IsAscii(c) ? char.ToLowerInvariant(c) : c)), parent._frequencies[word]));

    /// <summary>The sequence of words with the highest product of probabilities. An unknown character is a word of frequency 1.</summary>
    /// <param name="isAllowed">Whether a dictionary word may have this start and end.</param>
    public IEnumerable<string> Segment(string text, Func<int, int, bool>? isAllowed = null)
    {
        var logTotal = LogTotal;
        var best = new (double LogProbability, int WordEnd)[text.Length + 1];
        for (var start = text.Length - 1; start >= 0; start--)
        {
            for (var end = start + 1; end <= text.Length && Frequency(text.AsSpan(start..end)) is { } frequency; end++)
            {
                var candidate = Math.Log(frequency) - logTotal + best[end].LogProbability;
                if (frequency > 0 && isAllowed?.Invoke(start, end) != false
                    && (best[start].WordEnd == 0 || candidate >= best[start].LogProbability))
                {
                    best[start] = (candidate, end);
                }
            }

            if (best[start].WordEnd == 0)
            {
                var end = start + (char.IsSurrogatePair(text, start) ? 2 : 1);
                best[start] = (best[end].LogProbability - logTotal, end);
            }
        }

        for (var start = 0; start < text.Length; start = best[start].WordEnd)
        {
            yield return text[start..best[start].WordEnd];
        }
    }

    /// <summary>Null if no word starts with these characters.</summary>
    private long? Frequency(ReadOnlySpan<char> word)
    {
        var isKnown = _frequencies.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(word, out var frequency);
        return frequency > 0 ? frequency : parent?.Frequency(word) ?? (isKnown ? 0 : null);
    }

    private void Set(string word, long frequency)
    {
        _total += frequency - (Frequency(word) ?? 0);
        _frequencies[word] = frequency;
        var prefixes = _frequencies.GetAlternateLookup<ReadOnlySpan<char>>();
        for (var length = 1; length < word.Length; length++)
        {
            prefixes.TryAdd(word.AsSpan(0, length), 0);
        }
    }

    private static JiebaDictionary Load()
    {
        var dictionary = new JiebaDictionary(null);
        using var reader = new StreamReader(OpenResource("dict.txt"));
        while (reader.ReadLine()?.Split(' ') is { } columns)
        {
            dictionary.Set(columns[0], long.Parse(columns[1], CultureInfo.InvariantCulture));
            if (columns[0].AsSpan().ContainsAnyInRange('A', 'Z'))
            {
                dictionary._withCapitals.Add(columns[0]);
            }
        }

        return dictionary;
    }
}
