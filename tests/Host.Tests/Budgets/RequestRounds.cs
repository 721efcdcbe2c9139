using System.Collections.Concurrent;

namespace MiniMilvus.Host.Tests.Budgets;

/// <summary>
/// Counts the requests that an operation makes in a row. Every request is held until the process has nothing else to do, and then all
/// are answered together. The count is therefore that of a machine whose computing takes no time. Deletes are left out, because
/// cleanup sends them in the background.
/// </summary>
internal static class RequestRounds
{
    private const int IdlePolls = 4;

    public static Task<long> CountAsync(InterceptedObjects link, Func<Task> operation) => Task.Factory.StartNew(
        () => Count(link, operation), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private static long Count(InterceptedObjects link, Func<Task> operation)
    {
        var (held, direct, rounds) = (new ConcurrentQueue<TaskCompletionSource>(), link.Intercept, 0L);
        var (ended, arrivals) = (new TaskCompletionSource(), new AutoResetEvent(initialState: false));
        link.Intercept = async request =>
        {
            var round = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            if (request.Verb != "delete")
            {
                held.Enqueue(round);
                arrivals.Set();
                await Task.WhenAny(round.Task, ended.Task);
            }

            await request.ApplyAsync();
        };

        // The test runner may block threads of the pool for good.
        var blocked = Enumerable.Range(0, 20).Min(_ => PollBusyThreads(arrivals));
        var running = Task.Run(operation);
        for (var idle = 0; !running.IsCompleted;)
        {
            idle = PollBusyThreads(arrivals) <= blocked && ThreadPool.PendingWorkItemCount == 0 ? idle + 1 : 0;
            if (idle >= IdlePolls && held.ToArray() is [_, ..] round && !running.IsCompleted)
            {
                (idle, rounds) = (0, rounds + 1);
                Array.ForEach(round, request => held.TryDequeue(out _));
                Array.ForEach(round, request => request.SetResult());
            }
        }

        link.Intercept = direct;
        ended.SetResult();
        running.GetAwaiter().GetResult();
        return rounds;
    }

    /// <summary>
    /// Waits a millisecond for another request, whose arrival shows that the process is not idle. A slim semaphore would yield the
    /// processor many times first, which on a busy machine takes so long that the held requests time out.
    /// </summary>
    private static int PollBusyThreads(AutoResetEvent arrivals)
    {
        if (arrivals.WaitOne(millisecondsTimeout: 1))
        {
            return int.MaxValue;
        }

        ThreadPool.GetMaxThreads(out var max, out _);
        ThreadPool.GetAvailableThreads(out var available, out _);
        return max - available;
    }
}
