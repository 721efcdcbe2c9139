using System.Globalization;
using System.Text.RegularExpressions;
using MiniMilvus.Core.Time;
using NodaTime;

namespace MiniMilvus.Import.Literals;

/// <summary>Converts between ISO 8601 text and the stored form of a Timestamptz: microseconds since 1970-01-01T00:00:00Z.</summary>
internal static partial class TimestampText
{
    /// <summary>The limit of .NET's parser. Only local mean times of the 19th century exceed it.</summary>
    private const int WrittenOffsetMinutesMax = 14 * 60;
    private const int ParsedOffsetHoursMax = 15;

    // The years 0000 to 9999, with one more day at each end so that they are complete in every time zone.
    private static readonly long s_min = new CivilTime(-1, 12, 31, 0, 0, 0, 0).ToMicroseconds();
    private static readonly long s_max = new CivilTime(10000, 1, 2, 0, 0, 0, 0).ToMicroseconds();

    /// <summary>Digits beyond microseconds are truncated. Throws <see cref="FormatException"/>.</summary>
    /// <param name="zone">Applies if the text has no UTC offset.</param>
    public static long Parse(string text, DateTimeZone zone)
    {
        var match = Pattern().Match(text.Trim());
        if (!match.Success)
        {
            throw Excerpt.Unexpected("an ISO 8601 timestamp such as 2025-05-01T23:59:59+08:00", text);
        }

        var fraction = int.Parse(match.Groups["fraction"].Value.PadRight(6, '0'), CultureInfo.InvariantCulture);
        var civil = new CivilTime(Part("year"), Part("month"), Part("day"), Part("hour"), Part("minute"), Part("second"), fraction);
        var local = civil.ToMicroseconds();
        if (CivilTime.Of(local) != civil)
        {
            throw Excerpt.Unexpected("an existing date and time", text);
        }

        if (!match.Groups["offset"].Success)
        {
            return FromLocal(local, zone);
        }

        var seconds = (Part("offsetHours") * 3600) + (Part("offsetMinutes") * 60) + Part("offsetSeconds");
        return Part("offsetHours") <= ParsedOffsetHoursMax
            ? CheckRange(local - ((match.Groups["offset"].ValueSpan[0] == '-' ? -seconds : seconds) * TimeSpan.MicrosecondsPerSecond))
            : throw Excerpt.Unexpected("a UTC offset from -15:59 to +15:59", text);

        int Part(string name) => match.Groups[name] is { Success: true } part ? int.Parse(part.ValueSpan, CultureInfo.InvariantCulture) : 0;
    }

    /// <summary>
    /// The instant at which clocks in a zone show a local time. Looking the offset up twice resolves a time that a clock change skips or
    /// repeats in the same way as Milvus. Throws <see cref="FormatException"/>.
    /// </summary>
    public static long FromLocal(long local, DateTimeZone zone) => CheckRange(local - OffsetAt(local - OffsetAt(local, zone), zone));

    public static bool IsInRange(long microseconds) => microseconds >= s_min && microseconds <= s_max;

    /// <summary>Returns its argument. Throws <see cref="FormatException"/>.</summary>
    public static long CheckRange(long microseconds) => IsInRange(microseconds)
        ? microseconds
        : throw new FormatException($"expected a timestamp in the years 0000 to 9999, found the year {CivilTime.Of(microseconds).Year}");

    /// <summary>RFC 3339 with the zone's offset, without trailing zeros in the fraction.</summary>
    public static string Format(long microseconds, DateTimeZone zone)
    {
        var minutes = WrittenOffsetMinutes(microseconds, zone);
        var t = CivilTime.Of(microseconds + (minutes * TimeSpan.MicrosecondsPerMinute));
        var fraction = FormattableString.Invariant($".{t.Microsecond:D6}").TrimEnd('0').TrimEnd('.');
        var offset = minutes == 0
            ? "Z"
            : FormattableString.Invariant($"{(minutes < 0 ? '-' : '+')}{Math.Abs(minutes) / 60:D2}:{Math.Abs(minutes) % 60:D2}");
        return FormattableString.Invariant(
            $"{t.Year:D4}-{t.Month:D2}-{t.Day:D2}T{t.Hour:D2}:{t.Minute:D2}:{t.Second:D2}{fraction}{offset}");
    }

    public static CivilTime ToLocal(long microseconds, DateTimeZone zone) => CivilTime.Of(microseconds + OffsetAt(microseconds, zone));

    /// <summary>
    /// The zone's offset, unless clients could not parse the result: DateTime.MaxValue is in the year 10000 east of Greenwich, and .NET and
    /// Python have no year 0.
    /// </summary>
    private static long WrittenOffsetMinutes(long microseconds, DateTimeZone zone)
    {
        // Historical offsets have seconds, which the format cannot express. Dropping them here keeps the instant exact.
        var own = OffsetAt(microseconds, zone) / TimeSpan.MicrosecondsPerMinute;
        for (var yearMin = 1; yearMin >= 0; yearMin--)
        {
            foreach (var minutes in (ReadOnlySpan<long>)[own, 0, -WrittenOffsetMinutesMax, WrittenOffsetMinutesMax])
            {
                var year = CivilTime.Of(microseconds + (minutes * TimeSpan.MicrosecondsPerMinute)).Year;
                if (year >= yearMin && year <= 9999 && Math.Abs(minutes) <= WrittenOffsetMinutesMax)
                {
                    return minutes;
                }
            }
        }

        return own;
    }

    private static long OffsetAt(long microseconds, DateTimeZone zone)
    {
        var (seconds, rest) = Math.DivRem(microseconds, TimeSpan.MicrosecondsPerSecond);
        seconds = Math.Clamp(rest < 0 ? seconds - 1 : seconds, Instant.MinValue.ToUnixTimeSeconds(), Instant.MaxValue.ToUnixTimeSeconds());
        return zone.GetUtcOffset(Instant.FromUnixTimeSeconds(seconds)).Seconds * TimeSpan.MicrosecondsPerSecond;
    }

    [GeneratedRegex("""
        ^(?<year>[0-9]{4}|-0001|10000)-(?<month>[0-9]{2})-(?<day>[0-9]{2})
        ([Tt ](?<hour>[0-9]{2}):(?<minute>[0-9]{2})(:(?<second>[0-9]{2})([.,](?<fraction>[0-9]{1,6})[0-9]{0,6})?)?
            ([ ]?(?<offset>[Zz]|UTC|[+-](?<offsetHours>[0-9]{2})(:?(?<offsetMinutes>[0-5][0-9])(:(?<offsetSeconds>[0-5][0-9]))?)?))?
        )?\z
        """, RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture)]
    private static partial Regex Pattern();
}
