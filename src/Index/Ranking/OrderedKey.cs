using System.Runtime.CompilerServices;

namespace MiniMilvus.Index.Ranking;

/// <summary>
/// Packs a distance and a row into a ulong that sorts by (distance, row), so a search can keep its candidates in a plain sorted array. Bits
/// 63..32 hold the distance in an order-preserving encoding, bits 31..1 the row, and bit 0 a flag for the caller (<see cref="Mark"/>). NaN
/// is stored as infinity.
/// </summary>
internal static class OrderedKey
{
    public const ulong Mark = 1;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ulong Pack(float distance, int row)
    {
        // Adding zero turns −0 into +0: equal distances must have equal bits.
        uint bits = BitConverter.SingleToUInt32Bits(float.IsNaN(distance) ? float.PositiveInfinity : distance + 0f);
        // Flip all bits of a negative float, and only the sign bit of any other, so that unsigned order equals numeric order.
        uint ordered = bits ^ ((uint)((int)bits >> 31) | 0x8000_0000u);
        return (ulong)ordered << 32 | (uint)row << 1;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int Row(ulong key) => (int)((uint)key >> 1);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static float Distance(ulong key)
    {
        uint ordered = (uint)(key >> 32);
        return BitConverter.UInt32BitsToSingle(ordered ^ ((uint)((int)~ordered >> 31) | 0x8000_0000u));
    }
}
