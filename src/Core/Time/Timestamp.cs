using System.Globalization;

namespace MiniMilvus.Core.Time;

/// <summary>
/// A hybrid timestamp, as in Milvus: 46 bits of milliseconds since the Unix epoch, 18 bits of counter.
/// Granted only by the <see cref="ITimestampOracle"/>; its order is the order of everything.
/// </summary>
[method: System.Text.Json.Serialization.JsonConstructor]
public readonly record struct Timestamp(ulong Value) : IComparable<Timestamp>
{
    public const int LogicalBits = 18;
    public const ulong LogicalMask = (1UL << LogicalBits) - 1;

    public static readonly Timestamp Zero;
    /// <summary>Milvus's "Eventually": any snapshot will do.</summary>
    public static readonly Timestamp Eventually = new(1);
    public static readonly Timestamp Max = new(ulong.MaxValue);

    public static Timestamp FromUnixMilliseconds(long milliseconds, uint logical = 0) =>
        new(((ulong)milliseconds << LogicalBits) | logical);

    public long UnixMilliseconds => (long)(Value >> LogicalBits);
    public Timestamp Plus(ulong ticks) => new(Value + ticks);

    /// <summary>This timestamp moved ahead by <paramref name="span"/>, in whole milliseconds.</summary>
    public Timestamp Plus(TimeSpan span) => Plus((ulong)span.TotalMilliseconds << LogicalBits);

    /// <summary>This timestamp moved back by <paramref name="span"/>, never below 1.</summary>
    public Timestamp Minus(TimeSpan span)
    {
        var back = (ulong)span.TotalMilliseconds << LogicalBits;
        return Value <= back + 1 ? Eventually : new(Value - back);
    }

    public int CompareTo(Timestamp other) => Value.CompareTo(other.Value);
    public static Timestamp Later(Timestamp a, Timestamp b) => a > b ? a : b;
    public static Timestamp Earlier(Timestamp a, Timestamp b) => a < b ? a : b;
    public static bool operator <(Timestamp a, Timestamp b) => a.Value < b.Value;
    public static bool operator >(Timestamp a, Timestamp b) => a.Value > b.Value;
    public static bool operator <=(Timestamp a, Timestamp b) => a.Value <= b.Value;
    public static bool operator >=(Timestamp a, Timestamp b) => a.Value >= b.Value;
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{UnixMilliseconds}.{Value & LogicalMask}");
}
