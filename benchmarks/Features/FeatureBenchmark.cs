using System.Diagnostics;
using System.Text.RegularExpressions;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Embedded;

namespace MiniMilvus.Benchmarks.Features;

/// <param name="Sizes">The rows of the small and of the large collections. With one size, growth is not measured.</param>
/// <param name="Rounds">With 0, the answers are checked and no time is reported.</param>
/// <param name="Only">Selects operations by their name in the report, such as <c>REST: insert 1000</c>.</param>
/// <param name="TextFile">Real text, instead of synthetic words.</param>
internal sealed record FeatureOptions(int Seed, int[] Sizes, int Rounds, Regex Only, string? TextFile);

/// <summary>Times each row of <see cref="FeatureTable"/> beside its reference. README.md in this folder describes the method.</summary>
internal static class FeatureBenchmark
{
    private const double RatioMax = 10;

    /// <summary>How much faster than its work a cost may grow, to allow for caches, deeper graphs and noise.</summary>
    private const double GrowthTolerance = 2;

    private static readonly TimeSpan s_warmUpMin = TimeSpan.FromSeconds(3);

    public static async Task RunAsync(Report report, FeatureOptions options)
    {
        var sizesAscend = options.Sizes is [_] || (options.Sizes is [var small, var large] && small < large);
        if (!sizesAscend || options.Sizes.Any(rows => rows < 1_000 || rows % 1_000 != 0))
        {
            throw new ArgumentException(
                $"--sizes: expected one or two ascending multiples of 1000, found {string.Join(',', options.Sizes)}");
        }

        ArgumentOutOfRangeException.ThrowIfNegative(options.Rounds, "--rounds");
        var corpus = options.TextFile is { } file ? Corpus.Read(file) : Corpus.Generate(options.Seed);
        var workloads = Array.ConvertAll(options.Sizes, rows => new Workload(options.Seed, rows, corpus));
        await using var process = await ServerProcess.StartAsync(Bench.NewFolder("features"));
        await using var embedded = await EmbeddedMilvus.OpenTemporaryAsync();
        using var server = new FeatureServer(process);
        Driver[] drivers = [new GrpcDriver(server), new RestDriver(server), new ProviderDriver(embedded)];
        var offered = (
            from feature in FeatureTable.All
            from driver in drivers
            from workload in feature.Work == Work.Unsized ? workloads[^1..] : workloads
            select new Trial(feature, driver, workload)).Where(trial => trial.IsOffered).ToList();
        var wanted = offered.FindAll(trial => options.Only.IsMatch(trial.Name));
        if (wanted.Count == 0)
        {
            throw new ArgumentException($"--only: no operation matches '{options.Only}'");
        }

        var trials = offered.Intersect(wanted.Concat(wanted.Select(trial => ReferenceOf(trial, offered)).OfType<Trial>())).ToList();
        var elapsed = Stopwatch.StartNew();
        await ForEachAsync(trials, trial => trial.CheckAsync());
        report.Note($"loaded and checked after {elapsed.Elapsed.TotalSeconds:0} s");
        if (options.Rounds == 0)
        {
            trials.ForEach(trial => report.Check(trial.Name, holds: trial.Failure is null, trial.Failure ?? ""));
            return;
        }

        await MeasureAsync(report, trials, options.Rounds, elapsed);
        foreach (var sizes in trials.GroupBy(trial => trial.Name))
        {
            Add(report, sizes.First(), sizes.Last(), ReferenceOf(sizes.Last(), offered) is { } r && trials.Contains(r) ? r : null);
        }
    }

    /// <summary>
    /// Over gRPC, a feature is compared with its reference. Through another interface it is compared with itself over gRPC, so that a
    /// cost of the engine and a cost of the interface are reported separately. Only the larger size has a reference.
    /// </summary>
    private static Trial? ReferenceOf(Trial trial, List<Trial> offered)
    {
        if (trial.Workload != offered[^1].Workload)
        {
            return null;
        }

        var overGrpc = offered.FindAll(other => other.Driver is GrpcDriver && other.Workload == trial.Workload && other != trial);
        return overGrpc.Find(other => other.Feature == trial.Feature)
            ?? (trial.Feature.Reference is { } name ? overGrpc.Single(other => other.Feature.Name == name) : null);
    }

    private static async Task MeasureAsync(Report report, List<Trial> trials, int rounds, Stopwatch elapsed)
    {
        var repeated = trials.FindAll(trial => trial.IsRepeated);

        // Meanwhile the JIT compiler optimizes, and the first filters have their automatic indexes built.
        var warmUpEnd = elapsed.Elapsed + s_warmUpMin;
        while (repeated.Exists(trial => trial.Failure is null) && elapsed.Elapsed < warmUpEnd)
        {
            await ForEachAsync(repeated, trial => trial.WarmUpAsync());
        }

        await Task.WhenAll(trials.Select(trial => trial.Driver.Clock).Distinct().Select(clock => clock.CalibrateAsync()));
        for (var round = 1; round <= rounds; round++)
        {
            await ForEachAsync(repeated, trial => trial.SampleAsync());
            report.Note($"round {round} of {rounds} ended after {elapsed.Elapsed.TotalSeconds:0} s");
        }

        await ForEachAsync(repeated, trial => trial.CheckAsync());
    }

    private static async Task ForEachAsync(List<Trial> trials, Func<Trial, Task> step)
    {
        foreach (var trial in trials)
        {
            await step(trial);
        }
    }

    private static void Add(Report report, Trial small, Trial large, Trial? reference)
    {
        const string Unit = "ms CPU";
        if ((small.Failure ?? large.Failure) is { } failure)
        {
            report.Check(large.Name, holds: false, failure);
            return;
        }

        if (reference is { Failure: null })
        {
            var multiple = reference.Feature == large.Feature ? 1 : large.Feature.Multiple(large.Workload);
            var name = multiple == 1 ? reference.Name : $"{multiple:0.###} x {reference.Name}";
            report.Add(Measurement.RatioAtMost(large.Name, large.Milliseconds, Unit, RatioMax, multiple * reference.Milliseconds, name));
        }
        else
        {
            report.Add(Measurement.Info(large.Name, large.Milliseconds, Unit));
        }

        if (small != large)
        {
            var work = large.Feature.Work == Work.Linear ? (double)large.Workload.Rows / small.Workload.Rows : 1;
            report.Add(Measurement.RatioAtMost(
                $"{large.Name}: growth", large.Milliseconds, Unit, GrowthTolerance * work, small.Milliseconds,
                $"{small.Workload.Rows:N0} rows"));
        }
    }
}
