using MiniMilvus.Core.Expressions;

namespace MiniMilvus.Index.Values;

/// <summary>
/// An inclusive range to look up in a scalar index. It covers every value that a condition can match, and may cover more, because the
/// filter is evaluated again on the rows found. All numbers can therefore be indexed as doubles: rounding may make two integers equal, but
/// never reverses their order. Booleans are indexed as 1 and 0.
/// </summary>
public readonly record struct ValueRange
{
    internal ValueRange(double low, double high) => (Low, High) = (low, high);

    private ValueRange(string? lowText, string? highText, bool isPrefix) =>
        (IsText, LowText, HighText, IsPrefix) = (true, lowText, highText, isPrefix);

    public bool IsText { get; }

    internal double Low { get; }
    internal double High { get; }

    /// <summary>Null if unbounded.</summary>
    internal string? LowText { get; }

    /// <summary>Null if unbounded.</summary>
    internal string? HighText { get; }

    /// <summary>Whether strings that start with <see cref="HighText"/> are included.</summary>
    internal bool IsPrefix { get; }

    /// <summary>The strings with a given prefix.</summary>
    public static ValueRange Prefix(string text) => new(text, text, isPrefix: true);

    /// <summary>The range for a comparison with a constant; null if any value may match.</summary>
    public static ValueRange? Of(CompareOperator op, in FilterValue constant)
    {
        bool hasLowerBound = op is CompareOperator.Equal or CompareOperator.Greater or CompareOperator.GreaterOrEqual;
        bool hasUpperBound = op is CompareOperator.Equal or CompareOperator.Less or CompareOperator.LessOrEqual;
        if (!hasLowerBound && !hasUpperBound) return null;
        if (constant.Kind == FilterValueKind.Text)
            return new ValueRange(hasLowerBound ? constant.Text : null, hasUpperBound ? constant.Text : null, isPrefix: false);
        return NumberOf(constant) is { } number
            ? new ValueRange(hasLowerBound ? number : double.NegativeInfinity, hasUpperBound ? number : double.PositiveInfinity)
            : null;
    }

    internal static double? NumberOf(in FilterValue value) => value.Kind switch
    {
        FilterValueKind.Int or FilterValueKind.Float when !double.IsNaN(value.Number) => value.Number,
        FilterValueKind.Bool => value.Bool ? 1 : 0,
        _ => null,
    };
}
