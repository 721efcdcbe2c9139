using System.Globalization;
using System.Text.RegularExpressions;

namespace MiniMilvus.Engine.Configuration;

/// <summary>Parses the sizes and durations of settings. Throws <see cref="FormatException"/> or <see cref="OverflowException"/>.</summary>
internal static partial class Quantities
{
    private static readonly Dictionary<string, long> s_bytes = new(StringComparer.OrdinalIgnoreCase)
    {
        ["B"] = 1, ["kB"] = 1_000, ["MB"] = 1_000_000, ["GB"] = 1_000_000_000, ["TB"] = 1_000_000_000_000,
        ["KiB"] = 1L << 10, ["MiB"] = 1L << 20, ["GiB"] = 1L << 30, ["TiB"] = 1L << 40,
        ["Ki"] = 1L << 10, ["Mi"] = 1L << 20, ["Gi"] = 1L << 30, ["Ti"] = 1L << 40,
    };

    private static readonly Dictionary<string, long> s_ticks = new(StringComparer.Ordinal)
    {
        ["us"] = TimeSpan.TicksPerMicrosecond, ["ms"] = TimeSpan.TicksPerMillisecond, ["s"] = TimeSpan.TicksPerSecond,
        ["m"] = TimeSpan.TicksPerMinute, ["min"] = TimeSpan.TicksPerMinute, ["h"] = TimeSpan.TicksPerHour, ["d"] = TimeSpan.TicksPerDay,
    };

    /// <summary>Converts a size such as 4GiB to a number of bytes. Any other text is returned unchanged.</summary>
    public static string InBytes(string text) => Sum(text, s_bytes)?.ToString(CultureInfo.InvariantCulture) ?? text;

    /// <summary>Accepts 30s, 1h30m and 00:00:30. Rejects "60" and "24:00:00", which .NET would read as days.</summary>
    public static TimeSpan Duration(string text)
    {
        var parts = text.Split(':');
        var hasHours = int.TryParse(parts[0].Split('.')[^1], CultureInfo.InvariantCulture, out var hours) && hours < 24;
        return text == "0" || parts.Length > 3 || (parts.Length > 1 && hasHours)
            ? TimeSpan.Parse(text, CultureInfo.InvariantCulture)
            : new TimeSpan(Sum(text, s_ticks) ?? throw new FormatException("not a duration"));
    }

    // Rounds up, because zero has a special meaning in many settings.
    private static long? Sum(string text, Dictionary<string, long> units) =>
        Terms().Match(text.Trim()) is { Success: true, Groups: var groups } && groups[2].Captures.All(unit => units.ContainsKey(unit.Value))
            ? (long)Math.Ceiling(groups[1].Captures.Zip(groups[2].Captures)
                .Sum(term => decimal.Parse(term.First.Value, CultureInfo.InvariantCulture) * units[term.Second.Value]))
            : null;

    [GeneratedRegex(@"^(?:([0-9]+(?:\.[0-9]+)?) ?([a-zA-Z]+))+$")]
    private static partial Regex Terms();
}
