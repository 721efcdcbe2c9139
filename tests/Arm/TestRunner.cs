using Xunit.Abstractions;
using Xunit.Runners;

namespace MiniMilvus.Arm;

/// <summary>Runs tests in this process, for emulated platforms that have no SDK.</summary>
internal static class TestRunner
{
    /// <summary>Prints the failures and the counts, and returns an exit code.</summary>
    public static int Run(string assembly, Func<ITestCase, bool> filter)
    {
        var counts = new Lock();
        var (passed, failed, skipped) = (0, 0, 0);
        using var ended = new ManualResetEventSlim();
        using var runner = AssemblyRunner.WithoutAppDomain(assembly);
        runner.TestCaseFilter = filter;
        runner.OnTestPassed = _ => Count(ref passed);
        runner.OnTestSkipped = _ => Count(ref skipped);
        runner.OnTestFailed = test =>
        {
            Count(ref failed);
            Console.WriteLine($"FAILED: {test.TestDisplayName}\n{test.ExceptionType}: {test.ExceptionMessage}\n{test.ExceptionStackTrace}");
        };
        runner.OnErrorMessage = error =>
        {
            Count(ref failed);
            Console.WriteLine($"FAILED: {error.ExceptionType}: {error.ExceptionMessage}\n{error.ExceptionStackTrace}");
        };
        runner.OnExecutionComplete = _ => ended.Set();
        runner.Start(parallel: false);
        ended.Wait();
        SpinWait.SpinUntil(() => runner.Status == AssemblyRunnerStatus.Idle); // Disposing it earlier throws.
        Console.WriteLine($"{passed} passed, {failed} failed, {skipped} skipped");
        return failed == 0 && passed > 0 ? 0 : 1;

        void Count(ref int which)
        {
            lock (counts)
            {
                which++;
            }
        }
    }
}
