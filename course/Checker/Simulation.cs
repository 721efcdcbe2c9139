using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Checking;

/// <param name="IsStory">Whether the schedule is the chapter's seed 0.</param>
/// <param name="IsTraced">Only the run that is shown is traced; a seed replays it.</param>
internal sealed record RunOptions(Parts Parts, Progress Progress, bool IsStory, bool IsTraced);

/// <summary>
/// One run: plays a schedule, then heals every fault and checks that the system recovers. This class has the time, the network and its
/// faults. A subclass adds the servers, the requests and the rules of its chapters.
/// </summary>
internal abstract class Simulation : IValues
{
    /// <summary>Bounds in simulated time. Every request finishes long before the last of them.</summary>
    private const int TimerWaitMs = 100, StepMs = 3_000, HangMs = 30_000;
    private const int WaitEventsMin = 40;
    private readonly Dictionary<string, string?> _values = [];
    private readonly List<Step> _losses = [];
    private uint _jitter;
    private bool _hasWaited;

    protected Simulation(Chapter chapter, RunOptions options)
    {
        (Chapter, Options) = (chapter, options);
        Scheduler = new(options.Progress, error => Fail(Rules.Exception, Errors.Describe(error)));
        Trace = new(this, options.Progress, options.IsTraced);
    }

    public virtual Chapter Chapter { get; }

    public RunOptions Options { get; }

    public Parts Parts => Options.Parts;

    public bool IsStory => Options.IsStory;

    public Scheduler Scheduler { get; }

    public Trace Trace { get; }

    /// <summary>The links on which every request times out.</summary>
    public HashSet<Link> StoppedStores { get; } = [];

    public long LastTimestamp { get; set; }

    public Failure? Failure { get; private set; }

    /// <summary>Whether further steps are ignored.</summary>
    public virtual bool IsOver => Failure is not null;

    public IEnumerable<KeyValuePair<string, string?>> Values => _values;

    public IEnumerable<string> Keys => _values.Where(item => item.Value is not null).Select(item => item.Key);

    /// <summary>What the run has measured, as lines to print.</summary>
    public virtual string? Figures => null;

    /// <summary>What is still to happen, as the failure that it is if it never does.</summary>
    protected abstract Failure? Unfinished { get; }

    /// <summary>Whether a client waits for an answer. Only then does a step also wait for short timers.</summary>
    protected virtual bool IsClientWaiting => Unfinished is not null;

    /// <summary>The steps of the final check. Each runs until nothing is unfinished.</summary>
    protected abstract IEnumerable<Step> Ending { get; }

    public string? this[string key]
    {
        get => _values.GetValueOrDefault(key);
        set => _values[key] = value;
    }

    /// <summary>Records the first broken rule. It does not throw, because the learner's code might catch the exception.</summary>
    public void Fail(string rule, string explanation) => Failure ??= new(rule, explanation);

    /// <param name="isLosable">False for a disk call other than a sync, which only <see cref="Act.FailDisk"/> affects.</param>
    public Act? TakeLoss(Link link, bool isLosable = true)
    {
        var index = _losses.FindIndex(loss => loss.Link == link && (isLosable || loss.Act == Act.FailDisk));
        if (index < 0)
        {
            return null;
        }

        var next = _losses[index];
        if (next.After > 0)
        {
            _losses[index] = next with { After = next.After - 1 };
            return null;
        }

        _losses.RemoveAt(index);
        return next.Act;
    }

    /// <summary>How long a message takes. With jitter, every second one takes up to nine times as long as usual.</summary>
    public int Latency(int usualMs)
    {
        _jitter ^= _jitter << 13;
        _jitter ^= _jitter >> 17;
        _jitter ^= _jitter << 5;
        return _jitter % 2 == 1 ? usualMs * (2 + (int)(_jitter / 4 % 8)) : usualMs;
    }

    public Simulation Run(IEnumerable<Step> schedule)
    {
        var steps = schedule.ToList();
        Start(isInterrupted: steps is [{ Act: Act.FirstStart }, ..]);
        foreach (var step in steps)
        {
            Play(step);
        }

        End();
        return this;
    }

    public void Start(bool isInterrupted = false)
    {
        Options.Progress.LastException = null;
        Scheduler.Run(Boot);
        if (isInterrupted)
        {
            return;
        }

        Settle();
        if (Failure is null && Chapter.Number > 1)
        {
            Trace.Clear();
        }
    }

