using System.Runtime.InteropServices;
using System.Text;
using MiniMilvus.Core.Rows;

namespace MiniMilvus.Core.Texts;

/// <summary>The term frequencies of a text, as a sparse vector indexed by token hash. This is the input to BM25.</summary>
public static class TokenCounts
{
    private const uint FnvOffset = 2166136261, FnvPrime = 16777619;

    public static ReadOnlyMemory<byte> Of(TextAnalyzer analyzer, string text)
    {
        if (analyzer.IsStandard && Ascii.IsValid(text))
        {
            return Of(HashAsciiWords(text));
        }

        var hashes = new HashList(text.Length / 4);
        analyzer.Feed(text, hashes);
        return Of(hashes);
    }

    /// <param name="hashes">The hash of each token. The list is sorted in place.</param>
    internal static ReadOnlyMemory<byte> Of(List<uint> hashes)
    {
        hashes.Sort();
        var counts = new List<SparseElement>(hashes.Count);
        for (int first = 0, end = 1; end <= hashes.Count; end++)
        {
            if (end == hashes.Count || hashes[end] != hashes[first])
            {
                counts.Add(new SparseElement(hashes[first], end - first));
                first = end;
            }
        }

        return MemoryMarshal.AsBytes(CollectionsMarshal.AsSpan(counts)).ToArray();
    }

    /// <summary>FNV-1a over UTF-8. The hashes are persisted, so this function must never change.</summary>
    public static uint Hash(string token)
    {
        var hash = FnvOffset;
        foreach (var character in token)
        {
            if (!char.IsAscii(character))
            {
                return HashUtf8(token);
            }

            hash = (hash ^ character) * FnvPrime;
        }

        return ToIndex(hash);
    }

    private static uint HashUtf8(string token)
    {
        var hash = FnvOffset;
        Span<byte> buffer = stackalloc byte[64];
        foreach (var b in Encoding.UTF8.TryGetBytes(token, buffer, out var length) ? buffer[..length] : Encoding.UTF8.GetBytes(token))
        {
            hash = (hash ^ b) * FnvPrime;
        }

        return ToIndex(hash);
    }

    /// <summary>Hashes the words in place, which is cheaper than looking them up in the <see cref="WordCache"/>.</summary>
    private static List<uint> HashAsciiWords(string text)
    {
        var hashes = new List<uint>(text.Length / 4);
        for (var at = 0; at < text.Length; at++)
        {
            var (start, hash) = (at, FnvOffset);
            for (; at < text.Length && char.IsAsciiLetterOrDigit(text[at]); at++)
            {
                hash = (hash ^ (text[at] | 0x20u)) * FnvPrime; // This bit lowercases a letter, and every digit has it.
            }

            if (at > start)
            {
                hashes.Add(ToIndex(hash));
            }
        }

        return hashes;
    }

    private static uint ToIndex(uint hash) => hash == uint.MaxValue ? 0 : hash; // uint.MaxValue is not a valid sparse vector index.

    private sealed class HashList(int capacity) : List<uint>(capacity), ITokenSink
    {
        public void Add(string token, uint hash, int position) => Add(hash);
    }
}
