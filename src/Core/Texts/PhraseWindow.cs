using System.Collections.Immutable;

namespace MiniMilvus.Core.Texts;

/// <summary>
/// Looks for a phrase whose words may be up to a slop apart from where the phrase has them. Each word of the phrase that is found in a text
/// says where the phrase would begin; it is there when all its words say so within a window as long as the slop. One bit stands for each
/// place where that window may begin, and each word clears those where it is not: so words that come thousands of times cost a bit each.
/// With a slop, one place can be in reach of several words. A token that the phrase repeats needs a different place for each, which is
/// checked for the windows that remain.
/// </summary>
internal sealed class PhraseWindow
{
    private readonly ImmutableArray<int>[] _wordsOf;
    private readonly int[] _repeatedTokens;
    private readonly int _first;
    private readonly int _length;
    private readonly long _slop;

    /// <param name="wordsOf">The places that each token has in the phrase.</param>
    /// <param name="slop">How far apart.</param>
    public PhraseWindow(IEnumerable<ImmutableArray<int>> wordsOf, long slop)
    {
        _wordsOf = [.. wordsOf.Select(words => words.Distinct().Order().ToImmutableArray())];
        _slop = slop;
        _repeatedTokens = [.. Enumerable.Range(0, _wordsOf.Length).Where(token => _wordsOf[token].Length > 1)];
        _first = _wordsOf.Min(words => words.Min());
        _length = _wordsOf.Max(words => words.Max()) - _first;
    }

    /// <param name="found">Tokens by number, and their places in a text: each token at least once.</param>
    /// <param name="places">Places that the text has.</param>
    public bool IsIn(List<(int Token, int Place)> found, int places)
    {
        SortDistinct(found);
        foreach (var token in _repeatedTokens)
        {
            if (CountBetween(found, token, 0, places) < _wordsOf[token].Length)
            {
                return false;
            }
        }

        if (_slop >= (long)places + _length)
        {
            return true; // However they lie.
        }

        var windows = places - (long)_length + _slop;
        if (windows <= 0)
        {
            return false;
        }

        var begins = new ulong[WordsFor(windows)];
        Fill(begins, 0, windows);
        var near = new ulong[WordsFor(places + _slop) + 1];
        for (var next = 0; next < found.Count;)
        {
            var token = found[next].Token;
            Array.Clear(near);
            for (long filled = 0; next < found.Count && found[next].Token == token; next++)
            {
                var end = found[next].Place + _slop + 1;
                Fill(near, Math.Max(filled, found[next].Place), end);
                filled = end;
            }

            foreach (var word in _wordsOf[token])
            {
                if (!TryKeep(begins, near, word - _first))
                {
                    return false;
                }
            }
        }

        return _slop == 0 || _repeatedTokens.Length == 0 || HasWindowWithoutShortage(found, begins, windows);
    }

    private bool HasWindowWithoutShortage(List<(int Token, int Place)> found, ulong[] begins, long windows)
    {
        Shortage? last = null;
        for (var begin = 0; begin < windows; begin++)
        {
            // A shortage usually lasts for many windows, and testing it costs far less than finding it in a long phrase.
            if ((begins[begin >> 6] & (1UL << begin)) == 0 || (last is { } known && IsShort(found, known, begin)))
            {
                continue;
            }

            last = FindShortage(found, begin);
            if (last is null)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Gives each word the first free place in its reach. All reaches are equally long, so no other choice does better.</summary>
    private Shortage? FindShortage(List<(int Token, int Place)> found, int begin)
    {
        foreach (var token in _repeatedTokens)
        {
            var words = _wordsOf[token];
            var free = IndexOf(found, token, 0);
            var end = IndexOf(found, token + 1, 0);
            var firstCompeting = 0;
            for (var word = 0; word < words.Length; word++, free++)
            {
                var latest = begin + words[word] - _first;
                if (free < end && found[free].Place < latest - _slop)
                {
                    free = IndexOf(found, token, latest - (int)_slop);
                    firstCompeting = word;
                }

                if (free == end || found[free].Place > latest)
                {
                    return new Shortage(token, firstCompeting, word);
                }
            }
        }

        return null;
    }

    private bool IsShort(List<(int Token, int Place)> found, Shortage shortage, int begin)
    {
        var words = _wordsOf[shortage.Token];
        var earliest = begin + words[shortage.First] - _first - (int)_slop;
        var latest = begin + words[shortage.Last] - _first;
        return CountBetween(found, shortage.Token, earliest, latest) <= shortage.Last - shortage.First;
    }

    private static int CountBetween(List<(int Token, int Place)> found, int token, int earliest, int latest) =>
        IndexOf(found, token, latest + 1) - IndexOf(found, token, earliest);

    /// <summary>The index of the first entry that is not before this one.</summary>
    private static int IndexOf(List<(int Token, int Place)> found, int token, int place)
    {
        var index = found.BinarySearch((token, place));
        return index < 0 ? ~index : index;
    }

    /// <summary>A filter can emit one token twice at a place, as the decompounder does for "bonbon".</summary>
    private static void SortDistinct(List<(int Token, int Place)> found)
    {
        found.Sort();
        var kept = 0;
        for (var i = 0; i < found.Count; i++)
        {
            if (kept == 0 || found[i] != found[kept - 1])
            {
                found[kept++] = found[i];
            }
        }

        found.RemoveRange(kept, found.Count - kept);
    }

    private static int WordsFor(long bits) => (int)((bits + 63) >> 6);

    private static void Fill(ulong[] bits, long from, long end)
    {
        for (var at = from; at < end; at = (at | 63) + 1)
        {
            var mask = ulong.MaxValue << (int)at;
            bits[at >> 6] |= end - (at & ~63L) < 64 ? mask & ~(ulong.MaxValue << (int)end) : mask;
        }
    }

    /// <summary>Keeps the bits that are set so many places further in another bitmap; false when none is left.</summary>
    private static bool TryKeep(ulong[] bits, ulong[] other, int further)
    {
        var (word, shift, left) = (further >> 6, further & 63, 0UL);
        for (var i = 0; i < bits.Length; i++)
        {
            var low = other[word + i] >> shift;
            var high = shift > 0 && word + i + 1 < other.Length ? other[word + i + 1] << (64 - shift) : 0;
            left |= bits[i] &= low | high;
        }

        return left != 0;
    }

    /// <summary>The repetitions of a token from First to Last, which have fewer places in their reach than they need.</summary>
    private readonly record struct Shortage(int Token, int First, int Last);
}
