using System.Diagnostics;
using MiniMilvus.Benchmarks.Measuring;

namespace MiniMilvus.Benchmarks.Features;

/// <summary>One feature through one interface at one size, and its samples. After a failure, its methods do nothing.</summary>
internal sealed class Trial(Feature feature, Driver driver, Workload workload)
{
    private const double SampleMilliseconds = 10;
    private const int ReadsPerSampleMax = 200;
    private const int WritesPerSampleMax = 20;
    private const int ReadsInFlight = 4;

    private readonly Operation _first = feature.Operation(workload, 0);
    private readonly List<double> _samples = [];
    private double _latest;
    private int _requests;

    public Feature Feature => feature;

    public Driver Driver => driver;

    public Workload Workload => workload;

    public string Name => $"{driver.Name}: {feature.Name}";

    public bool IsOffered => driver.Offers(_first);

    public bool IsRepeated => _first.IsRepeated;

    /// <summary>The error, or the wrong answer.</summary>
    public string? Failure { get; private set; }

    /// <summary>The median CPU time of one operation.</summary>
    public double Milliseconds => Bench.Median(_samples);

    /// <summary>Runs one operation and checks its answer. For a feature that is not repeated, this is also the measurement.</summary>
    public Task CheckAsync() => GuardAsync(async () =>
    {
        var operation = feature.Operation(workload, 0);
        if (operation is not Load)
        {
            await driver.LoadAsync(workload, operation.Collection);
        }

        long[] answer = [];
        var call = await driver.PrepareAsync(workload, operation);
        if (IsRepeated)
        {
            answer = await call();
        }
        else
        {
            await driver.Clock.WaitUntilQuietAsync();
            _samples.Add(await driver.Clock.MeasureAsync(async () => answer = await call()));
        }

        operation.Check(workload, operation.ReadBack is { } readBack ? await driver.RunAsync(workload, readBack) : answer);
    });

    public Task WarmUpAsync() => GuardAsync(async () =>
    {
        var elapsed = Stopwatch.StartNew();
        var count = 0;
        while (elapsed.Elapsed.TotalMilliseconds < 2 * SampleMilliseconds)
        {
            await driver.RunAsync(workload, feature.Operation(workload, ++_requests));
            count++;
        }

        _latest = elapsed.Elapsed.TotalMilliseconds / count;
    });

    /// <summary>Times as many operations as took about <see cref="SampleMilliseconds"/> in the previous sample.</summary>
    public Task SampleAsync() => GuardAsync(async () =>
    {
        var count = (int)Math.Clamp(SampleMilliseconds / _latest, 1, _first.IsWrite ? WritesPerSampleMax : ReadsPerSampleMax);
        var calls = new List<Call>();
        while (calls.Count < count)
        {
            calls.Add(await driver.PrepareAsync(workload, feature.Operation(workload, ++_requests)));
        }

        if (_first.Setup is not null)
        {
            await driver.Clock.WaitUntilQuietAsync();
        }

        var options = new ParallelOptions { MaxDegreeOfParallelism = _first.IsWrite ? 1 : ReadsInFlight };
        _latest = await driver.Clock.MeasureAsync(() => Parallel.ForEachAsync(calls, options, async (call, _) => await call())) / count;
        _samples.Add(_latest);
    });

    private async Task GuardAsync(Func<Task> step)
    {
        if (Failure is not null)
        {
            return;
        }

        try
        {
            await step();
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            Failure = e.Message;
            await Console.Error.WriteLineAsync($"{Name} failed at {workload.Rows:N0} rows: {e.Message}");
        }
    }
}
