using System.Runtime.InteropServices;
using System.Text;
using MiniMilvus.Core.Rows;

namespace MiniMilvus.Core.Texts;

/// <summary>The term frequencies of a text, as a sparse vector indexed by token hash. This is the input to BM25.</summary>
public static class TokenCounts
{
    public static ReadOnlyMemory<byte> Of(TextAnalyzer analyzer, string text)
    {
        var hashes = analyzer.Tokens(text).Select(Hash).ToList();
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
        var hash = 2166136261u;
        Span<byte> buffer = stackalloc byte[64];
        foreach (var b in Encoding.UTF8.TryGetBytes(token, buffer, out var length) ? buffer[..length] : Encoding.UTF8.GetBytes(token))
        {
            hash = (hash ^ b) * 16777619u;
        }

        return hash == uint.MaxValue ? 0 : hash; // uint.MaxValue is not a valid sparse vector index.
    }
}
