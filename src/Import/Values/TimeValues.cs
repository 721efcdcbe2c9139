using System.Globalization;
using static MiniMilvus.Import.Values.FileValue;

namespace MiniMilvus.Import.Values;

/// <summary>Formats the temporal values of files in ISO 8601, without dropping digits.</summary>
internal static class TimeValues
{
    public const long SecondsPerDay = 86_400;
    public const long NanosecondsPerSecond = 1_000_000_000;

    private static readonly long s_secondsMin = DateTimeOffset.MinValue.ToUnixTimeSeconds();
    private static readonly long s_secondsMax = DateTimeOffset.MaxValue.ToUnixTimeSeconds();

    /// <param name="days">Since 1970-01-01.</param>
    public static Formatted Date(long days) => new(Format((Int128)days * SecondsPerDay, 1, "yyyy-MM-dd"));

    /// <param name="ticks">Since midnight. DuckDB allows 24:00:00.</param>
    public static Formatted Time(long ticks, long ticksPerSecond, bool isUtc) => ticks >= 0 && ticks <= SecondsPerDay * ticksPerSecond
        ? new((ticks == SecondsPerDay * ticksPerSecond ? "24:00:00" : Format(ticks, ticksPerSecond, "HH:mm:ss")) + (isUtc ? "Z" : ""))
        : throw new FormatException($"expected a time of day, found {ticks / ticksPerSecond} seconds since midnight");

    /// <param name="ticks">Since 1970-01-01T00:00:00.</param>
    public static Formatted Timestamp(Int128 ticks, long ticksPerSecond, bool isUtc) => new(
        Format(ticks, ticksPerSecond, "yyyy-MM-dd'T'HH:mm:ss") + (isUtc ? "Z" : ""), ticks == (long)ticks ? (long)ticks : null);

    public static Formatted Interval(uint months, uint days, uint milliseconds) =>
        new(FormattableString.Invariant($"P{months}M{days}DT{milliseconds / 1000m}S"));

    private static string Format(Int128 ticks, long ticksPerSecond, string pattern)
    {
        var fraction = (long)(((ticks % ticksPerSecond) + ticksPerSecond) % ticksPerSecond);
        var seconds = (ticks - fraction) / ticksPerSecond;
        if (seconds < s_secondsMin || seconds > s_secondsMax)
        {
            throw new FormatException($"expected a date in the years 1 to 9999, found {seconds} seconds since 1970");
        }

        return DateTimeOffset.FromUnixTimeSeconds((long)seconds).ToString(pattern, CultureInfo.InvariantCulture)
            + ((decimal)fraction / ticksPerSecond).ToString(".#########", CultureInfo.InvariantCulture);
    }
}
