using MiniMilvus.Benchmarks.Measuring;
using Machine = MiniMilvus.Experiments.Machine;

namespace MiniMilvus.Benchmarks.Headline;

/// <summary>
/// Measures the repeats that the result file lacks for a commit. Every benchmark runs once before any runs again, so a slow period of
/// the machine widens a range instead of shifting it.
/// </summary>
internal static class HeadlineSchedule
{
    /// <param name="measure">Runs a benchmark and returns its figures, or null if it failed.</param>
    /// <returns>The benchmarks that still lack a repeat.</returns>
    public static async Task<List<string>> RunAsync(
        string resultFile, string commit, Machine machine, Func<string, Task<List<Measurement>?>> measure)
    {
        var runs = StoredRun.ReadAll(resultFile).FindAll(run => run.Commit == commit);
        StoredRun.CommonProcessor(runs.Select(run => run.Machine).Append(machine), $"delete {resultFile} to start again on this machine");
        for (var repeat = 1; repeat <= Spread.RepeatsMin; repeat++)
        {
            foreach (var benchmark in WithFewerRepeatsThan(repeat))
            {
                if (await measure(benchmark) is { } figures)
                {
                    runs.Add(new(benchmark, commit, machine, figures));
                    StoredRun.WriteAll(resultFile, runs);
                }
            }
        }

        return WithFewerRepeatsThan(Spread.RepeatsMin);

        List<string> WithFewerRepeatsThan(int count) =>
            [.. HeadlineRow.Benchmarks.Where(benchmark => runs.Count(run => run.Benchmark == benchmark) < count)];
    }
}
