using System.Buffers;
using System.Buffers.Text;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using System.Text.Json;

namespace MiniMilvus.Import.Literals;

/// <summary>
/// Writes floats as a JSON array, with the same text as <see cref="Utf8JsonWriter.WriteNumberValue(float)"/> in a fraction of its time:
/// the shortest decimal that reads back as the same float, and the nearest if there are several.
/// <para>
/// This is Giulietti's Schubfach method, for the range in which 64-bit integers compute it exactly. The numbers that round to a float
/// form an interval as wide as the gap between floats. If the k-th decimal is the first whose unit is below that gap, the interval
/// contains at least one number with k decimals, and at most one with fewer. The runtime writes the floats outside that range.
/// </para>
/// </summary>
internal static class FloatArrayWriter
{
    /// <summary>Covers a number with its comma, and the bytes that are stored beyond its end.</summary>
    private const int NumberBytesMax = 32;

    /// <summary>Smaller numbers are written with an exponent.</summary>
    private const float PlainMin = 0.0001f;

    private const int FractionBits = 23;
    private const uint HiddenBit = 1u << FractionBits;
    private const int ExponentBias = 127;
    private const int DecimalsStored = 16;

    private static ReadOnlySpan<ulong> PowersOfTen =>
    [
        1, 10, 100, 1_000, 10_000, 100_000, 1_000_000, 10_000_000, 100_000_000, 1_000_000_000, 10_000_000_000, 100_000_000_000,
        1_000_000_000_000, 10_000_000_000_000, 100_000_000_000_000, 1_000_000_000_000_000,
    ];

    /// <param name="marksWholeNumbers">Writes 10.0 in place of 10.</param>
    /// <exception cref="ArgumentException">A value is not finite.</exception>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static void Write(Utf8JsonWriter json, ReadOnlySpan<float> values, bool marksWholeNumbers = false)
    {
        var text = ArrayPool<byte>.Shared.Rent((values.Length + 1) * NumberBytesMax);
        var length = 1;
        foreach (var value in values)
        {
            var number = text.AsSpan(length, NumberBytesMax);
            var written = WriteNumber(value, number);
            length += marksWholeNumbers && float.IsInteger(value) ? MarkWholeNumber(number, written) : written;
            text[length++] = (byte)',';
        }

        length = Math.Max(length, 2);
        text[0] = (byte)'[';
        text[length - 1] = (byte)']';
        json.WriteRawValue(text.AsSpan(0, length), skipInputValidation: true);
        ArrayPool<byte>.Shared.Return(text);
    }

    /// <summary>Appends ".0" to a number that has neither a point nor an exponent. Returns its new length.</summary>
    public static int MarkWholeNumber(Span<byte> text, int length)
    {
        if (text[..length].ContainsAny(".E"u8))
        {
            return length;
        }

        ".0"u8.CopyTo(text[length..]);
        return length + 2;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization | MethodImplOptions.NoInlining)]
    private static int WriteNumber(float value, Span<byte> text)
    {
        // The magnitude is significand / 2^shift. The interval around a power of two is not symmetric.
        var bits = BitConverter.SingleToUInt32Bits(value);
        ulong significand = (bits & (HiddenBit - 1)) | HiddenBit;
        var shift = ExponentBias + FractionBits - (byte)(bits >> FractionBits);
        if (Math.Abs(value) is not (>= PlainMin and < HiddenBit) || significand == HiddenBit)
        {
            return WriteByRuntime(value, text);
        }

        var decimals = ((shift * 1233) >> 12) + 1; // 1233 / 4096 is log10(2).
        var scale = PowersOfTen[decimals - 1];
        var scaled = significand * scale;
        var half = 1UL << (shift - 1);
        if (((scaled * 10) & ((2 * half) - 1)) == half)
        {
            return WriteByRuntime(value, text); // Two decimals are equally near.
        }

        var shorter = (scaled + half) >> shift;
        var longer = ((scaled * 10) + half) >> shift;
        var isShorterInside = unchecked((2 * ((shorter << shift) - scaled)) + scale) < 2 * scale;
        var digits = unchecked(longer + (((shorter * 10) - longer) * (isShorterInside ? 1UL : 0UL))); // Without an unpredictable branch.

        var whole = significand >> shift;
        text[0] = (byte)'-';
        var length = (int)(bits >> 31);
        length += WriteWhole(whole, text[length..]);
        return length + WriteDecimals((digits - (whole * scale * 10)) * PowersOfTen[DecimalsStored - decimals], text[length..]);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int WriteWhole(ulong whole, Span<byte> text)
    {
        if (whole < 10)
        {
            text[0] = (byte)('0' + whole);
            return 1;
        }

        Utf8Formatter.TryFormat(whole, text, out var length);
        return length;
    }

    /// <summary>Writes the point and 16 decimals. Returns their length without trailing zeros.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int WriteDecimals(ulong decimals, Span<byte> text)
    {
        if (decimals == 0)
        {
            return 0;
        }

        var (first, second) = Math.DivRem(decimals, 100_000_000UL);
        var digits = Vector128.Create(EightDigits(first), EightDigits(second)).AsByte();
        text[0] = (byte)'.';
        (digits + Vector128.Create((byte)'0')).CopyTo(text[1..]);
        var notZero = Vector128.GreaterThan(digits, Vector128<byte>.Zero).ExtractMostSignificantBits();
        return BitOperations.Log2(notZero) + 2;
    }

    /// <summary>One digit per byte, the first in the lowest. Each step splits all groups of digits, and divides by multiplying.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong EightDigits(ulong number)
    {
        var fours = (number / 10_000) | ((number % 10_000) << 32);
        var hundreds = ((fours * 10_486) >> 20) & 0x0000007F_0000007F;
        var twos = hundreds | ((fours - (hundreds * 100)) << 16);
        var tens = ((twos * 103) >> 10) & 0x000F_000F_000F_000F;
        return tens | ((twos - (tens * 10)) << 8);
    }

    private static int WriteByRuntime(float value, Span<byte> text) =>
        float.IsFinite(value) && Utf8Formatter.TryFormat(value, text, out var length)
            ? length
            : throw new ArgumentException($"expected a finite number, found {value}", nameof(value));
}
