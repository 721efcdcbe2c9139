namespace MiniMilvus.Experiments;

/// <summary>
/// Repeats a load in short rounds until its latency is stable. A new .NET process recompiles its hot methods in the background for many
/// seconds. Latency can be high but flat during that time, so the compiler must have become idle too.
/// </summary>
/// <param name="compiledMethods">How many methods the observable processes have compiled so far.</param>
internal sealed class WarmUp(Clock clock, double secondsMax, Func<Task<long>> compiledMethods)
{
    private const double RoundSeconds = 0.5;

    /// <summary>A busy compiler finishes hundreds of methods per round.</summary>
    private const int IdleMethodsMax = 25;

    /// <summary>The factors by which a percentile may change between two windows. It may rise more, because writes add data.</summary>
    private static readonly (int Percent, double Fall, double Rise)[] s_tolerances = [(50, 1.2, 1.5), (90, 1.5, 2)];

    /// <param name="round">Starts one load for each path, to run for the given seconds. Every path must become stable.</param>
    /// <returns>False if the time limit was reached first.</returns>
    public async Task<bool> RunAsync(Func<double, Task<LoadResult>[]> round)
    {
        var rounds = new List<(LoadResult[] Paths, long Compiled)>();
        for (var end = clock.Now + secondsMax; clock.Now < end;)
        {
            var compiled = await compiledMethods();
            rounds.Add((await Task.WhenAll(round(RoundSeconds)), await compiledMethods() - compiled));

            // The windows grow with the warm-up, which averages out periodic work and exposes a slow drift.
            var window = Math.Clamp(rounds.Count / 5, 2, 6);
            if (rounds.Count < 2 * window)
            {
                continue;
            }

            // Rare work, such as a seal, causes short bursts of compilation for minutes, so a majority of idle rounds is enough.
            var (before, after) = (rounds[^(2 * window)..^window], rounds[^window..]);
            if (after.Count(r => r.Compiled <= IdleMethodsMax) > window / 2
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
        && b >= a / tolerance.Fall && b <= a * tolerance.Rise);

    /// <summary>Null if no request succeeded: a server that rejects everything quickly is not warm.</summary>
    private static double? Latency(List<LoadResult> loads, int percent) =>
        loads.SelectMany(load => load.Responses).Where(r => r.IsSuccess).Select(r => r.LatencyMs).Order().ToList() is { Count: > 0 } sorted
            ? Statistics.Rank(sorted, percent)
            : null;
}
