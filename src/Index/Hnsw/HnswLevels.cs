namespace MiniMilvus.Index.Hnsw;

/// <summary>
/// Assigns each row its top level in an HNSW graph. A row on one level also appears on the next with probability 1/M (Malkov and Yashunin
/// 2016, section 4). The level comes from a hash of the seed and the row number, so it is deterministic and can be computed before the row
/// is inserted.
/// </summary>
internal static class HnswLevels
{
    public const int LevelMax = 30;

    public static byte[] Draw(int capacity, int m, ulong seed)
    {
        var levels = new byte[capacity];
        double scale = 1.0 / Math.Log(m);
        for (int row = 0; row < capacity; row++)
        {
            // Map the hash's top 53 bits to (0, 1]. Adding 1 avoids the logarithm of zero.
            double uniform = ((Mix(seed + (ulong)row * 0x9E37_79B9_7F4A_7C15) >> 11) + 1) * (1.0 / (1UL << 53));
            levels[row] = (byte)Math.Min(LevelMax, (int)(-Math.Log(uniform) * scale));
        }

        return levels;
    }

    // The SplitMix64 finalizer.
    private static ulong Mix(ulong z)
    {
        z = (z ^ z >> 30) * 0xBF58_476D_1CE4_E5B9;
        z = (z ^ z >> 27) * 0x94D0_49BB_1331_11EB;
        return z ^ z >> 31;
    }
}
