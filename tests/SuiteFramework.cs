using System.Diagnostics;
using System.Reflection;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace MiniMilvus.Tests;

#pragma warning disable CA1852 // Not sealed, because Conformance derives from it.
/// <summary>
/// Runs a project's tests at a low priority. With MINIMILVUS_SLICE=i/n, runs only every n-th case, from the i-th. Tests with the trait
/// Slices=All run in every slice and divide their work themselves.
/// </summary>
internal class SuiteFramework(IMessageSink diagnostics) : XunitTestFramework(diagnostics)
{
    internal static IEnumerable<T> Share<T>(IEnumerable<T> cases, Func<T, string> name, string share)
    {
        var numbers = Array.ConvertAll(share.Split('/'), int.Parse);
        return cases.OrderBy(name, StringComparer.Ordinal).Where((_, index) => index % numbers[1] == numbers[0] - 1);
    }

    protected override ITestFrameworkExecutor CreateExecutor(AssemblyName assemblyName)
    {
        if (OperatingSystem.IsLinux())
        {
            LowerPriority();
            if (Take("MINIMILVUS_CPU_REPORTS") is { } folder)
            {
                AppDomain.CurrentDomain.ProcessExit += (_, _) =>
                    File.WriteAllText(Path.Combine(folder, $"{assemblyName.Name}.stat"), File.ReadAllText("/proc/self/stat"));
            }
        }

        return new Executor(assemblyName, SourceInformationProvider, DiagnosticMessageSink);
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

    /// <summary>Reads a variable and hides it from child processes, some of which run tests themselves.</summary>
    private static string? Take(string variable)
    {
        var value = Environment.GetEnvironmentVariable(variable);
        Environment.SetEnvironmentVariable(variable, null);
        return string.IsNullOrEmpty(value) ? null : value;
    }

    private sealed class Executor(AssemblyName assembly, ISourceInformationProvider sources, IMessageSink diagnostics)
        : XunitTestFrameworkExecutor(assembly, sources, diagnostics)
    {
        protected override void RunTestCases(IEnumerable<IXunitTestCase> cases, IMessageSink sink, ITestFrameworkExecutionOptions options)
        {
            var inAll = cases.ToLookup(test => test.Traits.ContainsKey("Slices"));
            if (Take("MINIMILVUS_SLICE") is { } slice)
            {
                AppContext.SetData("MiniMilvus.Slice", slice);
                cases = [.. inAll[true], .. Share(inAll[false], test => test.DisplayName + test.UniqueID, slice)];
            }

            base.RunTestCases(cases, sink, options);
        }
    }
}
