using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;

namespace MiniMilvus.Storage.Checksums;

/// <summary>
/// CRC-32C by carry-less multiplication (Gopal et al., Fast CRC Computation for Generic Polynomials Using PCLMULQDQ Instruction, Intel
/// 2009): the message is folded onto its last 256 bytes, which leave the same remainder. Four times as fast as the CRC instruction where
/// vectors have 512 bits.
/// </summary>
internal static class Crc32CFolding
{
    private const int FoldBytes = 256;

    /// <summary>Below it the fold does not pay for its end, which goes through the instruction.</summary>
    private const int BytesMin = 1024;

    /// <summary>
    /// What 128 bits are multiplied by to stand one fold further on: the lower half, which comes first, lies 64 bits farther away.
    /// </summary>
    private static readonly Vector512<ulong> s_fold = Repeat(PowerOfX((8 * FoldBytes) + 32), PowerOfX((8 * FoldBytes) - 32));

    public static bool IsWorthwhile(int bytes) => Pclmulqdq.V512.IsSupported && bytes >= BytesMin;

    /// <summary>
    /// What is left of a message whose checksum begins with <paramref name="state"/>: bytes whose checksum begins with zero, and how many
    /// they stand for.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static int Fold(uint state, ReadOnlySpan<byte> bytes, Span<byte> remainder)
    {
        var (a, b, c, d) = (Load(bytes, 0) ^ Vector512.CreateScalar((ulong)state), Load(bytes, 1), Load(bytes, 2), Load(bytes, 3));
        var (at, fold) = (FoldBytes, s_fold);
        for (; bytes.Length - at >= FoldBytes; at += FoldBytes)
        {
            var next = bytes.Slice(at, FoldBytes);
            a = Move(a, fold) ^ Load(next, 0);
            b = Move(b, fold) ^ Load(next, 1);
            c = Move(c, fold) ^ Load(next, 2);
            d = Move(d, fold) ^ Load(next, 3);
        }

        a.AsByte().CopyTo(remainder);
        b.AsByte().CopyTo(remainder[64..]);
        c.AsByte().CopyTo(remainder[128..]);
        d.AsByte().CopyTo(remainder[192..]);
        return at;
    }

    public const int RemainderBytes = FoldBytes;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector512<ulong> Load(ReadOnlySpan<byte> bytes, int vector) => Vector512.Create(bytes.Slice(64 * vector, 64)).AsUInt64();

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector512<ulong> Move(Vector512<ulong> value, Vector512<ulong> fold) =>
        Pclmulqdq.V512.CarrylessMultiply(value, fold, 0x00) ^ Pclmulqdq.V512.CarrylessMultiply(value, fold, 0x11);

    private static Vector512<ulong> Repeat(ulong low, ulong high)
    {
        var pair = Vector256.Create(Vector128.Create(low, high), Vector128.Create(low, high));
        return Vector512.Create(pair, pair);
    }

    /// <summary>
    /// x^n modulo the polynomial, reflected as the checksum is, and one place up for the product of two reflected numbers is one bit short.
    /// </summary>
    private static ulong PowerOfX(int n)
    {
        var power = 1u << 31;
        for (var i = 0; i < n; i++)
        {
            power = (power >> 1) ^ ((power & 1) == 0 ? 0 : 0x82F6_3B78u);
        }

        return (ulong)power << 1;
    }
}
