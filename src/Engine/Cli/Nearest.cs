namespace MiniMilvus.Engine.Cli;

/// <summary>
/// The name that somebody meant who mistyped it: a letter more, less, other or in the wrong place, more of them in longer words.
/// </summary>
internal static class Nearest
{
    private const int LettersPerMistake = 4;

    /// <summary>"; did you mean 'verify'?", or nothing when no name is near.</summary>
    public static string Hint(string found, IEnumerable<string> names)
    {
        var (name, distance) = names.Select(n => (Name: n, Distance: Distance(found.ToUpperInvariant(), n.ToUpperInvariant())))
            .DefaultIfEmpty((Name: "", Distance: int.MaxValue)).MinBy(n => n.Distance);
        return distance <= 1 + (found.Length / LettersPerMistake) ? $"; did you mean '{name}'?" : "";
    }

    /// <summary>Of optimal string alignment: each change, each gap and each swap of neighbors counts 1.</summary>
    private static int Distance(string a, string b)
    {
        var costs = new int[a.Length + 1, b.Length + 1];
        for (var i = 0; i <= a.Length; i++)
        {
            for (var j = 0; j <= b.Length; j++)
            {
                if (i == 0 || j == 0)
                {
                    costs[i, j] = i + j;
                    continue;
                }

                var change = costs[i - 1, j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1);
                costs[i, j] = Math.Min(change, 1 + Math.Min(costs[i - 1, j], costs[i, j - 1]));
                if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
                {
                    costs[i, j] = Math.Min(costs[i, j], 1 + costs[i - 2, j - 2]);
                }
            }
        }

        return costs[a.Length, b.Length];
    }
}
