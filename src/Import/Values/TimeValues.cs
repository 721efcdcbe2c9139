using MiniMilvus.Core.Time;
using MiniMilvus.Import.Literals;
using static MiniMilvus.Import.Values.FileValue;

namespace MiniMilvus.Import.Values;

/// <summary>Formats the temporal values of files in ISO 8601, without dropping digits.</summary>
internal static class TimeValues
{
    public const long SecondsPerDay = 86_400;
    public const long NanosecondsPerSecond = 1_000_000_000;

    /// <param name="days">Since 1970-01-01.</param>
    public static Formatted Date(long days) => new(Split((Int128)days * SecondsPerDay, 1).Date);

    /// <param name="ticks">Since midnight. DuckDB allows 24:00:00.</param>
    public static Formatted Time(long ticks, long ticksPerSecond, bool isUtc) => ticks >= 0 && ticks <= SecondsPerDay * ticksPerSecond
        ? new((ticks == SecondsPerDay * ticksPerSecond ? "24:00:00" : Split(ticks, ticksPerSecond).Time) + (isUtc ? "Z" : ""))
        : throw new FormatException($"expected a time of day, found {ticks / ticksPerSecond} seconds since midnight");

    /// <param name="ticks">Since 1970-01-01T00:00:00.</param>
    public static Formatted Timestamp(Int128 ticks, long ticksPerSecond, bool isUtc)
    {
        var (date, time) = Split(ticks, ticksPerSecond);
        return new($"{date}T{time}{(isUtc ? "Z" : "")}", ticks == (long)ticks ? (long)ticks : null);
    }

    public static Formatted Interval(uint months, uint days, uint milliseconds) =>
        new(FormattableString.Invariant($"P{months}M{days}DT{milliseconds / 1000m}S"));

    /// <summary>Covers the range of a Timestamptz. The first hours of the year 1 east of Greenwich are in the year 0 in UTC.</summary>
    private static (string Date, string Time) Split(Int128 ticks, long ticksPerSecond)
    {
        var fraction = (long)(((ticks % ticksPerSecond) + ticksPerSecond) % ticksPerSecond);
        var seconds = (ticks - fraction) / ticksPerSecond;
        var microseconds = long.CreateSaturating(seconds * TimeSpan.MicrosecondsPerSecond);
        if (!TimestampText.IsInRange(microseconds))
        {
            throw new FormatException($"expected a date in the years 0000 to 9999, found {seconds} seconds since 1970");
        }

        var t = CivilTime.Of(microseconds);
        var decimals = (decimal)fraction / ticksPerSecond;
        return (
            FormattableString.Invariant($"{t.Year:D4}-{t.Month:D2}-{t.Day:D2}"),
            FormattableString.Invariant($"{t.Hour:D2}:{t.Minute:D2}:{t.Second:D2}{decimals:.#########}"));
    }
}
