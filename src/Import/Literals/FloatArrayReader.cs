using System.Globalization;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using System.Text.Json;

namespace MiniMilvus.Import.Literals;

/// <summary>
/// Reads a JSON array of numbers as floats, correctly rounded, in a fraction of the time that a <see cref="Utf8JsonReader"/> takes.
/// <para>
/// A float has only 24 bits, so the first 16 decimals, computed in doubles, almost always decide it:
/// <code>
/// 0.10000000149011612   is between   0.1000000014901151   and   0.1000000014901172,   which both round to 0.1f
/// </code>
/// Rounding is monotonic, so if both bounds round to the same float, the number does too. Otherwise the runtime parses it.
/// </para>
/// </summary>
internal static class FloatArrayReader
{
    /// <summary>A number's digits are looked for in this many bytes.</summary>
    private const int DigitsEndMax = 31;

    /// <summary>Covers every byte that is loaded for one number.</summary>
    private const int WindowBytes = 48;

    private const int WholeDigitsMax = 18;
    private const int DecimalsUsed = 16;
    private const double LastDecimal = 1e-16;

    /// <summary>Far more than the relative error of the few operations on doubles, each of which adds about 1e-16.</summary>
    private const double Margin = 1e-14;

    /// <summary>
    /// Returns false for anything but a well-formed array of numbers. It may also do so if the array is empty, or has a number with more
    /// than about 30 digits or an exponent of three. The caller then uses a <see cref="Utf8JsonReader"/>, which accepts the text or says
    /// what is wrong.
    /// </summary>
    /// <param name="json">Begins with the array. Any text may follow.</param>
    /// <param name="values">Receives as many numbers as fit. The others are only checked and counted.</param>
    /// <param name="length">The bytes of the array, with its brackets.</param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static bool TryRead(ReadOnlySpan<byte> json, Span<float> values, out int count, out int length)
    {
        (count, length) = (0, 0);
        if (json is not [(byte)'[', ..])
        {
            return false;
        }

        Span<byte> padded = stackalloc byte[WindowBytes];
        var found = 0;
        var at = 0;
        do
        {
            var commas = found < values.Length ? 0 : PlainNumbers.FindCommas(json[(at + 1)..]);
            if (commas != 0)
            {
                found += BitOperations.PopCount(commas);
                at += 1 + BitOperations.Log2(commas);
                continue;
            }

            at = SkipSpaces(json, at + 1);
            var rest = json[at..];
            var window = (rest.Length >= WindowBytes ? rest : Pad(rest, padded))[..WindowBytes];
            if (!TryScan(window, out var number))
            {
                return false;
            }

            if (found < values.Length)
            {
                values[found] = ToSingle(window, number);
            }

            found++;
            at = SkipSpaces(json, at + number.Length);
        }
        while (at < json.Length && json[at] == ',');

        (count, length) = (found, at + 1);
        return at < json.Length && json[at] == ']';
    }

    /// <summary>One JSON number. <see cref="Utf8JsonReader.GetSingle"/> rounds a tie the wrong way if zeros pad it to 20 digits.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public static float Parse(ReadOnlySpan<byte> number) => float.Parse(number, NumberStyles.Float, CultureInfo.InvariantCulture);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int SkipSpaces(ReadOnlySpan<byte> json, int at)
    {
        while ((uint)at < (uint)json.Length && json[at] <= ' ' && json[at] is (byte)' ' or (byte)'\n' or (byte)'\r' or (byte)'\t')
        {
            at++;
        }

        return at;
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static ReadOnlySpan<byte> Pad(ReadOnlySpan<byte> rest, Span<byte> padded)
    {
        padded.Clear();
        rest.CopyTo(padded);
        return padded;
    }

    /// <summary>Stops within a number that is too long or has a leading zero. The caller then finds no separator.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static bool TryScan(ReadOnlySpan<byte> text, out Number number)
    {
        number = default;
        number.Sign = text[0] == '-' ? 1 : 0; // A branch on the sign would be mispredicted half of the time.
        var at = number.Sign;
        if (!IsDigit(text[at]))
        {
            return false;
        }

        number.Whole = text[at++] - '0';
        while (IsDigit(text[at]) && number.Whole != 0 && at < WholeDigitsMax)
        {
            number.Whole = (number.Whole * 10) + (text[at++] - '0');
        }

        if (text[at] == '.')
        {
            var others = ~PlainNumbers.AreDigits(Vector256.Create(text)).ExtractMostSignificantBits();
            number.DecimalsStart = ++at;
            number.Decimals = BitOperations.TrailingZeroCount((others | (1u << DigitsEndMax)) >> at);
            if (number.Decimals == 0)
            {
                return false;
            }

            at += number.Decimals;
        }

        if (text[at] is (byte)'e' or (byte)'E')
        {
            var sign = text[++at];
            at += sign is (byte)'-' or (byte)'+' ? 1 : 0;
            if (!IsDigit(text[at]))
            {
                return false;
            }

            var exponent = text[at++] - '0';
            if (IsDigit(text[at]))
            {
                exponent = (exponent * 10) + (text[at++] - '0');
            }

            number.Exponent = sign == '-' ? -exponent : exponent;
        }

        number.Length = at;
        return true;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static bool IsDigit(byte character) => (uint)(character - '0') <= 9;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static float ToSingle(ReadOnlySpan<byte> text, in Number number)
    {
        var decimals = FirstDecimals(text[number.DecimalsStart..], number.Decimals);
        var cutOff = (uint)number.Decimals / DecimalsUsed; // 1 if there may be further decimals, and otherwise 0.
        var low = (number.Whole + (decimals * LastDecimal)) * (1 - Margin);
        var high = (number.Whole + ((decimals + cutOff) * LastDecimal)) * (1 + Margin);
        if (number.Exponent != 0)
        {
            var scale = Math.Pow(10, number.Exponent);
            low *= scale;
            high *= scale;
        }

        return (float)low == (float)high
            ? BitConverter.Int32BitsToSingle(BitConverter.SingleToInt32Bits((float)low) | (number.Sign << 31))
            : Parse(text[..number.Length]);
    }

    /// <summary>The first 16 decimals as an integer, padded with zeros. Each multiplication joins neighboring groups of digits.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static long FirstDecimals(ReadOnlySpan<byte> text, int count)
    {
        var isUsed = Vector128.LessThan(Vector128<sbyte>.Indices, Vector128.Create((sbyte)count)).AsByte();
        var digits = (Vector128.Create(text) - Vector128.Create((byte)'0')) & isUsed;
        var twos = (digits.AsUInt16() * (ushort)((10 << 8) + 1)) >>> 8;
        var fours = ((twos.AsUInt32() * ((100u << 16) + 1)) >>> 16).AsUInt64();
        var first = unchecked(fours[0] * ((10_000UL << 32) + 1)) >> 32;
        var second = unchecked(fours[1] * ((10_000UL << 32) + 1)) >> 32;
        return (long)((first * 100_000_000) + second);
    }

    /// <summary>The parts of a number such as -12.345e6.</summary>
    private struct Number
    {
        public int Sign;
        public long Whole;
        public int DecimalsStart;
        public int Decimals;
        public int Exponent;
        public int Length;
    }
}
