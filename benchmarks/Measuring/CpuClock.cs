using System.Diagnostics;
using System.Globalization;

namespace MiniMilvus.Benchmarks.Measuring;

/// <summary>
/// The CPU time of a process without its JIT compiler's thread. It sums the scheduler's counter of each thread (Linux), because the
/// total of a process advances only in steps of 10 ms.
/// </summary>
internal sealed class CpuClock(int process)
{
    private const double QuietShareOfCore = 0.25;
    private static readonly TimeSpan s_quietWindow = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(5);

    private readonly Dictionary<string, long> _threadNanoseconds = [];
    private readonly int _nice = StateOf($"/proc/{process}").Nice;
    private long _nanoseconds;
    private double _idleShareOfCore;

    /// <summary>Whether a low-priority thread was runnable. On busy cores it gets little time, so its share does not reveal it.</summary>
    private bool _hasBackgroundWork;

    /// <summary>Measures what the process uses without requests. <see cref="MeasureAsync"/> subtracts that rate.</summary>
    public async Task CalibrateAsync()
    {
        await WaitUntilQuietAsync(TimeSpan.FromMilliseconds(100));
        var shares = new List<double>();
        while (shares.Count < 5)
        {
            shares.Add(await ShareOfCoreAsync(TimeSpan.FromMilliseconds(100)));
        }

        _idleShareOfCore = Bench.Median(shares);
    }

    /// <summary>The milliseconds that <paramref name="work"/> costs, including the background work that directly follows it.</summary>
    public async Task<double> MeasureAsync(Func<Task> work)
    {
        var before = ReadMilliseconds();
        var began = Stopwatch.GetTimestamp();
        var running = work();
        while (await Task.WhenAny(running, Task.Delay(100)) != running)
        {
            ReadMilliseconds(); // A thread's counter disappears when the thread exits.
        }

        await running;
        await WaitUntilQuietAsync();
        var idle = _idleShareOfCore * Stopwatch.GetElapsedTime(began).TotalMilliseconds;
        return Math.Max(ReadMilliseconds() - before - idle, 0.001);
    }

    public async Task WaitUntilQuietAsync(TimeSpan? window = null)
    {
        var began = Stopwatch.GetTimestamp();
        while (await ShareOfCoreAsync(window ?? s_quietWindow) > QuietShareOfCore || _hasBackgroundWork)
        {
            if (Stopwatch.GetElapsedTime(began) > s_timeout)
            {
                throw new TimeoutException($"process {process}: expected its background work to end within {s_timeout}");
            }
        }
    }

    private static (bool IsCompiler, bool IsRunnable, int Nice) StateOf(string thread)
    {
        const int NiceField = 16;
        var stat = File.ReadAllText($"{thread}/stat");
        var fields = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
        var nice = int.Parse(fields[NiceField], CultureInfo.InvariantCulture);
        return (stat.Contains("Tiered", StringComparison.Ordinal), fields[0] == "R", nice);
    }

    private async Task<double> ShareOfCoreAsync(TimeSpan window)
    {
        var before = ReadMilliseconds();
        var began = Stopwatch.GetTimestamp();
        await Task.Delay(window);
        return (ReadMilliseconds() - before) / Stopwatch.GetElapsedTime(began).TotalMilliseconds;
    }

    private double ReadMilliseconds()
    {
        var began = Stopwatch.GetTimestamp();
        _hasBackgroundWork = false;
        foreach (var thread in Directory.GetDirectories($"/proc/{process}/task"))
        {
            try
            {
                var nanoseconds = long.Parse(File.ReadAllText($"{thread}/schedstat").Split(' ')[0], CultureInfo.InvariantCulture);
                var added = nanoseconds - _threadNanoseconds.GetValueOrDefault(thread);
                _threadNanoseconds[thread] = nanoseconds;
                var (isCompiler, isRunnable, nice) = StateOf(thread);
                _hasBackgroundWork |= isRunnable && nice > _nice;
                if (added > 0 && !isCompiler)
                {
                    _nanoseconds += added;
                }
            }
            catch (IOException)
            {
                _threadNanoseconds.Remove(thread); // It has just exited.
            }
        }

        if (process == Environment.ProcessId)
        {
            _nanoseconds -= (long)Stopwatch.GetElapsedTime(began).TotalNanoseconds; // Reading the counters is not part of the work.
        }

        return _nanoseconds / 1e6;
    }
}
