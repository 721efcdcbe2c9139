using System.Collections.Immutable;

namespace MiniMilvus.Core.Texts;

/// <summary>A phrase as an index looks it up: for "to be or not to be", "to" has the offsets 0 and 4.</summary>
internal sealed class Phrase
{
    /// <param name="words">At least one token, with its position.</param>
    public Phrase(IReadOnlyList<(string Token, int Place)> words, long slop)
    {
        var first = words.Min(word => word.Place);
        Tokens = [.. words.GroupBy(word => word.Token, word => word.Place - first, StringComparer.Ordinal)
            .Select(offsets => (offsets.Key, offsets.Distinct().Order().ToImmutableArray()))];
        LastOffset = words.Max(word => word.Place) - first;
        Slop = slop;
    }

    /// <summary>The distinct tokens, each with its ascending offsets from the first word.</summary>
    public ImmutableArray<(string Token, ImmutableArray<int> Offsets)> Tokens { get; }

    public int LastOffset { get; }

    public long Slop { get; }
}
