namespace MiniMilvus.Analysis.Filters;

/// <summary>
/// Replaces a compound by its parts, if listed words cover it entirely. As in Milvus, it takes the longest word at each step and does not
/// backtrack. The parts keep the compound's position and offsets.
/// </summary>
internal sealed class Decompounder
{
    private readonly HashSet<string> _words;
    private readonly int[] _lengths;

    public Decompounder(AnalyzerOptions wordList, AnalyzerContext context)
    {
        _words = [.. wordList.Items().Select(item => context.Respell(item.AsWord())).Where(word => word.Length > 0)];
        _lengths = _words.Count > 0
            ? [.. _words.Select(word => word.Length).Distinct().OrderDescending()]
            : throw wordList.Unexpected("at least one word");
    }

    public void Filter(List<string> tokens)
    {
        var parts = tokens.SelectMany(Split).ToList();
        tokens.Clear();
        tokens.AddRange(parts);
    }

    private List<string> Split(string token)
    {
        var words = _words.GetAlternateLookup<ReadOnlySpan<char>>();
        var parts = new List<string>();
        for (var at = 0; at < token.Length; at += parts[^1].Length)
        {
            var length = Array.Find(_lengths, n => at + n <= token.Length && words.Contains(token.AsSpan(at, n)));
            if (length == 0)
            {
                return [token];
            }

            parts.Add(token.Substring(at, length));
        }

        return parts;
    }
}
