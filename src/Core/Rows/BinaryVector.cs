using System.Numerics;
using System.Runtime.InteropServices;

namespace MiniMilvus.Core.Rows;

/// <summary>Distances between vectors of bits, of equal length.</summary>
public static class BinaryVector
{
    /// <summary>How many bits differ.</summary>
    public static float Hamming(ReadOnlySpan<byte> a, ReadOnlySpan<byte> b)
    {
        var x = MemoryMarshal.Cast<byte, ulong>(a);
        var y = MemoryMarshal.Cast<byte, ulong>(b);
        var bits = 0;
        for (var i = 0; i < x.Length; i++)
        {
            bits += BitOperations.PopCount(x[i] ^ y[i]);
        }

        for (var i = x.Length * sizeof(ulong); i < a.Length; i++)
        {
            bits += BitOperations.PopCount((uint)(a[i] ^ b[i]));
        }

        return bits;
    }

    /// <summary>The share of the bits set in either that are not set in both; 1 where none is set, as in Milvus.</summary>
    public static float Jaccard(ReadOnlySpan<byte> a, ReadOnlySpan<byte> b)
    {
        var x = MemoryMarshal.Cast<byte, ulong>(a);
        var y = MemoryMarshal.Cast<byte, ulong>(b);
        var (both, either) = (0, 0);
        for (var i = 0; i < x.Length; i++)
        {
            both += BitOperations.PopCount(x[i] & y[i]);
            either += BitOperations.PopCount(x[i] | y[i]);
        }

        for (var i = x.Length * sizeof(ulong); i < a.Length; i++)
        {
            both += BitOperations.PopCount((uint)(a[i] & b[i]));
            either += BitOperations.PopCount((uint)(a[i] | b[i]));
        }

        return either == 0 ? 1 : 1 - ((float)both / either);
    }
}
