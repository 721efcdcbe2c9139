using System.Collections.Concurrent;

namespace MiniMilvus.Tests;

/// <summary>Runs asynchronous code on the test's thread with a manual clock.</summary>
public sealed class Stepper : SynchronizationContext, IDisposable
{
    private static readonly TimeSpan s_patience = TimeSpan.FromSeconds(30);
    private readonly ConcurrentQueue<(SendOrPostCallback Call, object? State)> _ready = [];
    private readonly SynchronizationContext? _previous = Current;

    public Stepper() => SetSynchronizationContext(this);

    public ManualTime Time { get; } = new();

    public override void Post(SendOrPostCallback d, object? state) => _ready.Enqueue((d, state));

    /// <summary>Runs until everything waits for the clock or for the test.</summary>
    public void Settle()
    {
        while (_ready.TryDequeue(out var next))
        {
            next.Call(next.State);
        }
    }

    public void Advance(TimeSpan by)
    {
        Settle();
        Time.Advance(by);
        Settle();
    }

    /// <summary>Runs until a condition holds, without advancing the clock. Some task combinators pass through the thread pool.</summary>
    public void RunUntil(Func<bool> condition)
    {
        var holds = SpinWait.SpinUntil(
            () =>
            {
                Settle();
                return condition();
            }, s_patience);
        if (!holds)
        {
            throw new TimeoutException($"expected a condition to hold without the clock advancing, found it false for {s_patience}");
        }
    }

    public void Run(Task task)
    {
        RunUntil(() => task.IsCompleted);
        task.GetAwaiter().GetResult();
    }

    public T Run<T>(Task<T> task)
    {
        Run((Task)task);
        return task.GetAwaiter().GetResult();
    }

    public T Run<T>(ValueTask<T> task) => Run(task.AsTask());

    public void Dispose() => SetSynchronizationContext(_previous);
}
