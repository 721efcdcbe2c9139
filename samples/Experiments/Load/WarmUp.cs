namespace MiniMilvus.Experiments;

/// <summary>
/// Repeats a load in short rounds until its latency is stable. A new .NET process recompiles its hot methods in the background for many
/// seconds. Latency can be high but flat during that time, so the compiler must have become idle too.
/// </summary>
/// <param name="compiledMethods">How many methods the observable processes have compiled so far.</param>
internal sealed class WarmUp(Clock clock, double secondsMax, Func<Task<long>> compiledMethods)
{
    private const double RoundSeconds = 0.5;

    /// <summary>A busy compiler finishes several hundred methods per second.</summary>
    private const int MethodsPerSecondMax = 50;

    /// <summary>The factor by which a percentile may differ between two windows. The tail varies more by chance.</summary>
    private static readonly (int Percent, double Factor)[] s_tolerances = [(50, 1.2), (90, 1.5)];

    /// <param name="round">Starts one load for each path, to run for the given seconds. Every path must become stable.</param>
    /// <returns>False if the time limit was reached first.</returns>
    public async Task<bool> RunAsync(Func<double, Task<LoadResult>[]> round)
    {
        var rounds = new List<(LoadResult[] Paths, double End, long Methods)>();
        for (var end = clock.Now + secondsMax; clock.Now < end;)
        {
            rounds.Add((await Task.WhenAll(round(RoundSeconds)), clock.Now, await compiledMethods()));

            // The windows grow with the warm-up, which averages out periodic work and exposes a slow drift.
            var window = Math.Max(2, rounds.Count / 5);
            if (rounds.Count < 2 * window)
            {
                continue;
            }

            var (before, after) = (rounds[^(2 * window)..^window], rounds[^window..]);
            if (after[^1].Methods - before[^1].Methods <= MethodsPerSecondMax * (after[^1].End - before[^1].End)
                && Enumerable.Range(0, after[0].Paths.Length)
                    .All(path => Agree(before.ConvertAll(r => r.Paths[path]), after.ConvertAll(r => r.Paths[path]))))
            {
                return true;
            }
        }

        return false;
    }

    private static bool Agree(List<LoadResult> before, List<LoadResult> after) => Array.TrueForAll(s_tolerances, tolerance =>
        Latency(before, tolerance.Percent) is { } a && Latency(after, tolerance.Percent) is { } b
        && Math.Max(a, b) <= tolerance.Factor * Math.Min(a, b));

    /// <summary>Null if no request succeeded: a server that rejects everything quickly is not warm.</summary>
    private static double? Latency(List<LoadResult> loads, int percent) =>
        loads.SelectMany(load => load.Responses).Where(r => r.IsSuccess).Select(r => r.LatencyMs).Order().ToList() is { Count: > 0 } sorted
            ? Statistics.Rank(sorted, percent)
            : null;
}
