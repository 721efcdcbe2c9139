using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;

namespace MiniMilvus.Import.Literals;

/// <summary>
/// Checks the syntax of all numbers in 64 bytes at once, with one bit per byte. Each number has a marker bit, and adding the bits of the
/// digits carries every marker to the end of its digits:
/// <code>
/// text             -12.5,0.25,
/// digits           .11.1.1.11.
/// first digits     .1....1....
/// after the whole  ...1...1...
/// after decimals   .....1....1   must be exactly the commas
/// </code>
/// </summary>
internal static class PlainNumbers
{
    /// <summary>
    /// The bits of the commas in the first 64 bytes, if each comma follows a JSON number that has no exponent and at most one space before
    /// it. Otherwise 0.
    /// </summary>
    /// <param name="text">Begins after a comma or an opening bracket.</param>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ulong FindCommas(ReadOnlySpan<byte> text)
    {
        if (text.Length < 2 * Vector256<byte>.Count)
        {
            return 0;
        }

        var low = Vector256.Create(text);
        var high = Vector256.Create(text[Vector256<byte>.Count..]);
        var commas = Find(low, high, ',');
        var points = Find(low, high, '.');
        var digits = Join(AreDigits(low), AreDigits(high));

        var starts = (commas << 1) | 1;
        starts += starts & Find(low, high, ' ');
        starts += starts & Find(low, high, '-');
        var wholeEnds = (starts + digits) & ~digits;
        var decimals = (wholeEnds & points) << 1;
        var ends = (wholeEnds & ~points) | ((decimals + digits) & ~digits);

        var missingDigits = (starts | decimals) & ~digits;
        var leadingZeros = ((starts & Find(low, high, '0')) << 1) & digits;
        var errors = missingDigits | leadingZeros | (ends ^ commas);

        // The last number is cut off, so errors after the last comma do not count.
        return ulong.TrailingZeroCount(errors) > ulong.Log2(commas) ? commas : 0;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static Vector256<byte> AreDigits(Vector256<byte> text) =>
        Vector256.LessThan(text - Vector256.Create((byte)'0'), Vector256.Create((byte)10));

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong Find(Vector256<byte> low, Vector256<byte> high, char character) =>
        Join(Vector256.Equals(low, Vector256.Create((byte)character)), Vector256.Equals(high, Vector256.Create((byte)character)));

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong Join(Vector256<byte> low, Vector256<byte> high) =>
        low.ExtractMostSignificantBits() | ((ulong)high.ExtractMostSignificantBits() << 32);
}
