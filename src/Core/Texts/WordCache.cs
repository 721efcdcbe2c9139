using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;

namespace MiniMilvus.Core.Texts;

/// <summary>
/// Caches the tokens that filters make of a word, so that a frequent word is neither allocated nor stemmed again. All instances share one
/// table of fixed size, so memory does not grow with the number of collections. A word's hash selects a set of slots, where a new entry
/// evicts the oldest. Thread-safe without locks: entries are immutable and are compared with the word, so a race only causes a miss.
/// </summary>
/// <remarks>
/// Word lengths are unpredictable, so a loop over the characters would mispredict a branch for every word. A lookup instead loads the
/// word's first 16 characters into one register, and hashes and compares that.
/// </remarks>
internal sealed class WordCache
{
    private const int Slots = 1 << 16, SlotsPerSet = 8, PrefixLength = 16;

    // These bound the size of an entry.
    private const int WordLengthMax = 32, TokensMax = 4, TokenLengthMax = 48, DefinitionLengthMax = 256;

    private static readonly Entry?[] s_entries = new Entry[Slots];

    /// <summary>The hash of each entry, so that a lookup reads only the entry that it needs.</summary>
    private static readonly uint[] s_hashes = new uint[Slots];

    /// <summary>The hashes of recent misses.</summary>
    private static readonly uint[] s_missed = new uint[Slots];

    private readonly Func<string, string[]> _filter;
    private readonly object _definition;
    private readonly uint _seed;

    /// <param name="definition">Identifies <paramref name="filter"/>. Instances with equal definitions share their entries.</param>
    /// <param name="filter">Must be thread-safe, and depend only on the word and the definition.</param>
    public WordCache(string definition, Func<string, string[]> filter)
    {
        _filter = filter;

        // A definition with word lists would be slow to compare, and entries would keep it in memory.
        _definition = definition.Length <= DefinitionLengthMax ? definition : new object();
        _seed = (uint)_definition.GetHashCode();
    }

    /// <summary>The tokens of each word of a text. They keep the word's position and offsets.</summary>
    public IEnumerable<TextToken> TokensOf(string text, IEnumerable<Word> words)
    {
        foreach (var word in words)
        {
            foreach (var token in TokensOf(text, word.Start, word.Length))
            {
                yield return new TextToken(token, word.Position, word.Start, word.Length, word.PositionLength);
            }
        }
    }

    /// <summary>The tokens of one word of a text. The array is shared: do not modify it.</summary>
    public string[] TokensOf(string text, int start, int length) =>
        Find(text, start, length, out var hash)?.Tokens ?? Filter(text.Substring(start, length), hash);

    /// <summary>Passes the tokens of each word of a text to a sink.</summary>
    public void Feed(string text, IEnumerable<Word> words, ITokenSink sink)
    {
        foreach (var word in words)
        {
            var entry = Find(text, word.Start, word.Length, out var hash);
            if (entry?.OnlyToken is { } only)
            {
                sink.Add(only, entry.HashOfOnlyToken, word.Position);
                continue;
            }

            foreach (var token in entry?.Tokens ?? Filter(text.Substring(word.Start, word.Length), hash))
            {
                sink.Add(token, TokenCounts.Hash(token), word.Position);
            }
        }
    }

    // Before it is optimized, each vector operation is a call, which would slow the first inserts of a process.
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private Entry? Find(string text, int start, int length, out uint hash)
    {
        var prefix = PrefixOf(text.AsSpan(start), length);
        hash = length <= PrefixLength ? HashOf(prefix) : _seed ^ (uint)string.GetHashCode(text.AsSpan(start, length));
        var set = SetOf(hash);
        var matches = Vector256.Equals(Vector256.Create(s_hashes, set), Vector256.Create(hash)).ExtractMostSignificantBits();
        if (matches == 0 || s_entries[set + BitOperations.TrailingZeroCount(matches)] is not { } entry)
        {
            return null;
        }

        var isSameWord = entry.Length == length && entry.Prefix == prefix
            && (length <= PrefixLength || text.AsSpan(start, length).SequenceEqual(entry.Word));
        return isSameWord && Equals(_definition, entry.Definition) ? entry : null;
    }

    private string[] Filter(string word, uint hash)
    {
        var tokens = _filter(word);

        // An entry costs the garbage collector more than stemming does, so words that occur once, such as identifiers, get none.
        ref var missed = ref s_missed[hash % Slots];
        if (missed == hash && word.Length <= WordLengthMax && tokens.Length <= TokensMax
            && Array.TrueForAll(tokens, token => token.Length <= TokenLengthMax))
        {
            Prepend(s_entries.AsSpan(SetOf(hash), SlotsPerSet), new Entry(_definition, word, tokens));
            Prepend(s_hashes.AsSpan(SetOf(hash), SlotsPerSet), hash);
        }

        missed = hash;
        return tokens;
    }

    private static int SetOf(uint hash) => (int)(hash & (Slots - SlotsPerSet));

    private static void Prepend<T>(Span<T> set, T value)
    {
        set[..^1].CopyTo(set[1..]);
        set[0] = value;
    }

    /// <summary>The first characters of the word with which a text begins, padded with zeros.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector256<short> PrefixOf(ReadOnlySpan<char> text, int wordLength)
    {
        var characters = text.Length >= PrefixLength ? Vector256.Create(MemoryMarshal.Cast<char, short>(text)) : Pad(text);
        return characters & Vector256.LessThan(Vector256<short>.Indices, Vector256.Create((short)Math.Min(wordLength, PrefixLength)));
    }

    private static Vector256<short> Pad(ReadOnlySpan<char> text)
    {
        Span<short> padded = stackalloc short[PrefixLength];
        MemoryMarshal.Cast<char, short>(text).CopyTo(padded);
        return Vector256.Create<short>(padded);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private uint HashOf(Vector256<short> prefix)
    {
        var parts = prefix.AsUInt64();
        var hash = BitOperations.Crc32C(_seed, parts[0]);
        hash = BitOperations.Crc32C(hash, parts[1]);
        hash = BitOperations.Crc32C(hash, parts[2]);
        return BitOperations.Crc32C(hash, parts[3]);
    }

    /// <summary>Repeats what most lookups need of the word and its tokens, so that they read no other object.</summary>
    private sealed record Entry(object Definition, string Word, string[] Tokens)
    {
        public int Length { get; } = Word.Length;

        public Vector256<short> Prefix { get; } = PrefixOf(Word, Word.Length);

        public string? OnlyToken { get; } = Tokens is [var token] ? token : null;

        public uint HashOfOnlyToken { get; } = Tokens is [var token] ? TokenCounts.Hash(token) : 0;
    }
}
