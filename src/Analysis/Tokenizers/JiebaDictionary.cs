using System.Globalization;
using System.Runtime.InteropServices;

namespace MiniMilvus.Analysis.Tokenizers;

/// <summary>Word frequencies, and the most probable segmentation under them. Thread-safe once all words are added.</summary>
/// <param name="parent">Shared words that this dictionary extends. It has no parent itself.</param>
internal sealed class JiebaDictionary(JiebaDictionary? parent)
{
    private const int None = 0, Root = 1;

    private static readonly Lazy<JiebaDictionary> s_default = new(Load);

    // A trie: the key of a node is the id of the node before it and its last character.
    private readonly Dictionary<long, Node> _nodes = [];

    private readonly List<string> _withCapitals = [];
    private int _lastId = Root;
    private long _total = parent?._total ?? 0;

    /// <summary>Jieba's Simplified Chinese dictionary, loaded on first use.</summary>
    public static JiebaDictionary Default => s_default.Value;

    private double LogTotal => Math.Log(Math.Max(_total, 1));

    private Prefix EmptyPrefix => new(Own: Root, Inherited: parent is null ? None : Root);

    public static Stream OpenResource(string name) => Languages.JiebaData.Open(name);

    public bool Contains(ReadOnlySpan<char> word) => Frequency(word) > 0;

    /// <summary>Adds a word with a frequency just high enough to keep it in one piece.</summary>
    public void Add(string word)
    {
        var ends = Segment(word, keepsLettersTogether: false);
        var logProbability = 0.0;
        for (var start = 0; start < word.Length; start = ends[start])
        {
            logProbability += Math.Log(Math.Max(Frequency(word.AsSpan(start..ends[start])), 1)) - LogTotal;
        }

        Set(word, Math.Max((long)Math.Exp(logProbability + LogTotal) + 1, Frequency(word)));
    }

    /// <summary>Adds the lower-case forms of the parent's words, such as T恤.</summary>
    public void AddLowerCaseForms() => parent?._withCapitals.ForEach(
        word => Set(string.Concat(word.Select(c => char.IsAscii(c) ? char.ToLowerInvariant(c) : c)), parent.Frequency(word)));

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
            var prefix = EmptyPrefix;
            for (var end = start + 1; end <= text.Length && prefix.Continues; end++)
            {
                var word = Advance(ref prefix, text[end - 1]);
                if (word.Frequency <= 0 || (keepsLettersTogether && JiebaLetters.SplitsRun(text, start, end)))
                {
                    continue;
                }

                var candidate = word.LogFrequency - logTotal + logProbabilities[end];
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

    private static long KeyOf(int id, char next) => ((long)id << 16) | next;

    private Node Find(int id, char next) => id != None && _nodes.TryGetValue(KeyOf(id, next), out var node) ? node : default;

    /// <summary>Extends a prefix by a character, and returns its node.</summary>
    private Node Advance(ref Prefix prefix, char next)
    {
        var own = Find(prefix.Own, next);
        var inherited = parent?.Find(prefix.Inherited, next) ?? default;
        prefix = new Prefix(own.Id, inherited.Id);
        return own.Frequency > 0 ? own : inherited;
    }

    /// <summary>0 if the characters are not a word.</summary>
    private long Frequency(ReadOnlySpan<char> word)
    {
        var prefix = EmptyPrefix;
        Node node = default;
        foreach (var character in word)
        {
            node = Advance(ref prefix, character);
        }

        return node.Frequency;
    }

    private void Set(string word, long frequency)
    {
        _total += frequency - Frequency(word);
        var id = Root;
        foreach (var character in word.AsSpan(..^1))
        {
            ref var inner = ref CollectionsMarshal.GetValueRefOrAddDefault(_nodes, KeyOf(id, character), out _);
            if (inner.Id == None)
            {
                inner.Id = ++_lastId;
            }

            id = inner.Id;
        }

        ref var last = ref CollectionsMarshal.GetValueRefOrAddDefault(_nodes, KeyOf(id, word[^1]), out _);
        last = new Node(last.Id, frequency, Math.Log(frequency));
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

    /// <param name="Id">None if no longer word starts with the node's characters.</param>
    /// <param name="Frequency">0 if they are not a word.</param>
    private record struct Node(int Id, long Frequency, double LogFrequency);

    /// <summary>The nodes of some characters in this dictionary and in its parent.</summary>
    private readonly record struct Prefix(int Own, int Inherited)
    {
        public bool Continues => Own != None || Inherited != None;
    }
}