    public void Play(Step step)
    {
        if (IsOver)
        {
            return;
        }

        SeedJitter(step.Jitter);
        Scheduler.Run(() => Perform(step));
        if (step.Act == Act.Wait)
        {
            Outlast(step.Variant);
        }

        var (start, events) = (Scheduler.Now, 0);
        RunWhile(() => events++ < step.Events && Scheduler.Now < start + StepMs && Scheduler.Runnable.Any(e =>
            e.Message is not null || (e.Time <= Math.Min(Scheduler.Now + 20, start + TimerWaitMs) && IsClientWaiting)));
    }

    /// <summary>Heals every fault and plays the final check.</summary>
    public virtual void End()
    {
        Heal();
        Settle();
        Trace.Add("checker", "the schedule is over; the final check begins");
        foreach (var step in Ending)
        {
            Play(step);
            Settle();
        }
    }

    /// <summary>The true state of the system after a node has done something.</summary>
    public abstract ReplayStep Draw(string node, string text);

    /// <summary>Lets a drawing see the effect of each request.</summary>
    public virtual Func<T> Watch<T>(SimulatedServer server, Link link, string request, Func<T> effect) => effect;

    /// <summary>Starts the first servers.</summary>
    protected abstract void Boot();

    /// <summary>Who sends requests over a link.</summary>
    protected abstract string RoleOf(Link link);

    protected virtual void AfterEvent() { }

    /// <summary>Injects the faults of the network. A subclass passes on the steps that it does not know.</summary>
    protected virtual void Perform(Step step)
    {
        var link = step.Link;
        switch (step.Act)
        {
            case Act.Hold when Scheduler.Held.Add(link):
            case Act.Release when Scheduler.Held.Remove(link):
                Trace.Fault($"the link from {RoleOf(link)} to {SimulatedServer.ServiceOf(link)} "
                    + (step.Act == Act.Hold ? "stalls" : "recovers"));
                break;
            case Act.StopStore when StoppedStores.Add(link):
            case Act.StartStore when StoppedStores.Remove(link):
                Trace.Fault($"{SimulatedServer.ServiceOf(link)} {(step.Act == Act.StopStore ? "goes down" : "comes back")}");
                break;
            case Act.LoseRequest or Act.LoseReply or Act.FailDisk:
                _losses.Add(step);
                break;
            case Act.Wait:
                Trace.Fault("time passes until every timer has expired");
                break;
        }
    }

    protected void SeedJitter(int seed) => _jitter = (uint)seed;

    protected void Heal()
    {
        _losses.Clear();
        Step[] healing =
        [
            .. Scheduler.Held.Select(link => new Step(Act.Release, link)), .. StoppedStores.Select(link => new Step(Act.StartStore, link)),
            new(Act.Resume),
        ];
        foreach (var step in healing)
        {
            Play(step with { Events = 0 });
        }
    }

    /// <summary>With no fault left, every request must get an answer and every reader must catch up.</summary>
    public void Settle()
    {
        var start = Scheduler.Now;
        RunWhile(() => Scheduler.Now < start + HangMs
            && (Unfinished is not null || (Scheduler.Now < start + StepMs && Scheduler.Runnable.Any(e => e.Message is not null))));
        if (_hasWaited && Unfinished is not null)
        {
            // A backoff may have grown very long during the wait.
            _hasWaited = false;
            Scheduler.ExpireTimers();
            Settle();
            _hasWaited = true;
        }
        else if (Unfinished is { } hang)
        {
            var cause = Options.Progress.LastException is { } error && Errors.ReachedLearner(error)
                ? $" The last exception was: {Errors.Describe(error)}"
                : "";
            Fail(hang.Rule, hang.Explanation + cause);
        }
    }

    /// <summary>Runs some events, however far apart, and then jumps to the last timer. Stalled and paused work stays where it is.</summary>
    private void Outlast(int events)
    {
        _hasWaited = true;
        var left = Math.Max(WaitEventsMin, events);
        RunWhile(() => left-- > 0);
        Scheduler.ExpireTimers();
        var now = Scheduler.Now;
        RunWhile(() => Scheduler.Runnable.Any(e => e.Time <= now));
    }

    /// <summary>Lets time pass with every timer punctual.</summary>
    public void RunFor(int milliseconds)
    {
        if (milliseconds > 0)
        {
            var timer = new SimulatedServer(this, 1, new()).DelayAsync(milliseconds);
            RunWhile(() => !timer.IsCompleted);
        }
    }

    public void RunWhile(Func<bool> condition)
    {
        while (Failure is null && !Scheduler.IsExhausted && condition() && Scheduler.RunNext())
        {
            AfterEvent();
        }

        if (Scheduler.IsExhausted)
        {
            Fail(Rules.Loop, "Your code keeps running without getting anywhere. Look for a loop that retries or yields forever.");
        }
    }
}
