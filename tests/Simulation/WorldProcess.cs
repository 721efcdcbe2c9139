using System.Globalization;

namespace MiniMilvus.Simulation;

/// <summary>
/// Has worlds run in another process (Console/Program) and hands on what it prints. The tests of this project run one after the other.
/// </summary>
internal static class WorldProcess
{
    public static TimeSpan Patience => IsLong ? TimeSpan.FromMinutes(80) : TimeSpan.FromMinutes(15);

    private static WorldWorker? _worker;
    private static WorldWorker? _other;

    /// <summary>./test.sh --long.</summary>
    public static bool IsLong => Setting("MINIMILVUS_LONG") == 1;

    /// <summary>The arguments FIRST and COUNT: the first few seeds, or this slice's share of many.</summary>
    public static string[] Seeds(int count, int whenLong = 1000)
    {
        count = IsLong ? Math.Max(count, (whenLong + Tools.Slice.Count - 1) / Tools.Slice.Count) : count;
        return [$"{1 + ((Tools.Slice.Number - 1) * count)}", $"{count}"];
    }

    /// <summary>The arguments FIRST and STRIDE. The slices of a long run together take every step.</summary>
    public static string[] Steps(int first, int stride) =>
        IsLong ? [$"{Tools.Slice.Number}", $"{Tools.Slice.Count}"] : [$"{first}", $"{stride}"];

    /// <summary>In the process that the tests before have warmed: one start costs as much as a small test.</summary>
    public static string Run(ITestOutputHelper output, params string[] arguments) => RunIn(ref _worker, output, arguments);

    /// <summary>The same for a command that is expected to fail.</summary>
    public static string Run(ITestOutputHelper output, int exitCode, params string[] arguments) =>
        RunIn(ref _worker, output, arguments, exitCode);

    /// <summary>In a second process, warmed likewise: what differs from one process to the next shows.</summary>
    public static string RunInAnother(ITestOutputHelper output, params string[] arguments) => RunIn(ref _other, output, arguments);

    /// <summary>In a new process, of which nothing is left afterwards.</summary>
    public static string RunApart(ITestOutputHelper output, TimeSpan patience, params string[] arguments)
    {
        using var worker = new WorldWorker();
        return Require(output, worker, worker.Ask(patience, arguments), patience, arguments);
    }

    public static void StopWorkers()
    {
        _worker?.Dispose();
        _other?.Dispose();
        (_worker, _other) = (null, null);
    }

    private static string RunIn(ref WorldWorker? kept, ITestOutputHelper output, string[] arguments, int exitCode = 0)
    {
        var worker = kept ??= new WorldWorker();
        var answer = worker.Ask(Patience, arguments);
        if (answer.Code is null)
        {
            worker.Dispose();
            kept = null;
        }

        return Require(output, worker, answer, Patience, arguments, exitCode);
    }

    private static string Require(
        ITestOutputHelper output, WorldWorker worker, (string Printed, int? Code) answer, TimeSpan patience, string[] arguments,
        int exitCode = 0)
    {
        var (printed, code) = answer;
        output.WriteLine(printed);
        var what = string.Join(' ', arguments);
        Assert.True(code is not null, $"{what}: not ended within {patience}, or the process is gone\n{printed}\n{worker.Errors}");
        Assert.True(code == exitCode, $"{what}: exit code {code}\n{printed}\n{worker.Errors}");
        return printed;
    }

    public static int? Setting(string name) =>
        int.TryParse(Environment.GetEnvironmentVariable(name), NumberStyles.Integer, CultureInfo.InvariantCulture, out var value)
            ? value
            : null;
}
