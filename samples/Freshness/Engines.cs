using System.Collections.Concurrent;

namespace MiniMilvus.Freshness;

/// <summary>How fresh are the searches of each engine under a steady load, and what does kill -9 cost?</summary>
internal sealed class Engines() : Experiment("engines", order: 10)
{
    private const int Rows = 100_000, WritesPerSecond = 30, SearchesPerSecond = 50, NormalSeconds = 3, NormalFactor = 2;

    private static readonly (string Label, string Metric)[] s_costs =
        [("writes resume", "write_outage_s"), ("searches resume", "search_outage_s"), ("latency is normal", "normal_s")];

    public override string OptionHelp => "Instead, compare freshness and the cost of a crash with pgvector, Redis and Chroma";

    public override IReadOnlyList<(string, string)> Columns =>
    [
        ("send_to_found_ms", "from when a write was due until an unfiltered search reflected it; the series is the kind of write"),
        ("first_KIND_hit, ever_found", "1 if the first search after the acknowledgment reflected the write; 1 if any did"),
        ("recall", "recall@10 of one search before the kill, against all acknowledged writes"),
        ("write_outage_s, search_outage_s", "the longest time without a successful request, from the kill on"),
        ("normal_s", $"from the kill to the first {NormalSeconds} s without errors, and with medians within {NormalFactor} times the old"),
        ("never_normal", "1 if the load ended first, so that normal_s is a lower bound"),
        ("lost_rows", "rows that are missing, obsolete, duplicated or resurrected after the restart"),
    ];

    public override IReadOnlyList<string> Options => [.. Sized, .. CrashOptions, "--queries"];

    public override bool NeedsCrash => true;

    public override string DefaultTargets => "pgvector,pgvector-standby,redis-aof,chroma";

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
        double began = double.MaxValue, killed = double.MaxValue;
        await trial.WarmUpAsync(target, round => Load(new(0, 0, round)), ct);
        began = trial.Clock.Now;
        var crash = CrashAsync();
        await Task.WhenAll([crash, .. Load(new(0, 0, (2 * seconds) + (2 * Target.RequestSecondsMax)) { End = crash })]);

        var (normal, end) = (NormalAfter([[.. writes], [.. searches]], killed), await crash);
        trial.Record("", 0, "write_outage_s", Gap.Longest([.. writes, new(end, end, true)], killed).Ms / 1000);
        trial.Record("", 0, "search_outage_s", Gap.Longest([.. searches, new(end, end, true)], killed).Ms / 1000);
        trial.Record("", 0, "normal_s", normal ?? Math.Max(0, Math.Floor(end - killed - NormalSeconds)));
        trial.Record("", 0, "never_normal", normal is null ? 1 : 0);
        var check = await trial.VerifyAsync(collection, ct);
        trial.Record("", 0, "lost_rows", check.Missing + check.Changed + check.Resurrected + Math.Abs(check.Duplicated));
        trial.Score(collection, ct).FindAll(s => s.Search.Due >= began && s.Search.Answered < killed)
            .ForEach(score => trial.Record("", 0, "recall", score.Recall));

        // The last second before the kill is not recorded, because the kill would cut off its slowest probes.
        async Task<double> CrashAsync()
        {
            await Task.Delay(TimeSpan.FromSeconds(seconds + 1), ct);
            killed = trial.Clock.Now;
            await target.CrashAsync(ct);
            for (var waited = 0; waited < seconds && NormalAfter([[.. writes], [.. searches]], killed) is null; waited++)
            {
                await Task.Delay(TimeSpan.FromSeconds(1), ct);
            }

            return trial.Clock.Now;
        }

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
            catch (Exception) when (trial.Clock.Now > killed && !ct.IsCancellationRequested)
            {
                responses.Enqueue(new(request.Start, trial.Clock.Now, IsSuccess: false)); // Each driver has its own errors for an outage.
            }

