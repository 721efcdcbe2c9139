namespace MiniMilvus.Freshness.Runbooks;

/// <summary>The figures of one trial, computed from its samples. A figure that was not measured is NaN.</summary>
internal sealed class TrialResult
{
    private readonly ILookup<string, Sample> _samples;

    /// <summary>Zero, and the time at which each round ended. A round is a phase with searches, and the phases that lead to it.</summary>
    private readonly double[] _ends;

    public TrialResult(IEnumerable<Sample> samples)
    {
        _samples = samples.OrderBy(sample => sample.X).ToLookup(sample => sample.Metric);
        _ends = [0, .. this["step"].Select(sample => sample.X)];
    }

    public double MeanRecall => Recalls.Average();

    public double WorstRecall => Recalls.Min();

    /// <summary>Comparable between a target that is killed and one that is not.</summary>
    public double CpuSecondsBeforeFaults =>
        this["cpu_s"].TakeWhile(s => s.Series != Player.DuringFault).Select(s => s.Value).DefaultIfEmpty(double.NaN).Sum();

    public double Seconds => this["live_mb"].Last().X;

    public double MemoryGrowth => Values("peak_mb").Max() - Values("empty_mb").Single();

    /// <summary>Bytes written to disk for each byte of the vectors that the client wrote, including the initial load.</summary>
    public double WriteAmplification => PerWrittenRow("disk_written_mb") / (Values("live_mb").Max() / Values("live_rows").Max());

    public double DeadRowsPerLiveRow => Values("deleted_rows").Max() / Values("live_rows").Max();

    /// <summary>The times at which the counter of seals rose. A kill resets it, and its first reading belongs to the warm-up.</summary>
    public IEnumerable<double> Seals => this["seals"].Zip(this["seals"].Select(s => s.Value).Prepend(0))
        .Where(pair => pair.First.Value != pair.Second && pair.First.Value > 0).Select(pair => pair.First.X)
        .Where(time => time >= this["unindexed_rows"].ElementAtOrDefault(1)?.X);

    private IEnumerable<double> Recalls => ByRound("recall").Select(round => round.Average()).DefaultIfEmpty(double.NaN);

    public IEnumerable<Sample> this[string metric] => _samples[metric];

    public static double MedianOf(IEnumerable<double> values) => MathNet.Numerics.Statistics.Statistics.Median(values);

    public IEnumerable<double> Values(string metric) => this[metric].Select(sample => sample.Value).DefaultIfEmpty(double.NaN);

    /// <summary>The growth of a counter, which a kill resets, for each inserted or replaced row.</summary>
    public double PerWrittenRow(string counter) =>
        Values(counter).Zip(Values(counter).Skip(1), (before, after) => after >= before ? after - before : after)
            .DefaultIfEmpty(double.NaN).Sum() / Values("written_rows").Sum();

    /// <summary>Counts only the searches before the first kill, because the restarted process is not warm.</summary>
    public double Latency(string condition, double percent)
    {
        var end = this["kill_s"].FirstOrDefault()?.X ?? double.MaxValue;
        return Percentile(this["search_ms"].Where(s => s.Series == condition && s.X < end).Select(s => s.Value), percent) ?? double.NaN;
    }

    /// <summary>Rounds count from 1. Anything after the last search belongs to the last round.</summary>
    public int RoundAt(double time) =>
        Math.Min(_ends.Length - 1, Math.Max(1, Array.BinarySearch(_ends, time) is var at && at < 0 ? ~at : at));

    public double EndOf(int round) => _ends[round];

    public IEnumerable<IGrouping<int, double>> ByRound(string metric) => this[metric].GroupBy(s => RoundAt(s.X), s => s.Value);
}
