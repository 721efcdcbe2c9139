using System.ComponentModel.DataAnnotations;
using System.Globalization;

namespace MiniMilvus.Core.Time;

/// <summary>
/// A <see cref="TimeSpan"/> range, held in seconds. The base class can compare times only through a type converter, which is not trim-safe.
/// </summary>
[AttributeUsage(AttributeTargets.Property)]
public sealed class TimeRangeAttribute(string minimum, string maximum)
    : RangeAttribute(Parse(minimum).TotalSeconds, Parse(maximum).TotalSeconds)
{
    /// <summary>The longest delay that .NET timers accept, about 2³² milliseconds.</summary>
    public const string TimerMax = "49.17:02:47.294";

    public TimeSpan Shortest { get; } = Parse(minimum);

    public TimeSpan Longest { get; } = Parse(maximum);

    /// <summary>The bounds of a range of times or numbers, for error messages.</summary>
    public static string Describe(RangeAttribute range) => range is TimeRangeAttribute time
        ? $"{time.Shortest} to {time.Longest}"
        : string.Create(CultureInfo.InvariantCulture, $"{range.Minimum} to {range.Maximum}");

    public override bool IsValid(object? value) => value is TimeSpan time && time >= Shortest && time <= Longest;

    public override string FormatErrorMessage(string name) =>
        string.Format(CultureInfo.CurrentCulture, ErrorMessageString, name, Shortest, Longest);

    private static TimeSpan Parse(string text) => TimeSpan.Parse(text, CultureInfo.InvariantCulture);
}
