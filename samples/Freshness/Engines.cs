using System.Collections.Concurrent;

namespace MiniMilvus.Freshness;

/// <summary>How fresh are the searches of each engine under a steady load, and what does kill -9 cost?</summary>
internal sealed class Engines() : Experiment("engines", order: 10)
{
    private const int Rows = 100_000, WritesPerSecond = 30, SearchesPerSecond = 50, NormalSeconds = 3, NormalFactor = 2;
    private const int Kills = 5, OverloadedMs = 1000;

    public override string OptionHelp => "Instead, compare freshness and the cost of a crash with pgvector, Redis and Chroma";

    public override IReadOnlyList<(string, string)> Columns =>
    [
        ("send_to_found_ms", "from when a write was due until an unfiltered search reflected it; the series is the kind of write"),
        ("first_KIND_hit, ever_found", "1 if the first search after the acknowledgment reflected the write; 1 if any did"),
        ("recall", "recall@10 of one search before the kill, against all acknowledged writes"),
        ("overloaded", $"1 if the median latency of the writes was above {OverloadedMs} ms before the first kill"),
        ("anonymous_mb, mapped_mb", "memory before the first kill, without log stores or a standby; each page counts once"),
        ("write_outage_s, search_outage_s", "the longest time without a successful request after a kill; X is the number of the kill"),
        ("outage_s", "the longer of those two"),
        ("normal_s", $"from the kill to the first {NormalSeconds} s without errors, and with medians within {NormalFactor} times the old"),
        ("never_normal", "1 if the load ended first, so that normal_s is a lower bound"),
        ("lost_rows", "rows that are missing, obsolete, duplicated or resurrected after the last restart"),
    ];

    public override IReadOnlyList<string> Options => [.. Sized, .. CrashOptions, "--queries"];

    public override bool NeedsCrash => true;

    public override string DefaultTargets => "pgvector,pgvector-remote-apply,redis-aof,chroma";

    public override async Task<string?> FindVectorsAsync(RunSettings run, CancellationToken ct) =>
        run.IsQuick ? null : await WordNet.EmbedAsync(run.Output, Rows + 2_000, ct);

    public override IEnumerable<string> Select(IReadOnlyList<string> backends) => backends;

