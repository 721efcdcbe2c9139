using System.Collections.Concurrent;
using System.Numerics.Tensors;
using MiniMilvus.Core.Events;

namespace MiniMilvus.Freshness;

/// <summary>Do searches notice when segments are sealed, handed off and compacted underneath them?</summary>
internal sealed class Ingest() : Experiment("ingest", order: 7)
{
    /// <summary>Two cores can index this rate beside the searches. At a higher one, searches scan ever more rows and queue.</summary>
    private const int RowsPerSecond = 1_200;
    private const int BatchRows = 40;
    private const int Queries = 100;
    private const int Limit = 10;

    /// <summary>A narrow graph search. At the default of 64, recall stays at 1 and would hide a worse graph.</summary>
    private const int Ef = 16;

    /// <summary>Enough for a p99 in every second.</summary>
    private const int SearchesPerSecond = 520;

    private static readonly SearchParameters s_search = new()
    {
        ConsistencyLevel = ConsistencyLevel.BoundedStaleness,
        ExtraParameters = { ["ef"] = $"{Ef}" },
    };

    private static readonly Dictionary<Station, string> s_marked = new()
    {
        [Station.TimeTickStage] = "seal",
        [Station.Handoff] = "handoff",
        [Station.SegmentCompacted] = "compaction",
    };

    public override IReadOnlyList<(string, string)> Columns =>
    [
        ("x", "seconds since the start"),
        ("search_ms", "from when a Bounded search was due to its result"),
        ("recall", $"share of its {Limit} hits that are as near as the true top {Limit} of the rows acknowledged before it"),
        ("event", "1 for each seal, handoff and compaction; the series says which"),
        ("achieved_rows_per_s", $"acknowledged rows per second, of {RowsPerSecond:N0} offered"),
    ];

    public override bool IsTimeline => true;

    public override IEnumerable<string> Select(IReadOnlyList<string> backends) => backends;

    /// <summary>The events of different repeats do not line up, so a timeline cannot be averaged.</summary>
    public override int Repeats(RunSettings run) => 1;

    public override async Task MeasureAsync(Trial trial, CancellationToken ct)
    {
        var seconds = trial.Run.IsQuick ? 6 : 24;
        await using var own = trial.Setup.Backend == Backends.External ? null : await trial.StartServerAsync(
            new Dictionary<string, string>
            {
                ["StreamingNode:SegmentRowsMax"] = $"{RowsPerSecond * (trial.Run.IsQuick ? 1.5 : 4)}",
                ["DataCoord:Compaction:Mix:TriggerInterval"] = "00:00:01",
            },
            ct);
        var server = own ?? await trial.SharedServerAsync(ct);
        await WarmUpAsync(trial, server, ct);
        await using var collection = await TestCollection.CreateAsync(server, trial.Seed, rows: 0, ct);
        await (own?.TraceAsync([.. s_marked.Keys], ct) ?? Task.CompletedTask);
        var queries = Enumerable.Range(1, Queries).Select(query => collection.Vectors.Of(-100 - query)).ToList();
        var batches = new ConcurrentQueue<(long Key, double Acknowledged)>();
        var searches = new ConcurrentQueue<(Request Request, double End, IReadOnlyList<long> Hits)>();
        var schedule = new Schedule(RowsPerSecond / BatchRows, WarmUpSeconds: 1, seconds);
        var loads = await Task.WhenAll(
            trial.LoadAsync(schedule, InsertAsync, ct, stream: 1),
            trial.LoadAsync(schedule with { PerSecond = SearchesPerSecond }, SearchAsync, ct));
        var start = loads[1].Start;
        trial.Record("", 0, "achieved_rows_per_s", loads[0].AchievedPerSecond * BatchRows);
        foreach (var e in own is null ? [] : await own.TraceAsync([], ct))
        {
            if ((e.Station != Station.TimeTickStage || e.Body == "FlushBody") && e.Time >= start && e.Time <= start + seconds)
            {
                trial.Record(s_marked[e.Station], e.Time - start, "event", 1);
            }
        }

        await trial.VerifyAsync(collection, ct);
        var truth = new NearestRows(queries, collection.Vectors);
        var pending = new Queue<(long Key, double Acknowledged)>(batches.OrderBy(batch => batch.Acknowledged));
        var measured = searches.Where(s => !s.Request.IsWarmUp && s.Request.Start < start + seconds);
        foreach (var (request, end, hits) in measured.OrderBy(s => s.Request.Start))
        {
            while (pending.TryPeek(out var batch) && batch.Acknowledged < request.Start)
            {
                truth.Add(pending.Dequeue().Key, BatchRows);
            }

            trial.Record("", request.Start - start, "search_ms", (end - request.Start) * 1000);
            trial.Record("", request.Start - start, "recall", truth.Recall((int)(request.Index % Queries), hits));
        }

        async Task<bool> InsertAsync(Request request)
        {
            batches.Enqueue(((await collection.InsertAsync(BatchRows, ct)).Key, trial.Clock.Now));
            return true;
        }

        async Task<bool> SearchAsync(Request request)
        {
            var hits = await collection.SearchAsync(queries[(int)(request.Index % Queries)], Limit, s_search, ct);
            searches.Enqueue((request, trial.Clock.Now, hits));
            return true;
        }
    }

