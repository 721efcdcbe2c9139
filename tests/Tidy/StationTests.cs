using System.Globalization;
using System.Text.RegularExpressions;
using MiniMilvus.Core.Events;

namespace MiniMilvus.Tidy;

/// <summary>
/// The stations have one table, <see cref="StationTable"/>. The files, the tour and every comment that names a station agree with it.
/// </summary>
public sealed class StationTests
{
    public static TheoryData<StationWay> Ways => [.. Enum.GetValues<StationWay>()];

    [Fact]
    public void Every_station_is_a_file_and_every_value_has_its_row()
    {
        var files = StationTable.All.SelectMany(s => s.Through is { } hop ? [s.File, hop.File] : new[] { s.File });
        Repository.None(
            files.Where(f => !Repository.Has($"src/{f}.cs")).Select(f => $"src/{f}.cs"), "A station of StationTable is no file:");
        Assert.Equal(Enum.GetValues<Station>().Order(), StationTable.All.Select(s => s.Station).Order());
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public void The_stations_of_a_way_are_numbered_and_named_once(StationWay way)
    {
        var stations = StationTable.All.Where(s => s.Way == way).ToList();
        Assert.Equal(Enumerable.Range(1, stations.Count), stations.Select(s => s.Number));
        Assert.Equal(stations.Count, stations.Select(s => s.Name).Distinct().Count());
    }

    [Fact]
    public void Every_station_is_reported()
    {
        var reported = Repository.Sources("src")
            .Where(f => !f.StartsWith("src/Core/Events/", StringComparison.Ordinal))
            .Where(f => !f.StartsWith("src/Engine/", StringComparison.Ordinal))
            .SelectMany(f => Regex.Matches(Repository.Read(f), @"\bStation\.(\w+)").Select(m => m.Groups[1].Value)).ToHashSet();
        Repository.None(Enum.GetNames<Station>().Where(s => !reported.Contains(s)), "No role reports:");
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public void The_tour_prints_the_table(StationWay way)
    {
        var wanted = string.Join('\n', Rows(way));
        Assert.True(Repository.Read("docs/tour/README.md").Contains(wanted, StringComparison.Ordinal),
            $"docs/tour/README.md needs the table of StationTable:\n{wanted}");
    }

    [Fact]
    public void A_comment_that_names_a_station_has_its_number()
    {
        var offenders = new List<string>();
        var found = 0;
        foreach (var path in Repository.Sources("src").Where(p => !p.StartsWith("src/Core/Events/", StringComparison.Ordinal)))
        {
            foreach (Match match in Regex.Matches(Repository.Read(path), @"(?:<summary>|///) *Station (\d\w*)"))
            {
                found++;
                Check(path, path[4..^3], match.Groups[1].Value);
            }
        }

        foreach (var readme in Repository.Folders("src").Select(p => $"src/{p}/README.md"))
        {
            foreach (Match match in Regex.Matches(Repository.Read(readme), @"`([\w/]+)(?:\.cs)?` \((?:station )?(\d+\w*)\)"))
            {
                found++;
                Check(readme, match.Groups[1].Value, match.Groups[2].Value);
            }
        }

        Assert.True(found > 20, $"only {found} mentions of stations found: the pattern no longer fits");
        Repository.None(offenders, "Not the number that StationTable has:");

        void Check(string where, string file, string number)
        {
            // A neighbor may speak of the station that it is a part of.
            var stations = StationTable.All.Where(s => s.Way == StationWay.Row && s.File.EndsWith(file, StringComparison.Ordinal))
                .Select(s => s.Number).ToList();
            var isKnown = int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var value)
                && StationTable.All.Any(s => s.Number == value);
            if (!isKnown || (stations.Count > 0 && !stations.Contains(value)))
            {
                offenders.Add($"{where}: {file} is not station {number}");
            }
        }
    }

    private static IEnumerable<string> Rows(StationWay way)
    {
        yield return "| # | stage | station | result |";
        yield return "|---|---|---|---|";
        foreach (var station in StationTable.All.Where(s => s.Way == way))
        {
            if (station.Through is { } hop)
            {
                yield return $"| | | {Link(hop.File)} | {hop.Does} |";
            }

            yield return $"| {station.Number} | {station.Name} | {Link(station.File)} | {station.Then} |";
        }
    }

    private static string Link(string file) => $"[{file}](../../src/{file}.cs)";
}
