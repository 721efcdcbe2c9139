using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using MiniMilvus.Core.Rows;

namespace MiniMilvus.Core.Query;

/// <summary>
/// One field of a <see cref="RowOrder"/>. Values of every scalar type are compared as an <see cref="EncodedKey"/>: a text by its UTF-8
/// bytes, and any other value by an integer that sorts as the value does.
/// </summary>
internal readonly record struct OrderTerm(FieldId Field, bool IsDescending = false, bool NullsFirst = false)
{
    /// <summary>A text borrows the column's memory.</summary>
    public static EncodedKey? ValueOf(Column column, int row) => column.IsNull(row) ? null : column switch
    {
        StringColumn => new EncodedKey(column.BytesAt(row)),
        ScalarColumn<long> longs => new EncodedKey(longs.Values.Span[row]),
        ScalarColumn<int> ints => new EncodedKey(ints.Values.Span[row]),
        ScalarColumn<bool> flags => new EncodedKey(flags.Values.Span[row] ? 1 : 0),
        _ => new EncodedKey(Encode(column.ValueAt(row).Number)),
    };

    public int Compare(in EncodedKey? a, in EncodedKey? b)
    {
        if (a is { } x && b is { } y)
        {
            return IsDescending ? y.CompareTo(x) : x.CompareTo(y);
        }

        var nullsLast = b.HasValue.CompareTo(a.HasValue);
        return NullsFirst ? -nullsLast : nullsLast;
    }

    /// <summary>Skips the numbers or texts that sort after a bound. The filler of a null counts as a value.</summary>
    /// <returns>How many rows, from <paramref name="first"/> on, can be skipped. For other types that is none.</returns>
    public int CountAfter(EncodedKey bound, Column column, int first, int count) => column switch
    {
        ScalarColumn<long> c => CountAfter(c.Values.Span.Slice(first, count), bound.Number),
        ScalarColumn<int> c => CountAfter(c.Values.Span.Slice(first, count), (int)bound.Number),
        ScalarColumn<double> c => CountAfter(c.Values.Span.Slice(first, count), Decode(bound.Number)),
        ScalarColumn<float> c => CountAfter(c.Values.Span.Slice(first, count), (float)Decode(bound.Number)),
        StringColumn { Packed: { } texts } when count > 0 => CountTextsAfter(texts, first, count, bound.Utf8),
        _ => 0,
    };

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private int CountTextsAfter(PackedValues texts, int first, int count, ReadOnlySpan<byte> bound)
    {
        var bytes = texts.Read(first, count, out var offsets);
        var skipped = 0;
        for (; skipped + 1 < offsets.Length; skipped++)
        {
            var text = bytes[(offsets[skipped] - offsets[0])..(offsets[skipped + 1] - offsets[0])];
            var order = text.SequenceCompareTo(bound);
            if (IsDescending ? order >= 0 : order <= 0)
            {
                break;
            }
        }

        return skipped;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private int CountAfter<T>(ReadOnlySpan<T> values, T bound)
        where T : struct, IComparisonOperators<T, T, bool>
    {
        var count = 0;
        var bounds = new Vector<T>(bound);
        foreach (var next in MemoryMarshal.Cast<T, Vector<T>>(values))
        {
            if (!(IsDescending ? Vector.LessThanAll(next, bounds) : Vector.GreaterThanAll(next, bounds)))
            {
                break;
            }

            count += Vector<T>.Count;
        }

        while (count < values.Length && (IsDescending ? values[count] < bound : values[count] > bound))
        {
            count++;
        }

        return count;
    }

    /// <summary>Negative zero equals zero.</summary>
    private static long Encode(double value) => value == 0 ? 0 : FlipNegative(BitConverter.DoubleToInt64Bits(value));

    private static double Decode(long encoded) => BitConverter.Int64BitsToDouble(FlipNegative(encoded));

    /// <summary>A double is a sign and a magnitude, so the bits of negative ones sort in reverse.</summary>
    private static long FlipNegative(long bits) => bits < 0 ? bits ^ long.MaxValue : bits;
}