            return true;
        }
    }

    /// <summary>The whole seconds from the kill until every kind of request has been normal for a while, or null.</summary>
    public static int? NormalAfter(List<Response>[] kinds, double killed)
    {
        var normal = kinds.Select(responses =>
        {
            var limit = NormalFactor * MedianOf(responses.Where(r => r.End < killed));
            return responses.Where(r => r.Start >= killed).GroupBy(r => (int)(r.Start - killed)).OrderBy(second => second.Key).SkipLast(1)
                .Where(second => second.All(r => r.IsSuccess) && MedianOf(second) <= limit).Select(second => second.Key);
        }).Aggregate(Enumerable.Intersect).ToList();
        return normal.Where(second => Enumerable.Range(second, NormalSeconds).All(normal.Contains)).Min(second => (int?)second);

        static double MedianOf(IEnumerable<Response> responses) =>
            Rank([.. responses.Select(r => r.LatencyMs).DefaultIfEmpty().Order()], 50);
    }

    public override IEnumerable<Figure> Plot(IReadOnlyList<Sample> samples)
    {
        var setups = samples.BySetup();
        var labels = setups.ConvertAll(s => Backends.IsOwn(s.Key.Backend) ? $"MiniMilvus, {s.Key.Label}" : s.Key.Label);
        var names = new Axis("") { Categories = labels };
        List<string[]> table =
        [
            [
                "server", .. Prober.Kinds.Select(kind => $"{kind} p50 (ms)"), "all p99 (ms)", "seen at once", "recall@10",
                .. s_costs.Select(cost => $"{cost.Label} (s)"), "lost rows",
            ],
            .. setups.Zip(labels, string[] (setup, name) =>
            [
                name, .. Prober.Kinds.Select(kind => setup.Of("send_to_found_ms", kind).Median().Cell()),
                setup.Of("send_to_found_ms").Percentile(99).Cell(),
                $"{Format(100 * setup.FirstHits().Mean()?.Value ?? double.NaN)}%",
                setup.Of("recall").Mean().Cell(), setup.Of("write_outage_s").Mean().Cell(), setup.Of("search_outage_s").Mean().Cell(),
                (setup.Of("never_normal").Exists(s => s.Value > 0) ? "over " : "") + setup.Of("normal_s").Mean().Cell(),
                $"{setup.Of("lost_rows").Sum(s => s.Value)}",
            ]),
        ];
        yield return new(
            Name,
            "Freshness, and the cost of kill -9",
            "Rows are loaded, indexed and checkpointed first. Each write is followed by unfiltered searches until one reflects it. The "
            + "server is then killed and restarted at once, while the load continues. Log stores and a standby keep running.",
            $"Crashes that lost acknowledged writes: {samples.Of("lost_rows").Count(s => s.Value > 0)} of {samples.Of("lost_rows").Count}.",
            [
                new("From the send until a search reflects it", new("median (ms)", IsLog: true), names,
                    [.. Prober.Kinds.Select(kind => new Bars(kind, setups.ConvertAll(s => s.Of("send_to_found_ms", kind).Median())))]),
                new("After kill -9", new("seconds", IsLog: true), names,
                    [.. s_costs.Select(cost => new Bars(cost.Label, setups.ConvertAll(s => s.Of(cost.Metric).Mean())))]),
            ])
        {
            Subtitles =
            [
                $"{WritesPerSecond} one-row writes and {SearchesPerSecond} other searches per second. Shorter is better.",
                .. Naming("Still not normal when the load ended", "never_normal"), .. Naming("Lost acknowledged writes", "lost_rows"),
            ],
            Summaries = [table.ConvertAll(row => row[..^4]), table.ConvertAll<string[]>(row => [row[0], .. row[^4..]])],
        };

        string[] Naming(string text, string metric) => labels.Where((_, i) => setups[i].Of(metric).Exists(s => s.Value > 0)).ToList() switch
        {
            [] => [],
            var found => [$"{text}: {string.Join("; ", found)}."],
        };
    }
}
