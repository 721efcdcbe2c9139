using System.Reflection;
using Xunit;
using Xunit.Runner.Common;
using Xunit.Sdk;
using Xunit.v3;

namespace MiniMilvus.Mutations;

/// <summary>
/// The child's side of <see cref="TestProcess"/>. It calls xunit directly, because a new process takes longer to start than most tests to
/// run.
/// </summary>
internal sealed class TestWorker : IMessageSink
{
    public const string ReplyPrefix = "mutation-worker: ";

    private Outcome _outcome = new("no such test");

    /// <summary>Answers each line "TEST MUTATION" with an outcome. An empty name selects the original code.</summary>
    public static async Task ServeAsync(string path)
    {
        var (cell, replies) = (new string[1], Console.Out);
        AppContext.SetData(SwitchedSource.Switch, cell);
        var assembly = Assembly.LoadFrom(path);
        while (Console.ReadLine()?.Split(' ') is [var test, var mutation])
        {
            Environment.SetEnvironmentVariable(SwitchedSource.Switch, cell[0] = mutation);
            var outcome = await new TestWorker().RunAsync(assembly, test);
            replies.WriteLine($"\n{ReplyPrefix}{outcome.Text.ReplaceLineEndings(" ")}");
        }
    }

    /// <summary>Returns false after a failure, which cancels the remaining cases of a theory.</summary>
    public bool OnMessage(IMessageSinkMessage message)
    {
        switch (message)
        {
            case var _ when _outcome.HasFailed: break;
            case ITestFailed failed: _outcome = Outcome.Failure(failed.Messages[0]); break;
            case ITestPassed: _outcome = Outcome.Passed; break;
            case ITestSkipped skipped when _outcome != Outcome.Passed: _outcome = new($"skipped: {skipped.Reason}"); break;
        }

        return !_outcome.HasFailed;
    }

    private async Task<Outcome> RunAsync(Assembly assembly, string test)
    {
        var dot = test.LastIndexOf('.');
        if (assembly.GetType(test[..dot]) is not { } testClass)
        {
            return _outcome;
        }

        TestContext.SetForInitialization(diagnosticMessageSink: null, diagnosticMessages: false, internalDiagnosticMessages: false);
        var configuration = new TestAssemblyConfiguration { PreEnumerateTheories = false, SynchronousMessageReporting = true };
        var cases = new List<ITestCase>();
        await using var framework = new XunitTestFramework();
        await framework.GetDiscoverer(assembly).Find(Collect, TestFrameworkOptions.ForDiscovery(configuration), [testClass]);
        await framework.GetExecutor(assembly).RunTestCases(cases, this, TestFrameworkOptions.ForExecution(configuration));
        return _outcome;

        ValueTask<bool> Collect(ITestCase found)
        {
            if (found.TestMethodName == test[(dot + 1)..])
            {
                cases.Add(found);
            }

            return new(true);
        }
    }
}
