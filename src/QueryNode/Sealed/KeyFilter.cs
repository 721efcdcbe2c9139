using MiniMilvus.Core.Rows;

namespace MiniMilvus.QueryNode.Sealed;

/// <summary>A blocked Bloom filter of primary keys. A key's bits share one word, so a lookup takes one memory access.</summary>
internal sealed class KeyFilter(int keys)
{
    /// <summary>Gives about 13 bits per key. Each key sets four bits, for a false positive rate of about 1%.</summary>
    private const int KeysPerWord = 5;

    private readonly ulong[] _words = new ulong[(keys / KeysPerWord) + 1];

    public long Bytes => 8L * _words.Length;

    public void Add(PrimaryKey key)
    {
        var hash = HashOf(key);
        _words[WordIndexOf(hash)] |= BitsOf(hash);
    }

    public bool MayHave(PrimaryKey key)
    {
        var hash = HashOf(key);
        var bits = BitsOf(hash);
        return (_words[WordIndexOf(hash)] & bits) == bits;
    }

    // Remix the hash: it also selects the shard, so the hashes within one shard are not uniformly distributed.
    private static ulong HashOf(PrimaryKey key)
    {
        var hash = (key.StableHash() + 1UL) * 0x9E37_79B9_7F4A_7C15;
        return (hash ^ (hash >> 32)) * 0xD6E8_FEB8_6659_FD93;
    }

    private static ulong BitsOf(ulong hash) => BitAt(hash) | BitAt(hash >> 6) | BitAt(hash >> 12) | BitAt(hash >> 18);

    private static ulong BitAt(ulong hash) => 1UL << (int)(hash & 63);

    private int WordIndexOf(ulong hash) => (int)(((hash >> 32) * (ulong)_words.Length) >> 32);
}
