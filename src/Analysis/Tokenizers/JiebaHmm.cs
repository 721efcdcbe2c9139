using System.Text.Json;

namespace MiniMilvus.Analysis.Tokenizers;

/// <summary>
/// Jieba's hidden Markov model, which finds words that are not in the dictionary. The Viterbi algorithm labels each Chinese character as
/// the beginning, end or middle of a word, or as a single-character word. All probabilities are logarithms.
/// </summary>
internal sealed class JiebaHmm
{
    private const int Begin = 0, End = 1, Middle = 2, Single = 3;
    private const string StateNames = "BEMS";
    private const double Impossible = -3.14e100;

    private static readonly Lazy<JiebaHmm> s_model = new(() => new JiebaHmm());
    private static readonly double[] s_initial = [-0.26268660809250016, Impossible, Impossible, -1.4652633398537678];
    private static readonly (int, int)[] s_predecessors = [(End, Single), (Begin, Middle), (Begin, Middle), (End, Single)];

    private readonly Dictionary<char, double>[] _emissions = Load("prob_emit.json");
    private readonly Dictionary<char, double>[] _transitions = Load("prob_trans.json");

    public static JiebaHmm Model => s_model.Value;

    /// <summary>Appends the length of each word of the text.</summary>
    public void Segment(ReadOnlySpan<char> text, List<int> lengths)
    {
        var best = new (double Probability, int Previous)[text.Length, StateNames.Length];
        for (var at = 0; at < text.Length; at++)
        {
            for (var state = 0; state < StateNames.Length; state++)
            {
                var emission = _emissions[state].GetValueOrDefault(text[at], Impossible);
                var (first, second) = s_predecessors[state];
                best[at, state] = at == 0 ? (s_initial[state] + emission, 0) : Max(From(first), From(second));

                (double, int) From(int previous) =>
                    (best[at - 1, previous].Probability + _transitions[previous][StateNames[state]] + emission, previous);
            }
        }

        var firstWord = lengths.Count;
        var (_, label) = Max((best[text.Length - 1, End].Probability, End), (best[text.Length - 1, Single].Probability, Single));
        for (int at = text.Length - 1, end = text.Length; at >= 0; label = best[at--, label].Previous)
        {
            if (label is Begin or Single || at == 0)
            {
                lengths.Add(end - at);
                end = at;
            }
        }

        lengths.Reverse(firstWord, lengths.Count - firstWord);
    }

    private static (double, int) Max((double, int) a, (double, int) b) => a.CompareTo(b) > 0 ? a : b;

    private static Dictionary<char, double>[] Load(string resource)
    {
        using var stream = JiebaDictionary.OpenResource(resource);
        using var json = JsonDocument.Parse(stream);
        return [.. StateNames.Select(state =>
            json.RootElement.GetProperty($"{state}").EnumerateObject().ToDictionary(p => p.Name[0], p => p.Value.GetDouble()))];
    }
}