    public override async Task MeasureAsync(Trial trial, CancellationToken ct)
    {
        var (rows, seconds) = (trial.Rows(trial.Run.IsQuick ? Workload.Rows : Rows), trial.Seconds(trial.Run.IsQuick ? 5 : 30));
        await using var target = await trial.StartTargetAsync(ct);
        await using var collection = await TestCollection.CreateAsync(target, trial.Seed, rows: 0, ct);
        await collection.LoadAsync(rows, ct);
        await target.CheckpointAsync(ct);
        await target.SettleAsync(ct);

        var prober = new Prober(trial, collection, Target.Keys(0, rows));
        ConcurrentQueue<Response> writes = [], searches = [];
        double began = double.MaxValue, firstKill = double.MaxValue;
        var kills = trial.State("kills", trial.Run.IsQuick ? 1 : Kills);
        await trial.WarmUpAsync(target, round => Load(new(0, 0, round)), ct);
        began = trial.Clock.Now;
        var periods = new List<(double Killed, double End)>();
        var crash = CrashAsync();
        await Task.WhenAll([crash, .. Load(new(0, 0, (kills + 1) * (seconds + (2 * Target.RequestSecondsMax))) { End = crash })]);
        foreach (var (index, (killed, end)) in periods.Index())
        {
            double[] outages = [Outage(writes), Outage(searches)];
            var normal = NormalAfter([Until(writes, end), Until(searches, end)], killed, firstKill);
            trial.Record("", index + 1, "write_outage_s", outages[0]);
            trial.Record("", index + 1, "search_outage_s", outages[1]);
            trial.Record("", index + 1, "outage_s", outages.Max());
            trial.Record("", index + 1, "normal_s", normal ?? Math.Max(0, Math.Floor(end - killed - NormalSeconds)));
            trial.Record("", index + 1, "never_normal", normal is null ? 1 : 0);

            double Outage(IEnumerable<Response> all) => Gap.Longest([.. Until(all, end), new(end, end, true)], killed).Ms / 1000;
        }

        trial.Record("", 0, "overloaded", MedianOf(Until(writes, firstKill)) is > OverloadedMs or 0 ? 1 : 0);
        var check = await trial.VerifyAsync(collection, ct);
        trial.Record("", 0, "lost_rows", check.Missing + check.Changed + check.Resurrected + Math.Abs(check.Duplicated));
        trial.Score(collection, ct).FindAll(s => s.Search.Due >= began && s.Search.Answered < firstKill)
            .ForEach(score => trial.Record("", 0, "recall", score.Recall));

        // The last second before the kill is not recorded, because the kill would cut off its slowest probes.
        async Task<double> CrashAsync()
        {
            await Task.Delay(TimeSpan.FromSeconds(seconds + 1), ct);
            if (target.Usage?.Memory is ( >= 0 and var anonymous, var mapped))
            {
                trial.Record("", 0, "anonymous_mb", anonymous / 1e6);
                trial.Record("", 0, "mapped_mb", mapped / 1e6);
            }

            for (firstKill = trial.Clock.Now; periods.Count < kills;)
            {
                var killed = trial.Clock.Now;
                await target.CrashAsync(ct);
                for (var waited = 0; waited < seconds && NormalAfter([[.. writes], [.. searches]], killed, firstKill) is null; waited++)
                {
                    await Task.Delay(TimeSpan.FromSeconds(1), ct);
                }

                periods.Add((killed, trial.Clock.Now));
            }

            return trial.Clock.Now;
        }

        static List<Response> Until(IEnumerable<Response> responses, double end) => [.. responses.Where(r => r.End <= end)];

        Task<LoadResult>[] Load(Schedule schedule) =>
        [
            trial.LoadAsync(schedule with { PerSecond = WritesPerSecond }, due => TryAsync(writes, due, WriteAsync(due)), ct, stream: 1),
            trial.LoadAsync(schedule with { PerSecond = SearchesPerSecond }, due => TryAsync(searches, due, SearchAsync(due)), ct),
        ];

        async Task<double?> WriteAsync(Request request)
        {
            var kind = Prober.Kinds[request.Index % Prober.Kinds.Length];
            var isRecorded = request.Start >= began && request.Start < began + seconds;
            var probe = await prober.ProbeAsync(kind, ConsistencyLevel.Strong, request.Start, ct, waits: isRecorded);
            trial.Record(kind, 0, isRecorded ? probe : null);
            return probe?.Acknowledged;
        }

        async Task<double?> SearchAsync(Request request)
        {
            await collection.SearchAsync(step: 1, (int)(request.Index % VectorSet.QueriesMax), request.Start, ct);
            return trial.Clock.Now;
        }

        async Task<bool> TryAsync(ConcurrentQueue<Response> responses, Request request, Task<double?> call)
        {
            try
            {
                if (await call is { } answered && request.Start >= began)
                {
                    responses.Enqueue(new(request.Start, answered, IsSuccess: true));
                }
            }
            catch (Exception) when (trial.Clock.Now > firstKill && !ct.IsCancellationRequested)
            {
                responses.Enqueue(new(request.Start, trial.Clock.Now, IsSuccess: false)); // Each driver has its own errors for an outage.
            }

            return true;
        }
    }

    /// <summary>The whole seconds from the kill until every kind of request has been normal for a while, or null.</summary>
    /// <param name="firstKill">Normal is what was measured before it. The default is this kill.</param>
    public static int? NormalAfter(List<Response>[] kinds, double killed, double? firstKill = null)
    {
        var normal = kinds.Select(responses =>
        {
            var limit = NormalFactor * MedianOf(responses.Where(r => r.End < (firstKill ?? killed)));
            return responses.Where(r => r.Start >= killed).GroupBy(r => (int)(r.Start - killed)).OrderBy(second => second.Key).SkipLast(1)
                .Where(second => second.All(r => r.IsSuccess) && MedianOf(second) <= limit).Select(second => second.Key);
        }).Aggregate(Enumerable.Intersect).ToList();
        return normal.Where(second => Enumerable.Range(second, NormalSeconds).All(normal.Contains)).Min(second => (int?)second);
    }

