using System.Globalization;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Storage.Tests.Disk;

public sealed class BackgroundThreadTests
{
    [Theory]
    [InlineData(BackgroundThread.Graphs, 0)]
    [InlineData(BackgroundThread.Files, 0)]
    [InlineData(BackgroundThread.Graphs, 19)]
    public void Background_thread_gets_the_shortest_slice_and_never_a_higher_priority(int nice, int earlier)
    {
        Tools.RequireLinux();
        var (inherited, actual, sched) = (0, 0, "");
        var failure = default(Exception);
        var thread = new Thread(() =>
        {
            try
            {
                inherited = CurrentNice();
                BackgroundThread.Enter(earlier);
                BackgroundThread.Enter(nice);
                actual = CurrentNice();
                sched = File.Exists("/proc/thread-self/sched") ? File.ReadAllText("/proc/thread-self/sched") : "";
            }
            catch (Exception e)
            {
                failure = e;
            }
        });
        thread.Start();
        thread.Join();
        Assert.Null(failure);
        Assert.Equal(Math.Max(inherited, Math.Max(earlier, nice)), actual);
        if (sched.Split('\n').FirstOrDefault(l => l.StartsWith("se.slice", StringComparison.Ordinal)) is { } slice
            && OperatingSystem.IsOSPlatformVersionAtLeast("linux", 6, 12))
        {
            Assert.Equal(100_000, long.Parse(slice.Split(':')[1], CultureInfo.InvariantCulture));
        }
    }

    private static int CurrentNice()
    {
        var stat = File.ReadAllText("/proc/thread-self/stat");
        return int.Parse(stat[(stat.LastIndexOf(')') + 2)..].Split(' ')[16], CultureInfo.InvariantCulture);
    }
}
