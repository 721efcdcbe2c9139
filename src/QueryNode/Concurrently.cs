using System.Collections.Concurrent;

namespace MiniMilvus.QueryNode;

/// <summary>Combines tasks on the caller's scheduler, so that simulation tests stay deterministic.</summary>
internal static class Concurrently
{
    /// <summary>Runs loops until one of them ends, then cancels and awaits the others. Only the first one's outcome counts.</summary>
    public static async Task UntilFirstEndsAsync(Func<CancellationToken, Task[]> start, CancellationToken ct)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var loops = start(stop.Token);
        var first = await Task.WhenAny(loops);
        stop.Cancel();
        _ = (await Task.WhenAny(Task.WhenAll(loops))).Exception;
        await first;
    }

    /// <summary>Waits for a signal, or returns false after the timeout.</summary>
    public static async Task<bool> TryWaitAsync(this Task signal, TimeSpan timeout, TimeProvider time, CancellationToken ct)
    {
        var roundedUp = TimeSpan.FromMilliseconds(Math.Ceiling(timeout.TotalMilliseconds));
        var isSignaled = timeout > TimeSpan.Zero && (await Task.WhenAny(signal.WaitAsync(roundedUp, time, ct))).Exception is null;
        ct.ThrowIfCancellationRequested();
        return isSignaled;
    }

    /// <summary>The first failure cancels the other steps. No step is running when the task completes.</summary>
    public static async Task ForEachAsync<T>(IEnumerable<T> all, int workers, Func<T, CancellationToken, Task> step, CancellationToken ct)
    {
        var pending = new ConcurrentQueue<T>(all);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        await Task.WhenAll(Enumerable.Range(0, Math.Min(workers, pending.Count)).Select(_ => RunAsync()));

        async Task RunAsync()
        {
            try
            {
                while (pending.TryDequeue(out var next))
                {
                    stop.Token.ThrowIfCancellationRequested();
                    await step(next, stop.Token);
                }
            }
            catch
            {
                stop.Cancel();
                throw;
            }
        }
    }
}
