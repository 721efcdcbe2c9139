using System.Collections.Concurrent;

namespace MiniMilvus.QueryNode.Sealed;

/// <summary>Like Parallel.ForEachAsync, but on the caller's scheduler, so that simulation tests stay deterministic.</summary>
internal static class Concurrently
{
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
