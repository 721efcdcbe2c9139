using System.Runtime.CompilerServices;
using MiniMilvus.Storage.Checksums;

namespace MiniMilvus.Core.Rows;

/// <summary>
/// A blocked Bloom filter of primary keys. A key's bits share one word, so a lookup takes one memory access. Every delete is tested against
/// every segment of its shard, so keys are hashed once and in bulk, and only the few that pass are decoded.
/// </summary>
internal sealed class KeyBloomFilter
{
    /// <summary>Gives about 21 bits per key. Each key sets four bits, for a false positive rate of about 0.25%.</summary>
    private const int KeysPerWord = 3;

    private readonly ulong[] _words;

    public KeyBloomFilter(uint[] hashes)
    {
        _words = new ulong[(hashes.Length / KeysPerWord) + 1];
        foreach (var hash in hashes)
        {
            WordOf(hash, out var bits) |= bits;
        }
    }

    public long Bytes => 8L * _words.Length;

    public static long BytesFor(int keys) => 8L * ((keys / KeysPerWord) + 1);

    public static uint HashOf(long key) => new PrimaryKey(key).StableHash();

    public static uint HashOf(ReadOnlySpan<byte> utf8) => Crc32C.Of(utf8);

    public static uint HashOf(EncodedKey key) => key.IsText ? HashOf(key.Utf8) : HashOf(key.Number);

    public static uint[] HashesOf(Column keys)
    {
        var hashes = new uint[keys.Count];
        var numbers = keys is ScalarColumn<long> column ? column.Values.Span : default;
        for (var row = 0; row < hashes.Length; row++)
        {
            hashes[row] = numbers.IsEmpty ? HashOf(keys.BytesAt(row).Span) : HashOf(numbers[row]);
        }

        return hashes;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool MayHave(uint hash) => (WordOf(hash, out var bits) & bits) == bits;

    /// <summary>The rows of a key column that may be in the filter, ascending.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public int[] Candidates(Column keys)
    {
        var (hashes, rows) = (keys.KeyHashes, new List<int>());
        for (var row = 0; row < hashes.Length; row++)
        {
            if (MayHave(hashes[row]))
            {
                rows.Add(row);
            }
        }

        return [.. rows];
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private ref ulong WordOf(uint hash, out ulong bits)
    {
        // Remix the hash: that of a number also selects the shard, so the hashes within one shard are not uniformly distributed.
        var mixed = (hash + 1UL) * 0x9E37_79B9_7F4A_7C15;
        mixed = (mixed ^ (mixed >> 32)) * 0xD6E8_FEB8_6659_FD93;
        bits = (1UL << (int)mixed) | (1UL << (int)(mixed >> 6)) | (1UL << (int)(mixed >> 12)) | (1UL << (int)(mixed >> 18));
        return ref _words[((mixed >> 32) * (ulong)_words.Length) >> 32];
    }
}
