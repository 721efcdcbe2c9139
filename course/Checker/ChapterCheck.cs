using System.Diagnostics;
using System.Runtime.ExceptionServices;
using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Checking;

/// <param name="Seed">The seed that failed, or that was replayed.</param>
/// <param name="Replay">Null if no run could be traced.</param>
internal sealed record ChapterResult(Chapter Chapter, int Seed, Failure? Failure, Replay? Replay, string? Figures = null);

/// <summary>Checks one chapter on a thread of its own, and gives up on that thread if the learner's code never returns.</summary>
internal sealed class ChapterCheck(Chapter chapter, Parts parts)
{
    private static readonly TimeSpan s_poll = TimeSpan.FromMilliseconds(50);
    private static readonly Failure s_otherThread = new(Rules.Determinism, "Your code continued on another thread. A likely cause is "
        + "Task.WhenAny over a SemaphoreSlim, a Channel or RunContinuationsAsynchronously. Use a plain TaskCompletionSource.");

    private readonly Progress _progress = new();
    private long _runs;

    /// <summary>Reported without a replay if shrinking or tracing it takes too long.</summary>
    private Failure? _found;

    /// <summary>How long one run may compute or block. A run normally takes milliseconds.</summary>
    public TimeSpan RunTimeMax { get; init; } = TimeSpan.FromSeconds(4);

    public IEnumerable<int> ExtraSeeds { get; init; } = [];

    /// <param name="seed">Null for all seeds.</param>
    public ChapterResult Run(int? seed)
    {
        if (BannedCalls.Find(parts) is { } banned)
        {
            return new(chapter, 0, banned, null);
        }

        ChapterResult? result = null;
        var seeds = seed is { } one ? [one] : Enumerable.Range(0, chapter.Seeds + 1).Concat(ExtraSeeds);
        var thread = new Thread(() => result = RunSeeds(seeds)) { IsBackground = true };
        _progress.ThreadId = thread.ManagedThreadId;
        AppDomain.CurrentDomain.FirstChanceException += RememberException;
        thread.Start();
        var stuck = Watch(thread);
        AppDomain.CurrentDomain.FirstChanceException -= RememberException;
        if (result?.Failure is not null)
        {
            // A continuation that has escaped to another thread may be the real cause, and may not have arrived yet.
            SpinWait.SpinUntil(() => _progress.SawOtherThread, s_poll);
        }

        return _progress.SawOtherThread ? new(chapter, _progress.Seed, s_otherThread, null)
            : result ?? new(chapter, _progress.Seed, _found ?? stuck, null);
    }

    private ChapterResult RunSeeds(IEnumerable<int> seeds)
    {
        foreach (var seed in seeds)
        {
            _progress.Seed = seed;
            var schedule = chapter.Schedule(seed);
            if (Play(schedule, seed, isTraced: false).Failure is { } failure)
            {
                _found = failure;
                var shrinking = Stopwatch.StartNew();

                // A story is short already, and a loop is too slow to run hundreds of times.
                return Traced(seed, seed == 0 || failure.Rule == Rules.Loop
                    ? schedule
                    : Shrinker.Shrink(schedule, steps =>
                        shrinking.Elapsed < RunTimeMax && Play(steps, seed, isTraced: false).Failure?.Rule == failure.Rule), failure);
            }
        }

        return Traced(seeds.First(), chapter.Schedule(seeds.First()), null);
    }

    private ChapterResult Traced(int seed, List<Step> schedule, Failure? expected)
    {
        var world = Play(schedule, seed, isTraced: true);
        var title = $"Chapter {chapter.Number}, seed {seed}: {chapter.Title}";
        return world.Failure?.Rule == expected?.Rule
            ? new(chapter, seed, world.Failure, world.Trace.ToReplay(title), world.Figures)
            : new(chapter, seed, new(Rules.Determinism, "The same schedule gave two results. Look for static state."), null);
    }

    private Simulation Play(List<Step> schedule, int seed, bool isTraced)
    {
        _runs++;
        return chapter.Run(new(parts, _progress, seed == 0, isTraced), schedule);
    }

    /// <summary>Elapsed time is not enough: on a busy machine, the thread may not have been given a processor.</summary>
    private Failure? Watch(Thread thread)
    {
        var (runs, started, elapsed, blocked) = (-1L, TimeSpan.Zero, TimeSpan.Zero, TimeSpan.Zero);
        while (!thread.Join(s_poll))
        {
            if (_runs != runs || Debugger.IsAttached)
            {
                (runs, started, elapsed, blocked) = (_runs, Environment.CpuUsage.TotalTime, TimeSpan.Zero, TimeSpan.Zero);
            }

            elapsed += s_poll;
            blocked += thread.ThreadState.HasFlag(System.Threading.ThreadState.WaitSleepJoin) ? s_poll : TimeSpan.Zero;
            if (blocked > RunTimeMax || (elapsed > RunTimeMax && Environment.CpuUsage.TotalTime - started > RunTimeMax))
            {
                return new(Rules.Loop, $"After the step \"{_progress.LastStep}\", your code " + (blocked > RunTimeMax / 2
                    ? "blocked the only thread. Await a task instead of calling Result or Wait."
                    : "kept computing for seconds. Look for a loop that never ends."));
            }
        }

        return null;
    }

    private void RememberException(object? sender, FirstChanceExceptionEventArgs thrown)
    {
        if (Environment.CurrentManagedThreadId == _progress.ThreadId)
        {
            _progress.LastException = thrown.Exception;
        }
    }
}
