using System.Collections.Concurrent;
using MiniMilvus.Client;

namespace MiniMilvus.Experiments;

/// <summary>The times of one probed write, by the trial's clock.</summary>
/// <param name="Seen">The end of the first search that reflected the write. Null if none did, which counts against recall.</param>
internal sealed record Probe(string Kind, long Key, double Due, double Acknowledged, double? Seen, bool IsImmediate);

/// <summary>
/// Measures freshness as an application meets it: writes a row, and repeats an unfiltered search for its vector until the result reflects
/// the write. An approximate index may miss a row, so only a failed lookup or a deleted row in a result is a violation.
/// </summary>
/// <param name="keys">Rows that nothing else writes. They are updated and deleted oldest first, so most are already indexed.</param>
internal sealed class Prober(Trial trial, TestCollection collection, IEnumerable<long> keys)
{
    public const string Insert = "insert", Update = "update", Delete = "delete";
    public static readonly string[] Kinds = [Insert, Update, Delete];

    /// <summary>How long to search for a row, at a level that waits for writes and at one that does not, and for a delete.</summary>
    private const double WaitingSecondsMax = 3, LaggingSecondsMax = 10, DeleteSecondsMax = 30;

    private readonly ConcurrentQueue<long> _idle = new(keys);

    /// <returns>Null if all rows are in use, or if the index missed a row before its delete.</returns>
    public async Task<Probe?> ProbeAsync(string kind, ConsistencyLevel level, double due, CancellationToken ct, bool waits = true)
    {
        var (key, began, timestamp) = (0L, trial.Clock.Now, 0UL);
        if ((kind != Insert && !_idle.TryDequeue(out key))
            || (kind == Delete && !(await collection.SearchNearAsync(key, ConsistencyLevel.Eventually, 0, ct)).Contains(key)))
        {
            return null;
        }

        due += trial.Clock.Now - began;
        (key, timestamp) = kind == Insert ? await collection.InsertAsync(1, ct)
            : (key, await (kind == Update ? collection.UpsertAsync(key, 1, ct) : collection.DeleteAsync([key], ct)));
        var probe = new Probe(kind, key, due, trial.Clock.Now, Seen: null, IsImmediate: true);
        var isPromised = level is ConsistencyLevel.Strong or ConsistencyLevel.Session && !collection.Target.MayLag;
        var limit = isPromised ? WaitingSecondsMax : kind == Delete ? DeleteSecondsMax : LaggingSecondsMax;
        for (var waited = 0.0; (await collection.SearchNearAsync(key, level, timestamp, ct)).Contains(key) == (kind == Delete);)
        {
            if ((isPromised ? probe.IsImmediate : waited > limit) && (kind == Delete || !await collection.HoldsAsync(key, ct)))
            {
                trial.Violation($"a search at level {level} missed the {kind} of row {key}, {waited:F3} s after its acknowledgment");
                waits = false;
            }

            probe = probe with { IsImmediate = false };
            if (waited > limit || !waits)
            {
                return probe;
            }

            // A growing pause bounds the load of rows that are never found. Timers are too coarse for the first milliseconds.
            await Task.Delay(TimeSpan.FromSeconds(waited < 0.016 ? 0 : waited / 4), ct);
            waited = trial.Clock.Now - probe.Acknowledged;
        }

        if (kind != Delete)
        {
            _idle.Enqueue(key);
        }

        return probe with { Seen = trial.Clock.Now };
    }
}
