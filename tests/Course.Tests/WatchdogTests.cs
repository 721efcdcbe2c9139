// The watchdog counts the processor time of the whole process.
[assembly: Xunit.v3.Parallelization(Mode = Xunit.Sdk.ParallelMode.None)]

namespace MiniMilvus.Course.Tests;

public sealed class WatchdogTests
{
    [Theory]
    [InlineData("while (AppContext.GetData(\"{0}\") is null) {{ }}")]
    [InlineData("while (AppContext.GetData(\"{0}\") is null) {{ Thread.SpinWait(100_000); await Task.Yield(); }}")]
    [InlineData("disk.ExistsAsync(name).Wait();")]
    public void Code_that_never_returns_is_reported(string statement)
    {
        const string Append = "await disk.AppendAsync(name, Encoding";
        var key = Guid.NewGuid().ToString();
        var types = Learner.Compile(Learner.Edit(1, Append, string.Format(null, statement, key) + Append));
        var result = Learner.Check(1, types, runSecondsMax: 0.5);
        AppContext.SetData(key, "stop");
        Assert.Equal(("loop", 0), (result.Failure?.Rule, result.Seed));
    }
}
