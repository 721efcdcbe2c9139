using System.Collections.Concurrent;

namespace MiniMilvus.Simulation.Scheduling;

/// <summary>
/// Takes the thread pool out of a run. The base library completes some tasks there regardless of the context, for example in WaitAsync,
/// WhenAny, WhenAll and channel reads, and these would race with the scheduler. The gate parks every pool thread for the rest of the
/// process, and the scheduler runs the pool's queue itself, in order, between two steps.
/// </summary>
/// <remarks>The queue is private. Lending it a thread instead costs two context switches per item, which a busy machine delays.</remarks>
internal static class ThreadPoolGate
{
    private static readonly ConcurrentQueue<object> s_queue;
    private static readonly Action<object, Thread> s_dispatch;

    static ThreadPoolGate()
    {
        if (KnownThreadPool.Queue is not { } queue || KnownThreadPool.Dispatch is not { } dispatch
            || !ThreadPool.SetMinThreads(1, 1) || !ThreadPool.SetMaxThreads(1, 1))
        {
            throw new NotSupportedException(KnownThreadPool.Problem ?? "the thread pool cannot be limited to one thread");
        }

        (s_queue, s_dispatch) = (queue, dispatch);
        var parking = new Parking();
        ThreadPool.UnsafeQueueUserWorkItem(parking, preferLocal: false);
        parking.Parked.Wait();
    }

    /// <summary>Runs what has been queued since the last call.</summary>
    public static void Drain()
    {
        while (s_queue.TryDequeue(out var item))
        {
            var context = ExecutionContext.Capture();
            SynchronizationContext.SetSynchronizationContext(null);
            s_dispatch(item, Thread.CurrentThread);
            ExecutionContext.Restore(context ?? throw new InvalidOperationException("the execution context does not flow"));
        }
    }

    private sealed class Parking : IThreadPoolWorkItem
    {
        public ManualResetEventSlim Parked { get; } = new();

        public void Execute()
        {
            Parked.Set();
            new ManualResetEventSlim().Wait();
        }
    }
}
