using System.Diagnostics;
using System.Runtime.ExceptionServices;
using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Checking;

/// <param name="Seed">The seed that failed, or that was replayed.</param>
/// <param name="Replay">Null if no run could be traced.</param>
internal sealed record ChapterResult(Chapter Chapter, int Seed, Failure? Failure, Replay? Replay);

/// <summary>Checks one chapter on a thread of its own, and gives up on that thread if the learner's code never returns.</summary>
internal sealed class ChapterCheck(Chapter chapter, Parts parts)
{
    private static readonly TimeSpan s_poll = TimeSpan.FromMilliseconds(50);
    private static readonly Failure s_otherThread = new(Rules.Determinism, "Your code continued on another thread. A likely cause is "
        + "Task.WhenAny over a SemaphoreSlim, a Channel or RunContinuationsAsynchronously. Use a plain TaskCompletionSource.");

    private readonly Progress _progress = new();

    /// <summary>How long one step may compute or block. A step normally takes microseconds.</summary>
    public TimeSpan StepTimeMax { get; init; } = TimeSpan.FromSeconds(3);

    /// <param name="seed">Null for all seeds.</param>
    public ChapterResult Run(int? seed)
    {
        if (BannedCalls.Find(parts.LearnerTypes) is { } banned)
        {
            return new(chapter, 0, banned, null);
        }

        ChapterResult? result = null;
        var thread = new Thread(() => result = RunSeeds(seed is { } one ? [one] : [.. Enumerable.Range(0, chapter.Seeds + 1)]))
        {
            IsBackground = true,
        };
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
            : result ?? new(chapter, _progress.Seed, stuck, null);
    }

    private ChapterResult RunSeeds(int[] seeds)
    {
        foreach (var seed in seeds)
        {
            _progress.Seed = seed;
            var schedule = chapter.Schedule(seed);
            if (Play(schedule, seed, isTraced: false).Failure is { } failure)
            {
                // A story is short already, and a loop is too slow to run hundreds of times.
                return Traced(seed, seed == 0 || failure.Rule == Rules.Loop
                    ? schedule
                    : Shrinker.Shrink(schedule, steps => Play(steps, seed, isTraced: false).Failure?.Rule == failure.Rule), failure);
            }
        }

        return Traced(seeds[0], chapter.Schedule(seeds[0]), null);
    }

    private ChapterResult Traced(int seed, List<Step> schedule, Failure? expected)
    {
        var world = Play(schedule, seed, isTraced: true);
        return world.Failure?.Rule == expected?.Rule
            ? new(chapter, seed, world.Failure, world.Trace.ToReplay($"Chapter {chapter.Number}, seed {seed}: {chapter.Title}"))
            : new(chapter, seed, new(Rules.Determinism, "The same schedule gave two results. Look for static state."), null);
    }

    private Simulation Play(List<Step> schedule, int seed, bool isTraced) =>
        chapter.CreateWorld(new(parts, _progress, seed == 0, isTraced)).Run(schedule);

    /// <summary>Elapsed time is not enough: on a busy machine, the thread may not have been given a processor.</summary>
    private Failure? Watch(Thread thread)
    {
        var (steps, started, elapsed, blocked) = (-1L, TimeSpan.Zero, TimeSpan.Zero, TimeSpan.Zero);
        while (!thread.Join(s_poll))
        {
            if (_progress.Steps != steps || Debugger.IsAttached)
            {
                (steps, started, elapsed, blocked) = (_progress.Steps, Environment.CpuUsage.TotalTime, TimeSpan.Zero, TimeSpan.Zero);
            }

            elapsed += s_poll;
            blocked += thread.ThreadState.HasFlag(System.Threading.ThreadState.WaitSleepJoin) ? s_poll : TimeSpan.Zero;
            if (blocked > StepTimeMax || (elapsed > StepTimeMax && Environment.CpuUsage.TotalTime - started > StepTimeMax))
            {
                return new(Rules.Loop, $"After the step \"{_progress.LastStep}\", your code " + (blocked > StepTimeMax / 2
                    ? "blocked the only thread. Await a task instead of calling Result or Wait."
                    : "never returned. Look for a loop that neither ends nor awaits anything that takes time."));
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
