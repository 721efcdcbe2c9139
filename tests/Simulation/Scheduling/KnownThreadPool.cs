using System.Collections.Concurrent;
using System.Reflection;

namespace MiniMilvus.Simulation.Scheduling;

/// <summary>
/// The private members of the runtime that <see cref="ThreadPoolGate"/> needs. An update of .NET may change them, and tests that run a
/// simulation are then skipped. Looking them up does not park the pool, so it is safe in the test host.
/// </summary>
internal static class KnownThreadPool
{
    private const BindingFlags Private = BindingFlags.NonPublic | BindingFlags.Static | BindingFlags.Instance;
    private static readonly object? s_pool = typeof(ThreadPool).GetField("s_workQueue", Private)?.GetValue(null);

    public static ConcurrentQueue<object>? Queue { get; } =
        s_pool?.GetType().GetField("workItems", Private)?.GetValue(s_pool) as ConcurrentQueue<object>;

    public static Action<object, Thread>? Dispatch { get; } =
        s_pool?.GetType().GetMethod("DispatchWorkItem", Private, [typeof(object), typeof(Thread)]) is { } method
            ? Delegate.CreateDelegate(typeof(Action<object, Thread>), method, throwOnBindFailure: false) as Action<object, Thread>
            : null;

    public static string? Problem => Queue is null || Dispatch is null
        ? $"the simulation does not support the thread pool of .NET {Environment.Version}; update {nameof(KnownThreadPool)}.cs"
        : null;
}
