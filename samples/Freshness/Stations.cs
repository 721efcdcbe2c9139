using MiniMilvus.Core;
using MiniMilvus.Core.Events;

namespace MiniMilvus.Freshness;

/// <summary>Where does one insert's time go? The server's stations report when the insert passes them.</summary>
internal sealed class Stations() : Experiment("stations", order: 2)
{
    private const int PerSecond = 50;
    private const string Reply = "reply received";

    /// <summary>From the request to the acknowledgment, in order.</summary>
    private static readonly Station[] s_path = [.. Enum.GetValues<Station>().Where(station => station <= Station.AckTracker)];

    public override IReadOnlyList<(string, string)> Columns =>
    [
        ("series", "the station reached, as named in the tour"),
        ("x", "its place on the path"),
        ("step_ms", "time since the previous station. For \"searchable\", which runs beside the reply, time since \"durable\""),
    ];

    public override IReadOnlyList<string> Options => Sized;

    public override bool UsesInstruments(RunSettings run) => true;

    public override async Task MeasureAsync(Trial trial, CancellationToken ct)
    {
        var server = (OwnServer)await trial.SharedServerAsync(ct);
        await using var collection = await trial.CollectionAsync(server, ct);
        await server.TraceAsync([.. s_path, Station.GrowingVisible], ct);
        await trial.InsertAsync(collection, new(PerSecond, WarmUpSeconds: 0.3, Seconds: 0), ct);
        await collection.FindsAsync(0, ConsistencyLevel.Strong, 0, ct);
        await server.TraceAsync([.. s_path, Station.GrowingVisible], ct); // Discards the events of the lead-in.
        var load = await trial.InsertAsync(collection, new(PerSecond, WarmUpSeconds: 0, trial.Seconds(trial.Run.IsQuick ? 0.8 : 1.5)), ct);
        await trial.VerifyAsync(collection, ct);
        var events = (await server.TraceAsync([], ct)).ToLookup(e => e.Station);

        // Each insert has one row, so the nth request is the nth entry. The proxy's first stations know no position to match.
        var entries = events[Station.TimeTickStage].Where(e => e.Body == "InsertBody").ToList();
        foreach (var (n, entry) in entries.Index())
        {
            var previous = load.Responses[n].Start;
            foreach (var station in s_path)
            {
                previous = Step(NameOf(station), (int)station, previous, TimeAt(station));
            }

            Step(Reply, s_path.Length + 1, previous, load.Responses[n].End);
            Step(NameOf(Station.GrowingVisible), s_path.Length + 2, TimeAt(Station.Durable), TimeAt(Station.GrowingVisible));

            double TimeAt(Station station)
            {
                var inLog = events[station].Where(e => e.Channel == entry.Channel);
                return (station switch
                {
                    < Station.ChannelAppender => events[station].ElementAt(n),
                    Station.GroupCommit => inLog.Last(group => group.Position <= entry.Position),
                    Station.Durable => inLog.First(group => group.Position > entry.Position),
                    Station.ChannelAppender or Station.GrowingVisible => events[station]
                        .First(e => e.Position == entry.Position && new VChannel(e.Channel).PChannel.Name == entry.Channel),
                    _ => inLog.First(e => e.Position == entry.Position),
                }).Time;
            }
        }

        double Step(string name, int place, double from, double to)
        {
            trial.Record(name, place, "step_ms", (to - from) * 1000);
            return to;
        }
    }

    public override IEnumerable<Figure> Plot(IReadOnlyList<Sample> samples)
    {
        var setups = samples.BySetup();
        var steps = samples.OrderBy(s => s.X).Select(s => s.Series).Distinct().ToList();
        yield return new Figure(
            "stations",
            "Where one insert's time goes",
            "Each bar is the median time from the previous station to the named one; the scales differ. The numbers are those of the "
            + "tour. \"In a group\" is the wait for the next write to the log, and \"durable\" is that write. \"Searchable\" is timed from "
            + $"\"durable\", because the query node works while the reply travels. The load is {PerSecond} one-row inserts per second.",
            string.Join(" ", setups.Select(Longest)),
            [
                .. setups.Select(setup => new Panel(
                    setup.Key.Label, new("time since the previous station (ms)"), new("") { Categories = steps },
                    [new Bars("", steps.ConvertAll(step => setup.Of("step_ms", step).Median())) { Color = setup.Key.Backend }])),
            ])
        {
            Columns = 3,
            Table =
            [
                ["station, median (ms)", .. setups.Select(setup => setup.Key.Label)],
                .. steps.Select(string[] (step) => [step, .. setups.Select(setup => setup.Of("step_ms", step).Median().Cell())]),
            ],
        };
    }

    private static string NameOf(Station station) => $"{StationTable.Of(station).Number} {StationTable.Of(station).Name}";

    /// <summary>The total is a sum of means, because medians do not add up to the whole.</summary>
    private static string Longest(IGrouping<Setup, Sample> setup)
    {
        var path = setup.Where(s => s.Series != NameOf(Station.GrowingVisible)).ToList();
        var totals = path.GroupBy(s => s.Repeat)
            .Select(repeat => repeat.First() with { Value = repeat.GroupBy(s => s.Series).Sum(step => step.Average(s => s.Value)) });
        return $"On {setup.Key.Label}, the mean insert takes {totals.Mean().Format("ms")}; "
            + $"{Findings.Longest("step", path.GroupBy(s => s.Series).Select(step => (step.Key, step.ToList())))}.";
    }
}
