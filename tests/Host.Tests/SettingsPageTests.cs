using System.Globalization;
using System.Reflection;
using System.Text.RegularExpressions;
using MiniMilvus.Engine.Configuration;

namespace MiniMilvus.Host.Tests;

/// <summary>Each setting stands in one table of the documents, with the default that it has.</summary>
public sealed class SettingsPageTests
{
    private const string Main = "docs/operating/configuration.md", Advanced = "docs/operating/settings.md";
    private const string Marker =
        "<!-- Names and defaults are generated from the options; edit only meanings and order. See CONTRIBUTING.md. -->\n";

    private static readonly string[] Pages = [Main, Advanced, "docs/operating/running.md", "docs/backends.md", "docs/replication.md"];

    /// <summary>Their defaults depend on the machine.</summary>
    private static readonly string[] OfTheMachine = ["DataNode:IndexThreads", "QueryNode:GraphWorkers", "QueryNode:SearchThreads"];

    private static readonly IReadOnlyList<(string Key, string? Default)> Rows = [.. Pages.SelectMany(RowsOf)];

    private static readonly HostOptions Defaults = Settings.Of([], "test").Options;

    [Fact]
    public void Main_page_has_about_thirty_settings() => Assert.InRange(RowsOf(Main).Count(), 25, 35);

    [Fact]
    public void Documentation_is_generated_from_the_options()
    {
        var described = Pages.Except([Advanced]).SelectMany(RowsOf).Select(r => r.Key);
        var unlisted = Settings.Keys.Keys.Except(described, StringComparer.OrdinalIgnoreCase).ToHashSet(StringComparer.OrdinalIgnoreCase);
        var current = File.ReadAllText(Repository.PathOf(Advanced)).Split(Marker)[1];
        var generated = Regex.Replace(current, @"(?m)^\| (?<keys>`.*?`)(?<mark> \*)? \|(?<default>.*?)\|(?<meaning>.*)\|\n", row =>
        {
            var keys = row.Groups["keys"].Value.Split(", ").Select(key => key.Trim('`')).Where(unlisted.Remove).ToList();
            return string.Concat(keys.GroupBy(key => OfTheMachine.Contains(key) ? row.Groups["default"].Value.Trim() : DefaultOf(key))
                .Select(same => $"| `{string.Join("`, `", same)}`{row.Groups["mark"]} | {same.Key} |{row.Groups["meaning"]}|\n"));
        });
        generated += string.Concat(unlisted.Order(StringComparer.Ordinal).Select(key => $"| `{key}` | {DefaultOf(key)} | |\n"));

        GeneratedPage.AssertCurrent(Advanced, Marker, generated);
        Assert.False(generated.Contains("| |\n", StringComparison.Ordinal), $"{Advanced}: write the meaning of each new setting");

        static string DefaultOf(string key) => Shown(key) is { Length: > 0 } text ? text : "none";
    }

    [Fact]
    public void Every_setting_is_described_once()
    {
        var described = Rows.Select(r => r.Key).ToList();
        var expected = Settings.Keys.Keys.Order(StringComparer.OrdinalIgnoreCase);
        Assert.Equal(expected, described.Order(StringComparer.OrdinalIgnoreCase), StringComparer.OrdinalIgnoreCase);
    }

    [Fact]
    public void Defaults_are_those_of_the_code()
    {
        var wrong = from row in Rows
                    where row.Default is not null && !OfTheMachine.Contains(row.Key)
                    let value = Shown(row.Key)
                    where value.Length > 0 && value != row.Default
                    select $"{row.Key}: {value}, not {row.Default}";
        Assert.Empty(wrong);
    }

    [Theory]
    [InlineData("Woodpecker:ReadBytes", 1536, "1,536")]
    [InlineData("Woodpecker:ReadBytes", 4L << 30, "4 GiB")]
    [InlineData("Proxy:QueriesMax", 1024, "1,024")]
    [InlineData("GrpcPort", 19530, "19530")]
    public void Numbers_are_written_as_people_read_them(string key, object value, string expected) =>
        Assert.Equal(expected, Text(key, value));

    private static IEnumerable<(string Key, string? Default)> RowsOf(string page)
    {
        var column = -1;
        foreach (var line in File.ReadLines(Repository.PathOf(page)))
        {
            var cells = line.Split('|').Select(c => c.Trim()).ToList();
            if (cells.Count > 3 && cells[1] == "setting")
            {
                column = cells.IndexOf("default");
                continue;
            }

            foreach (Match key in Regex.Matches(cells.Count > 3 ? cells[1] : "", "`([A-Za-z0-9:]+)`"))
            {
                if (Settings.Keys.ContainsKey(key.Groups[1].Value))
                {
                    yield return (key.Groups[1].Value, column < 0 ? null : cells[column].Trim('`'));
                }
            }
        }
    }

    private static string Shown(string key)
    {
        var setting = Settings.Keys.Single(k => k.Key.Equals(key, StringComparison.OrdinalIgnoreCase));
        var holder = new object[] { Defaults }
            .Concat(typeof(HostOptions).GetProperties().Select(p => p.GetValue(Defaults)!))
            .First(o => o?.GetType() == setting.Value.ReflectedType);
        return Text(setting.Key, setting.Value.GetValue(holder)!);
    }

    private static string Text(string key, object value) => value switch
    {
        bool flag => flag ? "true" : "false",
        string text => text,
        IReadOnlyList<string> texts => string.Join(',', texts),
        TimeSpan { Ticks: 0 } => "0",
        TimeSpan { Ticks: long.MaxValue } => "never",
        TimeSpan time when time.TotalDays >= 1 => $"{time.TotalDays} day",
        TimeSpan time when time.TotalHours >= 1 => $"{time.TotalHours} h",
        TimeSpan time when time.TotalMinutes >= 1 => $"{time.TotalMinutes} min",
        TimeSpan time when time.TotalSeconds >= 1 => $"{time.TotalSeconds} s",
        TimeSpan time => $"{time.TotalMilliseconds} ms",
        int or long when key.EndsWith("Port", StringComparison.Ordinal) => $"{value}",
        int or long when Regex.IsMatch(key, "Bytes|MaxSize") => Size(Convert.ToInt64(value, CultureInfo.InvariantCulture)),
        int or long => string.Create(CultureInfo.InvariantCulture, $"{value:N0}"),
        _ => Convert.ToString(value, CultureInfo.InvariantCulture)!,
    };

    private static string Size(long bytes)
    {
        string[] units = ["", " KiB", " MiB", " GiB"];
        var unit = 0;
        for (; bytes > 0 && bytes % 1024 == 0 && unit < units.Length - 1; unit++)
        {
            bytes /= 1024;
        }

        return string.Create(CultureInfo.InvariantCulture, $"{bytes:N0}{units[unit]}");
    }
}
