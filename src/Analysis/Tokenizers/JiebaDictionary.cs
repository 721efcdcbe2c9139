using System.Globalization;

namespace MiniMilvus.Analysis.Tokenizers;

/// <summary>Word frequencies, and the most probable segmentation under them. Thread-safe once all words are added.</summary>
/// <param name="parent">Shared words that this dictionary extends.</param>
internal sealed class JiebaDictionary(JiebaDictionary? parent)
{
    private static readonly Lazy<JiebaDictionary> s_default = new(Load);

    // Prefixes of words are present with frequency 0, so a scan can stop at the first miss.
    private readonly Dictionary<string, long>.AlternateLookup<ReadOnlySpan<char>> _frequencies =
        new Dictionary<string, long>(StringComparer.Ordinal).GetAlternateLookup<ReadOnlySpan<char>>();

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
        var ends = Segment(word, keepsLettersTogether: false);
        var logProbability = 0.0;
        for (var start = 0; start < word.Length; start = ends[start])
        {
            logProbability += Math.Log(Math.Max(Frequency(word.AsSpan(start..ends[start])) ?? 1, 1)) - LogTotal;
        }

        Set(word, Math.Max((long)Math.Exp(logProbability + LogTotal) + 1, Frequency(word) ?? 1));
    }

    /// <summary>Adds the lower-case forms of the parent's words, such as T恤.</summary>
    public void AddLowerCaseForms() => parent?._withCapitals.ForEach(
        word => Set(string.Concat(word.Select(c => char.IsAscii(c) ? char.ToLowerInvariant(c) : c)), parent._frequencies[word]));

    /// <summary>The sequence of words with the highest product of probabilities. An unknown character is a word of frequency 1.</summary>
    /// <param name="keepsLettersTogether">Whether a dictionary word must not start or end within a run of letters.</param>
    /// <returns>For the start of each word, its end.</returns>
    public int[] Segment(ReadOnlySpan<char> text, bool keepsLettersTogether)
    {
        var logTotal = LogTotal;
        var ends = new int[text.Length];
        var logProbabilities = new double[text.Length + 1];
        for (var start = text.Length - 1; start >= 0; start--)
        {
            for (var end = start + 1; end <= text.Length && Frequency(text[start..end]) is { } frequency; end++)
            {
                if (frequency <= 0 || (keepsLettersTogether && JiebaLetters.SplitsRun(text, start, end)))
                {
                    continue;
                }

                var candidate = Math.Log(frequency) - logTotal + logProbabilities[end];
                if (ends[start] == 0 || candidate >= logProbabilities[start])
                {
                    logProbabilities[start] = candidate;
                    ends[start] = end;
                }
            }

            if (ends[start] == 0)
            {
                var isPair = start + 1 < text.Length && char.IsSurrogatePair(text[start], text[start + 1]);
                ends[start] = start + (isPair ? 2 : 1);
                logProbabilities[start] = logProbabilities[ends[start]] - logTotal;
            }
        }

        return ends;
    }

    /// <summary>Null if no word starts with these characters.</summary>
    private long? Frequency(ReadOnlySpan<char> word)
    {
        var isKnown = _frequencies.TryGetValue(word, out var frequency);
        return frequency > 0 ? frequency : parent?.Frequency(word) ?? (isKnown ? 0 : null);
    }

    private void Set(string word, long frequency)
    {
        _total += frequency - (Frequency(word) ?? 0);
        _frequencies.Dictionary[word] = frequency;
        for (var length = 1; length < word.Length; length++)
        {
            _frequencies.TryAdd(word.AsSpan(0, length), 0);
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
