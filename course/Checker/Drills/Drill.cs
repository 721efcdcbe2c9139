using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Checking;

/// <summary>
/// A run in which the checker calls a chapter's classes directly. It covers what their contracts promise but the chapter's own server
/// seldom or never asks for, so that a mistake shows in its own chapter and not in a later one.
/// </summary>
internal abstract class Drill(Chapter chapter, RunOptions options) : Simulation(chapter, options)
{
    /// <summary>This many events may take any time, because a backoff can grow very long during an outage.</summary>
    private const int PatientEvents = 200;
    private (Func<bool> IsDone, Failure Hang)? _awaited;
    private int _servers;

    protected Random Random { get; private set; } = new(0);

    protected SimulatedFiles Files { get; } = new();

    protected override Failure? Unfinished => _awaited is var (isDone, hang) && !isDone() ? hang : null;

    protected override IEnumerable<Step> Ending => [];

    public override ReplayStep Draw(string node, string text) => DrillDrawing.Of(this, Files, node, text);

    protected abstract void Exercise();

    protected override void Boot() { }

    protected override string RoleOf(Link link) => "the server";

    protected override void Perform(Step step)
    {
        base.Perform(step);
        if (step.Act == Act.Drill)
        {
            Random = new(step.Variant);
            LastTimestamp = Pick(0, 0, 5_000_000_000); // A real server's timestamps exceed 32 bits.
            Exercise();
        }
    }

    protected SimulatedServer NewServer() => new(this, ++_servers, Files);

    protected T Pick<T>(params T[] choices) => choices[Random.Next(choices.Length)];

    protected void Say(string text) => Trace.Add("checker", text);

    /// <summary>Ends the drill if this rule, or an earlier one, is broken. The scheduler catches the exception.</summary>
    protected void Require(bool holds, string rule, string explanation)
    {
        if (!holds || IsOver)
        {
            Fail(rule, explanation);
            throw new OperationCanceledException();
        }
    }

    protected void Await(Func<bool> isDone, string rule, string explanation)
    {
        _awaited = (isDone, new(rule, explanation));
        Scheduler.Run(() => { });
        var events = 0;
        RunWhile(() => !isDone() && events++ < PatientEvents);
        Settle();
        Require(isDone(), rule, explanation);
        _awaited = null;
    }

    /// <summary>Runs a call to its end, and returns its exception if it has one.</summary>
    protected Exception? Call(string text, Func<Task> call)
    {
        Say($"calls {text}");
        var task = CatchAsync(call);
        Await(() => task.IsCompleted, "W13", $"{text} never completes.");
        return task.Result;
    }

    protected static async Task<Exception?> CatchAsync(Func<Task> call)
    {
        try
        {
            await call();
            return null;
        }
        catch (Exception e)
        {
            return e;
        }
    }

    protected void RequireSuccess(Exception? error, string rule = Rules.Exception) =>
        Require(error is null, rule, error is null ? "" : $"The call should have succeeded. {Errors.Describe(error)}");

    protected static string Show(IEnumerable<string> records) =>
        $"[{string.Join(", ", records.Select(r => r?.Length > 24 ? $"\"{r[..12]}...\" ({r.Length} characters)" : $"\"{r}\""))}]";
}