    public override IEnumerable<Figure> Plot(IReadOnlyList<Sample> samples)
    {
        var time = new Axis("time (s)") { Max = Math.Ceiling(samples.Max(s => s.X)) };
        var backends = samples.BySetup().GroupBy(setup => setup.Key.Backend).ToList();
        var lowest = samples.BySetup().SelectMany(setup => BySecond(setup.Of("recall"), Statistics.Mean))
            .Select(p => p.Y.Value).DefaultIfEmpty().Min();
        yield return new Figure(
            "ingest",
            "Recall and tail latency during ingest",
            $"An empty collection grows by {RowsPerSecond:N0} rows/s beside {SearchesPerSecond} Bounded searches/s with ef = {Ef}. "
            + "Each point covers one second of a single trial, so there are no intervals. Recall is measured against all rows acknowledged "
            + "before the search, so stale reads would lower it too. Small segments provoke the events that the vertical lines mark.",
            string.Join(" ", samples.BySetup().Select(Extremes))
            + " These are the ranges over the seconds of one trial, which can establish neither a trend nor a difference between setups.",
            [
                .. backends.SelectMany(setups => new[]
                {
                    new Panel(setups.Key, time, new($"recall@{Limit}") { Min = Math.Floor(lowest * 20 - 0.2) / 20, Max = 1.005 },
                        MarksOf(setups, "recall", Statistics.Mean)),
                    new Panel(setups.Key, time, new("search p99 (ms)", IsLog: true), MarksOf(setups, "search_ms", s => s.Percentile(99))),
                }),
            ]);
    }

    /// <summary>The same load on a scratch collection, so that seals, handoffs and graph searches are warm too.</summary>
    private static async Task WarmUpAsync(Trial trial, Server server, CancellationToken ct)
    {
        await using var scratch = await trial.CollectionAsync(server, ct);
        await trial.WarmUpAsync(server, round =>
        [
            trial.LoadAsync(new(RowsPerSecond / BatchRows, 0, round), async _ => (await scratch.InsertAsync(BatchRows, ct)).Key > 0, ct, 1),
            trial.LoadAsync(new(SearchesPerSecond, 0, round), async request =>
                (await scratch.SearchAsync(scratch.Vectors.Of(request.Index), Limit, s_search, ct)).Count > 0, ct),
        ], ct);
    }

    private static List<Point> BySecond(List<Sample> samples, Func<IEnumerable<Sample>, Estimate?> estimate) =>
        samples.Select(s => s with { X = Math.Floor(s.X) + 0.5 }).ByX(estimate);

    /// <summary>With several setups in a panel, only the events of the first are marked.</summary>
    private static List<Mark> MarksOf(
        IEnumerable<IGrouping<Setup, Sample>> setups, string metric, Func<IEnumerable<Sample>, Estimate?> estimate) =>
    [
        .. setups.Select(setup => Line.Of(setup.Key, BySecond(setup.Of(metric), estimate))),
        .. s_marked.Values.Select(name => new Events(name, setups.First().Of("event", name).ConvertAll(s => s.X)) { Dash = name })
            .Where(events => events.Times.Count > 0),
    ];

    private static string Extremes(IGrouping<Setup, Sample> setup)
    {
        var recall = BySecond(setup.Of("recall"), Statistics.Mean).ConvertAll(p => p.Y.Value);
        var tail = BySecond(setup.Of("search_ms"), s => s.Percentile(99)).ConvertAll(p => p.Y.Value);
        var events = string.Join(", ", s_marked.Values.Select(name => $"{name}s: {setup.Of("event", name).Count}"));
        return $"On {setup.Key.Label}{(setup.Key.Backend == Backends.External ? "" : $" ({events})")}, recall is {Range(recall)} "
            + $"and p99 is {Range(tail)} ms.";

        static string Range(List<double> values) => values.Count == 0 ? "unknown" : $"{Format(values.Min())} to {Format(values.Max())}";
    }

    /// <summary>The exact nearest rows of each query, kept up to date as rows are added.</summary>
    internal sealed class NearestRows(IReadOnlyList<float[]> queries, SyntheticVectors vectors)
    {
        /// <summary>For each query, a heap of the negated distances of its nearest rows: the farthest of them is on top.</summary>
        private readonly PriorityQueue<float, float>[] _nearest = [.. queries.Select(_ => new PriorityQueue<float, float>())];

        public void Add(long firstKey, int count)
        {
            foreach (var vector in vectors.Of(firstKey, count).Chunk(SyntheticVectors.Dimension))
            {
                foreach (var (query, heap) in queries.Zip(_nearest))
                {
                    var distance = TensorPrimitives.Distance(query, vector);
                    heap.Enqueue(distance, -distance);
                    _ = heap.Count > Limit ? heap.Dequeue() : 0;
                }
            }
        }

        /// <summary>Compares distances and not keys, because a search may also find rows that are not acknowledged yet.</summary>
        public double Recall(int query, IReadOnlyList<long> hits) => _nearest[query] is { Count: > 0 } heap
            ? Math.Min(1, (double)hits.Distinct().Count(key => TensorPrimitives.Distance(queries[query], vectors.Of(key)) <= heap.Peek())
                / heap.Count)
            : 1;
    }
}