    public override IEnumerable<Figure> Plot(IReadOnlyList<Sample> samples)
    {
        var setups = samples.BySetup();
        var labels = setups.ConvertAll(s => Backends.IsOwn(s.Key.Backend) ? $"MiniMilvus, {s.Key.Label}" : s.Key.Label);
        var names = new Axis("") { Categories = labels };
        var trials = samples.Of("lost_rows");
        yield return new(
            Name,
            "Freshness, and the cost of kill -9",
            "Rows are loaded, indexed and checkpointed first. Each write is followed by unfiltered searches until one reflects it. The "
            + "server is then killed and restarted several times, while the load continues. Log stores and a standby keep running.",
            $"Trials that lost acknowledged writes: {trials.Count(s => s.Value > 0)} of {trials.Count}.",
            [
                new("From the send until a search reflects it", new("median (ms)"), names,
                    [.. Prober.Kinds.Select(kind => new Bars(kind, setups.ConvertAll(s => Freshness(s, kind, Middle))))]),
                new("From kill -9 until writes and searches succeed", new("seconds"), names,
                [
                    new Bars("median kill", setups.ConvertAll(s => s.Of("outage_s").OverRepeats(Middle))),
                    new Bars("worst kill", setups.ConvertAll(s => s.Of("outage_s").OverRepeats(Worst))),
                ]),
            ])
        {
            Subtitles =
            [
                $"{WritesPerSecond} one-row writes and {SearchesPerSecond} other searches per second. Shorter is better.",
                .. Naming("Overloaded", "overloaded"), .. Naming("Lost acknowledged writes", "lost_rows"),
            ],
            Summaries =
            [
                Table([.. Prober.Kinds.Select(kind => $"{kind} p50 (ms)"), "all p95 (ms)", "seen late (%)", "recall@10"], s =>
                [
                    .. Prober.Kinds.Select(kind => Latency(s, Freshness(s, kind, Middle))),
                    Latency(s, Freshness(s, null, repeat => repeat.Percentile(95))),
                    s.FirstHits().OverRepeats(repeat => 100 * repeat.Count(hit => hit.Value == 0) / (double)repeat.Count()).Rounded(),
                    s.Of("recall").OverRepeats(Statistics.Mean).Rounded(Scorer.RecallDigits),
                ]),
                Table(["outage (s)", "worst (s)", "until normal (s)", "lost rows", "anonymous (MB)", "mapped (MB)"], s =>
                [
                    s.Of("outage_s").OverRepeats(Middle).Rounded(), s.Of("outage_s").OverRepeats(Worst).Rounded(),
                    Has(s, "overloaded") ? "overloaded"
                        : (Middle(s.Of("never_normal"))?.Value > 0 ? "over " : "") + s.Of("normal_s").OverRepeats(Middle).Rounded(),
                    $"{s.Of("lost_rows").Sum(lost => lost.Value)}", s.Of("anonymous_mb").OverRepeats(Middle).Rounded(),
                    s.Of("mapped_mb").OverRepeats(Middle).Rounded(),
                ]),
            ],
        };

        static bool Has(IEnumerable<Sample> setup, string metric) => setup.Of(metric).Exists(s => s.Value > 0);

        // The latency of an overloaded server is the length of its queue, and grows with the trial.
        static Estimate? Freshness(IEnumerable<Sample> setup, string? kind, Func<IEnumerable<Sample>, Estimate?> statistic) =>
            Has(setup, "overloaded") ? null : setup.Of("send_to_found_ms", kind).OverRepeats(statistic);

        static string Latency(IEnumerable<Sample> setup, Estimate? value) => Has(setup, "overloaded") ? "overloaded" : value.Rounded();

        List<string[]> Table(string[] header, Func<IEnumerable<Sample>, string[]> cells) =>
            [["server", .. header], .. setups.Zip(labels, string[] (setup, name) => [name, .. cells(setup)])];

        string[] Naming(string text, string metric) => labels.Where((_, i) => Has(setups[i], metric)).ToList() switch
        {
            [] => [],
            var found => [$"{text}: {string.Join("; ", found)}."],
        };
    }

    /// <summary>The median of any number of samples: the kills of a repeat are too few for a percentile.</summary>
    private static Estimate? Middle(IEnumerable<Sample> samples) => MedianAndRange([.. samples.Select(s => s.Value)])?.Value;

    private static Estimate? Worst(IEnumerable<Sample> samples) => samples.Max(s => s.Value);

    private static double MedianOf(IEnumerable<Response> responses) =>
        Rank([.. responses.Select(r => r.LatencyMs).DefaultIfEmpty().Order()], 50);
}
