using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Checking;

/// <summary>The arrival of a request, a reply or a timer.</summary>
/// <param name="Link">Null for a timer or a client's request.</param>
/// <param name="Message">Null for a timer.</param>
internal sealed record Event(long Time, SimulatedServer Server, Link? Link, InFlight? Message, Action Run);

/// <summary>
/// Simulated time on one thread. As the synchronization context, it also receives the continuation of every <c>await</c>, so nothing
/// happens unless the scheduler runs it, and the same schedule gives the same run.
/// </summary>
internal sealed class Scheduler(Progress progress, Action<Exception> failed) : SynchronizationContext
{
    private const int StepsMax = 200_000, PendingMax = 5_000;
    private readonly List<Event> _events = [];
    private readonly Queue<Action> _continuations = new();
    private int _steps;

    public long Now { get; private set; }

    public HashSet<Link> Held { get; } = [];

    public bool IsExhausted => _steps > StepsMax || _events.Count > PendingMax;

    public IEnumerable<Event> Pending => _events;

    /// <summary>The events that no pause or slow link holds back, earliest first.</summary>
    public IEnumerable<Event> Runnable => _events.Where(IsRunnable);

    public void Add(int delay, SimulatedServer server, Link? link, InFlight? message, Action run)
    {
        if (progress.IsOwnThread() && !server.IsDead && !IsExhausted)
        {
            _events.Insert(_events.FindLastIndex(e => e.Time <= Now + delay) + 1, new(Now + delay, server, link, message, run));
        }
    }

    public void Cancel(SimulatedServer server) => _events.RemoveAll(e => e.Server == server);

    /// <summary>Moves the clock to the last pending event, so that all of them are due.</summary>
    public void ExpireTimers() => Now = Runnable.Select(e => e.Time).Append(Now).Max();

    public override void Post(SendOrPostCallback d, object? state)
    {
        if (progress.IsOwnThread())
        {
            _continuations.Enqueue(() => d(state));
        }
    }

    /// <summary>Runs the earliest event. Returns false if there is none.</summary>
    public bool RunNext()
    {
        var index = _events.FindIndex(IsRunnable);
        if (index < 0)
        {
            return false;
        }

        var next = _events[index];
        _events.RemoveAt(index);
        Now = Math.Max(Now, next.Time);
        Run(next.Run);
        return true;
    }

    /// <summary>Runs an action and then every continuation that it makes ready.</summary>
    public void Run(Action action)
    {
        var outer = Current;
        SetSynchronizationContext(this);
        _continuations.Enqueue(action);
        while (_steps++ <= StepsMax && _continuations.TryDequeue(out var next))
        {
            try
            {
                next();
            }
            catch (Exception e)
            {
                failed(e);
            }
        }

        SetSynchronizationContext(outer);
    }

    private bool IsRunnable(Event e) => !e.Server.IsPaused && !(e.Link is { } link && Held.Contains(link));
}
