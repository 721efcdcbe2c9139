using System.Text.Json;

namespace MiniMilvus.Analysis.Tokenizers;

/// <summary>
/// Jieba's hidden Markov model, which finds words that are not in the dictionary. The Viterbi algorithm labels each Chinese character as
/// the beginning, end or middle of a word, or as a single-character word. All probabilities are logarithms.
/// </summary>
internal sealed class JiebaHmm
{
    private const int Begin = 0, End = 1, Middle = 2, Single = 3, States = 4;
    private const string StateNames = "BEMS";
    private const double Impossible = -3.14e100;

    private static readonly Lazy<JiebaHmm> s_model = new(() => new JiebaHmm());
    private static readonly double[] s_initial = [-0.26268660809250016, Impossible, Impossible, -1.4652633398537678];
    private static readonly (int, int)[] s_predecessors = [(End, Single), (Begin, Middle), (Begin, Middle), (End, Single)];
    private static readonly double[] s_neverEmitted = [Impossible, Impossible, Impossible, Impossible];

    /// <summary>For each character, its probability in each state.</summary>
    private readonly Dictionary<char, double[]> _emissions = Load("prob_emit.json");

    /// <summary>For each state, the probability of reaching it from each state.</summary>
    private readonly double[][] _transitions;

    private JiebaHmm()
    {
        var transitions = Load("prob_trans.json");
        _transitions = [.. StateNames.Select(state => transitions[state])];
    }

    public static JiebaHmm Model => s_model.Value;

    /// <summary>Appends the length of each word of the text.</summary>
    public void Segment(ReadOnlySpan<char> text, List<int> lengths)
    {
        var best = new Path[text.Length * States];
        for (var at = 0; at < text.Length; at++)
        {
            var emissions = _emissions.TryGetValue(text[at], out var known) ? known : s_neverEmitted;
            for (var state = 0; state < States; state++)
            {
                var (first, second) = s_predecessors[state];
                best[(at * States) + state] = at == 0 ? new(s_initial[state] + emissions[state], 0) : Max(From(first), From(second));

                Path From(int previous) =>
                    new(best[((at - 1) * States) + previous].Probability + _transitions[state][previous] + emissions[state], previous);
            }
        }

        var firstWord = lengths.Count;
        var last = best.AsSpan(^States);
        var label = last[End].Probability > last[Single].Probability ? End : Single;
        for (int at = text.Length - 1, end = text.Length; at >= 0; label = best[(at-- * States) + label].Previous)
        {
            if (label is Begin or Single || at == 0)
            {
                lengths.Add(end - at);
                end = at;
            }
        }

        lengths.Reverse(firstWord, lengths.Count - firstWord);
    }

    private static Path Max(Path a, Path b) => a.Probability > b.Probability ? a : b;

    /// <summary>Reads a table of probabilities by state and character, and returns it by character and state.</summary>
    private static Dictionary<char, double[]> Load(string resource)
    {
        using var stream = JiebaDictionary.OpenResource(resource);
        using var json = JsonDocument.Parse(stream);
        var table = new Dictionary<char, double[]>();
        for (var state = 0; state < States; state++)
        {
            foreach (var character in json.RootElement.GetProperty($"{StateNames[state]}").EnumerateObject())
            {
                table.TryAdd(character.Name[0], [.. s_neverEmitted]);
                table[character.Name[0]][state] = character.Value.GetDouble();
            }
        }

        return table;
    }

    /// <summary>The most probable labels up to a character in one state.</summary>
    private readonly record struct Path(double Probability, int Previous);
}
