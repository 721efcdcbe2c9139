using System.Collections.Concurrent;
using System.Reflection;

namespace MiniMilvus.Simulation.Scheduling;

/// <summary>
/// Takes the thread pool out of a run. The base library completes some tasks there regardless of the context, for example in WaitAsync,
/// WhenAny, WhenAll and channel reads, and these would race with the scheduler. The gate parks every pool thread for the rest of the
/// process, and the scheduler runs the pool's queue itself, in order, between two steps.
/// </summary>
/// <remarks>The queue is private. Lending it a thread instead costs two context switches per item, which a busy machine delays.</remarks>
internal static class ThreadPoolGate
{
    private const BindingFlags Private = BindingFlags.NonPublic | BindingFlags.Static | BindingFlags.Instance;
    private static readonly ConcurrentQueue<object> s_queue;
    private static readonly Action<object, Thread> s_dispatch;

    static ThreadPoolGate()
    {
        var pool = typeof(ThreadPool).GetField("s_workQueue", Private)?.GetValue(null);
        if (pool?.GetType().GetField("workItems", Private)?.GetValue(pool) is not ConcurrentQueue<object> queue
            || pool.GetType().GetMethod("DispatchWorkItem", Private) is not { } dispatch
            || !ThreadPool.SetMinThreads(1, 1) || !ThreadPool.SetMaxThreads(1, 1))
        {
            throw new NotSupportedException($"the simulation does not know the thread pool of .NET {Environment.Version}");
        }

        (s_queue, s_dispatch) = (queue, dispatch.CreateDelegate<Action<object, Thread>>());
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
