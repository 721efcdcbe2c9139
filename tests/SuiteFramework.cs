using System.Diagnostics;
using System.Reflection;
using Xunit.Sdk;
using Xunit.v3;

namespace MiniMilvus.Tests;

#pragma warning disable CA1852 // Not sealed, because Conformance derives from it.
/// <summary>
/// Chooses the tests of a run, and runs them at a low priority. Slow tests run only if a filter selects them, and explicit ones only with
/// MINIMILVUS_LONG=1. With MINIMILVUS_SLICE=i/n, only every n-th case runs, from the i-th. Tests with the trait Slices=All run in every
/// slice and divide their work themselves.
/// </summary>
internal class SuiteFramework : XunitTestFramework
{
    /// <summary>An IDE selects its tests through the server protocol instead.</summary>
    private static readonly bool s_hasFilter = Environment.GetCommandLineArgs()
        .Any(argument => argument.StartsWith("--filter", StringComparison.Ordinal) || argument == "--client-port");

    internal static IEnumerable<T> Share<T>(IEnumerable<T> cases, Func<T, string> name, string share)
    {
        var numbers = Array.ConvertAll(share.Split('/'), int.Parse);
        return cases.OrderBy(name, StringComparer.Ordinal).Where((_, index) => index % numbers[1] == numbers[0] - 1);
    }

    protected virtual bool Includes(IXunitTestCase test) => s_hasFilter || !test.Traits.ContainsKey("Speed");

    protected override ITestFrameworkExecutor CreateExecutor(Assembly assembly)
    {
        if (OperatingSystem.IsLinux())
        {
            LowerPriority();
        }

        return new Executor(new XunitTestAssembly(assembly, configFilePath: null), Includes);
    }

    /// <summary>Indexes are built at nice 15, where tests at nice 0 would starve them. Linux keeps a priority per thread.</summary>
    private static void LowerPriority()
    {
        foreach (var task in new DirectoryInfo("/proc/self/task").GetDirectories())
        {
            _ = Record.Exception(() => // The thread may have exited.
            {
                using var thread = Process.GetProcessById(int.Parse(task.Name));
                if (thread.PriorityClass == ProcessPriorityClass.Normal)
                {
                    thread.PriorityClass = ProcessPriorityClass.BelowNormal;
                }
            });
        }
    }

    private sealed class Executor(IXunitTestAssembly assembly, Func<IXunitTestCase, bool> includes) : XunitTestFrameworkExecutor(assembly)
    {
        public override ValueTask RunTestCases(
            IReadOnlyCollection<IXunitTestCase> cases, IMessageSink sink, ITestFrameworkExecutionOptions options, CancellationToken ct)
        {
            // Left to xunit, the long tests would count as skipped, and their fixtures would start.
            var isLong = Environment.GetEnvironmentVariable("MINIMILVUS_LONG") == "1";
            options.SetValue(TestOptionsNames.Execution.ExplicitOption, nameof(ExplicitOption.On));
            cases = [.. cases.Where(test => includes(test) && (isLong || !test.Explicit))];
            if (Environment.GetEnvironmentVariable("MINIMILVUS_SLICE") is { Length: > 0 } slice)
            {
                Environment.SetEnvironmentVariable("MINIMILVUS_SLICE", null); // Some child processes run tests themselves.
                AppContext.SetData("MiniMilvus.Slice", slice);
                var inAll = cases.ToLookup(test => test.Traits.ContainsKey("Slices"));
                cases = [.. inAll[true], .. Share(inAll[false], test => test.TestCaseDisplayName + test.UniqueID, slice)];
            }

            return base.RunTestCases(cases, sink, options, ct);
        }
    }
}
