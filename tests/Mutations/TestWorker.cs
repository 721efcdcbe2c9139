using System.Reflection;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace MiniMilvus.Mutations;

/// <summary>
/// The child's side of <see cref="TestProcess"/>. It calls xunit directly, because VSTest takes longer to start than most tests to run.
/// </summary>
internal sealed class TestWorker : Xunit.LongLivedMarshalByRefObject,
    IMessageSink, ISourceInformationProvider, ITestFrameworkDiscoveryOptions, ITestFrameworkExecutionOptions
{
    public const string ReplyPrefix = "mutation-worker: ";

    private readonly List<ITestCase> _cases = [];
    private readonly TaskCompletionSource _discovered = new();
    private readonly TaskCompletionSource _finished = new();
    private Outcome _outcome = new("no such test");

    /// <summary>Answers each line "TEST MUTATION" with an outcome. An empty name selects the original code.</summary>
    public static void Serve(string path)
    {
        var (cell, replies) = (new string[1], Console.Out);
        AppContext.SetData(SwitchedSource.Switch, cell);
        var assembly = Assembly.LoadFrom(path);
        while (Console.ReadLine()?.Split(' ') is [var test, var mutation])
        {
            Environment.SetEnvironmentVariable(SwitchedSource.Switch, cell[0] = mutation);
            replies.WriteLine($"\n{ReplyPrefix}{new TestWorker().Run(assembly, test).Text.ReplaceLineEndings(" ")}");
        }
    }

    /// <summary>Returns false after a failure, which cancels the remaining cases of a theory.</summary>
    public bool OnMessage(IMessageSinkMessage message)
    {
        switch (message)
        {
            case ITestCaseDiscoveryMessage found: _cases.Add(found.TestCase); break;
            case IDiscoveryCompleteMessage: _discovered.SetResult(); break;
            case ITestFailed failed: _outcome = Outcome.Failure(failed.Messages[0]); break;
            case ITestPassed when !_outcome.HasFailed: _outcome = Outcome.Passed; break;
            case ITestSkipped skipped when _outcome != Outcome.Passed: _outcome = new($"skipped: {skipped.Reason}"); break;
            case ITestAssemblyFinished: _finished.SetResult(); break;
        }

        return !_outcome.HasFailed;
    }

    public TValue GetValue<TValue>(string name) => name switch
    {
        "xunit.discovery.PreEnumerateTheories" => (TValue)(object)false,
        "xunit.execution.SynchronousMessageReporting" => (TValue)(object)true,
        _ => default!,
    };

    public void SetValue<TValue>(string name, TValue value) => throw new NotSupportedException();

    public ISourceInformation GetSourceInformation(ITestCase testCase) => new SourceInformation();

    public void Dispose() => _cases.Clear();

    private Outcome Run(Assembly assembly, string test)
    {
        var (info, dot) = (Reflector.Wrap(assembly), test.LastIndexOf('.'));
        using var framework = new TestFrameworkProxy(info, this, this);
        framework.GetDiscoverer(info).Find(test[..dot], includeSourceInformation: false, this, this);
        _discovered.Task.Wait();
        framework.GetExecutor(assembly.GetName()).RunTests(_cases.FindAll(c => c.TestMethod.Method.Name == test[(dot + 1)..]), this, this);
        _finished.Task.Wait();
        return _outcome;
    }
}
