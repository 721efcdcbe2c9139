using MiniMilvus.Course.Checking;

namespace MiniMilvus.Course.Tests;

public sealed class BannedCallsTests
{
    [Theory]
    [InlineData("new Solution.Segment()", "", "uses Solution.Segment")]
    [InlineData("typeof(List<Solution.Segment[]>)", "", "uses Solution.Segment")]
    [InlineData("H.Make<Solution.Segment>()", "class H { public static T Make<T>() where T : new() => new T(); }", "uses Solution.Segment")]
    [InlineData("new H()", "class H : List<Solution.Segment>;", "H uses Solution.Segment")]
    [InlineData("() => new Solution.Segment()", "", "uses Solution.Segment")]
    [InlineData("new Func<object>(H.Make)", "file class H { public static object Make() => new Solution.Segment(); }", "uses Solution")]
    [InlineData("new Other.H()", "namespace Other { class H { object _s = new Solution.Segment(); } }", "H uses Solution.Segment")]
    [InlineData("Parts.Solution", "", "uses Parts, which is internal")]
    [InlineData("(Checking.Scheduler)SynchronizationContext.Current", "", "uses Scheduler, which is internal")]
    [InlineData("new H()", "class H : Observer { public override void Failed(Exception e) { } }", "H uses Observer")]
    [InlineData("new Disk(null)", "", "uses Disk..ctor, which is internal")]
    [InlineData("Type.GetType(\"x\")", "", "calls Type.GetType. Reflection")]
    [InlineData("Activator.CreateInstance(\"x\", \"y\")", "", "Reflection")]
    [InlineData("apply.Target", "", "Reflection")]
    [InlineData("H.Peek(apply)", "class H { public static extern object Peek(object o); }", "extern method Peek")]
    [InlineData("() => Environment.Exit(0)", "", "the real process")]
    public void Borrowed_code_is_rejected(string expression, string helper, string message) =>
        Assert.Contains(message, Find(expression, helper)?.Explanation);

    [Theory]
    [InlineData("new H(1) with { X = 2 } == new H(2)", "record H(int X);")]
    [InlineData("(GetType().Name, new { after }, (new Hit[2, 2])[0, 1], (IEnumerable<int>)[1, 2, 3], Task.WhenAll(null, null, null))", "")]
    [InlineData("H.Make<List<int>>()", "class H { public static T Make<T>() where T : new() => new T(); }")]
    [InlineData("1", "class UsedByAnotherChapter { object _now = DateTime.Now; }")]
    public void Ordinary_code_is_accepted(string expression, string helper) => Assert.Null(Find(expression, helper));

    private static Failure? Find(string expression, string helper)
    {
        // This assembly name gives access to the course's internals, which code in Starter has too.
        var assembly = Learner.CompileAssembly("MiniMilvus.Course.Tests", $$"""
            namespace MiniMilvus.Course.Starter
            {
                class Mine : ITailer { public Task RunAsync(long after, Action<Message> apply) => Task.FromResult<object>({{expression}}); }
                {{helper}}
            }
            """);
        return BannedCalls.Find(new([.. assembly.GetTypes().Where(type => type.Namespace == "MiniMilvus.Course.Starter")], n => n == 3));
    }
}
