using System.Buffers;
using System.Globalization;
using System.Numerics;
using System.Text;
using System.Text.Unicode;
using MiniMilvus.Core.Rows;

namespace MiniMilvus.Core.Expressions;

/// <summary>One value inside a filter: a constant, or what an operand yields for a row.</summary>
public readonly record struct FilterValue
{
    private readonly long _bits;

    /// <summary>A string, or the exact value of an integer that has overflowed into a Float.</summary>
    private readonly object? _reference;

    private FilterValue(FilterValueKind kind, long bits, object? reference)
    {
        Kind = kind;
        _bits = bits;
        _reference = reference;
    }

    public static readonly FilterValue Null;
    public static readonly FilterValue Other = new(FilterValueKind.Other, 0, null);
    public static readonly FilterValue Missing = new(FilterValueKind.Missing, 0, null);
    public static readonly FilterValue Undefined = new(FilterValueKind.Undefined, 0, null);

    /// <summary>Stands for a string whose UTF-8 bytes are returned separately.</summary>
    internal static readonly FilterValue Utf8Text = new(FilterValueKind.Text, 0, null);

    public FilterValueKind Kind { get; }
    public bool IsNumber => Kind is FilterValueKind.Int or FilterValueKind.Float;

    /// <summary>Whether <c>is null</c> holds for it.</summary>
    public bool IsNothing => Kind is FilterValueKind.None or FilterValueKind.Missing or FilterValueKind.Undefined;

    public bool Bool => _bits != 0;
    public long Int => _bits;
    public string Text => _reference as string ?? "";

    /// <summary>The number as a double, whichever kind of number it is; a large integer is rounded.</summary>
    public double Number => Kind == FilterValueKind.Int ? _bits : BitConverter.Int64BitsToDouble(_bits);

    /// <summary>The value of an integer of any size; null for everything else.</summary>
    internal BigInteger? Exact => Kind == FilterValueKind.Int ? _bits : _reference as BigInteger?;

    public static FilterValue Of(bool value) => new(FilterValueKind.Bool, value ? 1 : 0, null);
    public static FilterValue Of(long value) => new(FilterValueKind.Int, value, null);
    public static FilterValue Of(double value) => new(FilterValueKind.Float, BitConverter.DoubleToInt64Bits(value), null);
    public static FilterValue Of(string value) => new(FilterValueKind.Text, 0, value);

    /// <summary>Beyond 64 bits the result is a Float that keeps its exact value, up to the range of a double.</summary>
    internal static FilterValue OfInteger(BigInteger value) =>
        value >= long.MinValue && value <= long.MaxValue ? Of((long)value)
        : new(FilterValueKind.Float, BitConverter.DoubleToInt64Bits((double)value), double.IsFinite((double)value) ? value : null);

    /// <summary>Restores a value other than text from its kind and its <see cref="Int"/>.</summary>
    internal static FilterValue OfBits(FilterValueKind kind, long bits) => new(kind, bits, null);

    /// <summary>An ISO literal, during parsing.</summary>
    internal static FilterValue OfTimestamp(long microseconds) => new(FilterValueKind.Timestamp, microseconds, null);

    /// <summary>An array as one value, equal to those with equal elements. With an object in it, it is comparable with nothing.</summary>
    public static FilterValue OfArray(IReadOnlyCollection<FilterValue> elements)
    {
        if (elements.Any(e => e.Kind == FilterValueKind.Other))
        {
            return Other;
        }

        // 1 and 1.0 are one number.
        var same = elements.Select(e => e.Kind == FilterValueKind.Float && AreEqual(e, Of((long)e.Number)) ? Of((long)e.Number) : e);
        return OfArrayText(FilterWriter.Write([.. same]));
    }

    /// <summary>Restores an array from its <see cref="Text"/>.</summary>
    internal static FilterValue OfArrayText(string text) => new(FilterValueKind.Array, 0, text);

    /// <summary>Null unless this is a string that UTF-8 can represent. An escape can spell half of a surrogate pair.</summary>
    internal byte[]? ToUtf8()
    {
        if (Kind != FilterValueKind.Text)
        {
            return null;
        }

        var bytes = new byte[Encoding.UTF8.GetByteCount(Text)];
        return Utf8.FromUtf16(Text, bytes, out _, out _, replaceInvalidSequences: false) == OperationStatus.Done ? bytes : null;
    }

    /// <summary>True when both have the same kind (all numbers are one kind) and are equal.</summary>
    public static bool AreEqual(in FilterValue a, in FilterValue b) =>
        a.IsNumber && b.IsNumber ? OrderOfNumbers(a, b) == 0
        : a.Kind == b.Kind && a.Kind switch
        {
            FilterValueKind.Bool => a.Bool == b.Bool,
            FilterValueKind.Text or FilterValueKind.Array => a.Text == b.Text,
            _ => false,
        };

    /// <summary>Whether <c>a op b</c> holds. Values of different kinds are unequal and unordered; callers rule out null first.</summary>
    public static bool Holds(in FilterValue a, CompareOperator op, in FilterValue b)
    {
        switch (op)
        {
            case CompareOperator.Equal:
                return AreEqual(a, b);
            case CompareOperator.NotEqual:
                return a.Kind != FilterValueKind.Undefined && b.Kind != FilterValueKind.Undefined && !AreEqual(a, b);
        }

        if (a.Kind == FilterValueKind.Text && b.Kind == FilterValueKind.Text)
        {
            return Ordered(Utf8Order.Compare(a.Text, b.Text), op);
        }

        return a.IsNumber && b.IsNumber && OrderOfNumbers(a, b) is { } order && Ordered(order, op);
    }

    /// <summary>Exact, also between an integer beyond 2^53 and a double; null when one of them is not a number (NaN).</summary>
    internal static int? OrderOfNumbers(in FilterValue a, in FilterValue b) => (a.Kind, b.Kind) switch
    {
        (FilterValueKind.Int, FilterValueKind.Int) => a._bits.CompareTo(b._bits),
        _ when a._reference is BigInteger wide => OrderOfWide(wide, b),
        _ when b._reference is BigInteger wide => -OrderOfWide(wide, a),
        (FilterValueKind.Int, _) => Order(a._bits, b.Number),
        (_, FilterValueKind.Int) => -Order(b._bits, a.Number),
        _ => a.Number < b.Number ? -1 : a.Number > b.Number ? 1 : a.Number == b.Number ? 0 : null,
    };

    // Dropping the fraction is harmless: a double as large as a wide integer has none.
    private static int? OrderOfWide(BigInteger wide, in FilterValue other) =>
        double.IsNaN(other.Number) ? null
        : double.IsInfinity(other.Number) ? -Math.Sign(other.Number)
        : wide.CompareTo(other.Exact ?? new BigInteger(other.Number));

    private static int? Order(long integer, double real)
    {
        const double end = 9223372036854775808.0; // 2^63 is a double, but no long.
        if (double.IsNaN(real))
        {
            return null;
        }

        if (real is >= end or < -end)
        {
            return real > 0 ? -1 : 1;
        }

        var floor = Math.Floor(real);
        var order = integer.CompareTo((long)floor);
        return order == 0 && floor < real ? -1 : order;
    }

    private static bool Ordered(int order, CompareOperator op) => op switch
    {
        CompareOperator.Less => order < 0,
        CompareOperator.LessOrEqual => order <= 0,
        CompareOperator.Greater => order > 0,
        _ => order >= 0,
    };

    public override string ToString() => Kind switch
    {
        FilterValueKind.Bool => Bool ? "true" : "false",
        FilterValueKind.Int => _bits.ToString(CultureInfo.InvariantCulture),
        FilterValueKind.Float => Number.ToString("R", CultureInfo.InvariantCulture),
        FilterValueKind.Text => $"'{Text}'",
        FilterValueKind.Array => Text,
        FilterValueKind.Timestamp => "a timestamp",
        FilterValueKind.None or FilterValueKind.Missing or FilterValueKind.Undefined => "null",
        _ => "(object)",
    };
}
