using MiniMilvus.Core.Time;

namespace MiniMilvus.Index;

/// <summary>Fork-join on a compute pool.</summary>
internal static class SharedWork
{
    /// <summary>Runs workers 0..workers−1, waits for all of them, and then throws the first failure, if any.</summary>
    public static async Task RunAsync(IComputePool pool, int workers, Action<int> work, CancellationToken cancellationToken)
    {
        await Task.WhenAll(Enumerable.Range(0, workers).Select(RunWorkerAsync).ToArray());

        // Async, so that jobs already running are still awaited if the pool throws synchronously.
        async Task RunWorkerAsync(int worker) => await pool.RunAsync(() => { work(worker); return true; }, cancellationToken);
    }
}
