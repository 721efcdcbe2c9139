using Grpc.Core;

namespace MiniMilvus.Freshness;

/// <summary>The data and the load that the freshness experiments have in common.</summary>
internal static class Workload
{
    /// <summary>Every cell of an experiment starts with a new collection of this size, unless <c>--rows</c> is given.</summary>
    public const int Rows = 5_000;

    public const int BatchRows = 20;

    public static readonly ConsistencyLevel[] Levels =
        [ConsistencyLevel.Strong, ConsistencyLevel.BoundedStaleness, ConsistencyLevel.Session, ConsistencyLevel.Eventually];

    public static void Validate(RunSettings run)
    {
        RunOptions.Require(run.Options.GetValueOrDefault(Experiment.RowsOption) is null or [>= 100 and <= 10_000_000],
            $"{Experiment.RowsOption}: expected one number from 100 to 10000000");
        RunOptions.Require(!run.Given.Contains(Visibility.ProbesOption) || !run.Given.Contains(Experiment.SecondsOption),
            $"{Visibility.ProbesOption} cannot be combined with {Experiment.SecondsOption}, which sets the number of probes too");
    }

    public static string NameOf(ConsistencyLevel level) => level == ConsistencyLevel.BoundedStaleness ? "Bounded" : level.ToString();

    public static Task<TestCollection> CollectionAsync(this Trial trial, Target server, CancellationToken ct) =>
        TestCollection.CreateAsync(server, trial.Seed, trial.Rows(Rows), ct);

    /// <summary>Rewrites the first half of the rows in batches. Unlike inserts, this leaves its size the same at every rate.</summary>
    public static Task<LoadResult> RewriteAsync(this Trial trial, TestCollection collection, Schedule rows, CancellationToken ct) =>
        trial.LoadAsync(
            rows with { PerSecond = rows.PerSecond / BatchRows },
            request => SucceedsAsync(collection.UpsertAsync(request.Index % (trial.Rows(Rows) / 2 / BatchRows) * BatchRows, BatchRows, ct)),
            ct,
            stream: 1);

    /// <summary>Inserts one row per request.</summary>
    public static Task<LoadResult> InsertAsync(this Trial trial, TestCollection collection, Schedule schedule, CancellationToken ct) =>
        trial.LoadAsync(schedule, async _ => (await collection.InsertAsync(1, ct)).Key >= 0, ct, stream: 1);

    /// <summary>Searches at Strong consistency for the second half of the rows, which must be found.</summary>
    public static Task<LoadResult> SearchAsync(this Trial trial, TestCollection collection, Schedule schedule, CancellationToken ct) =>
        trial.LoadAsync(schedule, request => SucceedsAsync(FindAsync(trial, collection, request.Index, ct)), ct);

    public static void Record(this Trial trial, string series, double x, string metric, LoadResult load)
    {
        foreach (var response in load.Responses.Where(r => r.IsSuccess))
        {
            trial.Record(series, x, metric, response.LatencyMs);
        }

        if (load.Responses.Count(r => !r.IsSuccess) is > 0 and var failed)
        {
            trial.Note($"{metric} at {x}", $"{failed} of {load.Responses.Count} requests failed and have no latency");
        }
    }

    public static void Record(this Trial trial, string series, double x, Probe? probe)
    {
        if (probe is not null)
        {
            trial.Record(series, x, "ack_ms", (probe.Acknowledged - probe.Due) * 1000);
            trial.Record(series, x, $"first_{probe.Kind}_hit", probe.IsImmediate ? 1 : 0);
            trial.Record(series, x, "ever_found", probe.Seen is null ? 0 : 1);
        }

        if (probe?.Seen is { } seen)
        {
            trial.Record(series, x, "send_to_found_ms", (seen - probe.Due) * 1000);
            trial.Record(series, x, "ack_to_found_ms", (seen - probe.Acknowledged) * 1000);
        }
    }

    public static List<Sample> FirstHits(this IEnumerable<Sample> samples, string? series = null) =>
        [.. Prober.Kinds.SelectMany(kind => samples.Of($"first_{kind}_hit", series))];

    /// <summary>One line for each setup.</summary>
    public static List<Mark> Lines(this IEnumerable<Sample> samples, Func<IEnumerable<Sample>, Estimate?> estimate) =>
        [.. samples.BySetup().Select(setup => Line.Of(setup.Key, setup.ByX(estimate)))];

    /// <summary>A table cell.</summary>
    public static string Cell(this Estimate? estimate) => estimate?.ToString() ?? "–";

    private static async Task FindAsync(Trial trial, TestCollection collection, long request, CancellationToken ct)
    {
        var key = trial.Rows(Rows) - 1 - (request % (trial.Rows(Rows) / 2));
        if (!await collection.FindsAsync(key, ConsistencyLevel.Strong, 0, ct))
        {
            trial.Violation($"a Strong search did not find the acknowledged row {key}");
        }
    }

    /// <summary>An overloaded server rejects requests or lets them time out. That is a result; any other error ends the trial.</summary>
    private static async Task<bool> SucceedsAsync(Task request)
    {
        try
        {
            await request;
            return true;
        }
        catch (Exception e) when (e is MilvusException { IsRetriable: true } or MilvusException { IsOutcomeUnknown: true }
            or RpcException { StatusCode: StatusCode.ResourceExhausted })
        {
            return false;
        }
    }
}
