using System.Runtime.CompilerServices;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Engine.Machine;

/// <summary>
/// CPU-heavy work on its own threads, so that it never starves the loops that move the log; background work also yields the processors to
/// searches. Queuing never blocks, and callers await their work, which bounds the queue. An idle thread sleeps instead of spinning.
/// </summary>
internal sealed class ThreadComputePool : IComputePool, IDisposable
{
    private static readonly TimeSpan s_rest = TimeSpan.FromSeconds(1);
    private readonly object _gate = new(); // a Lock cannot be waited for
    private readonly Queue<Action> _work = new();
    private readonly ManualResetEventSlim _ending = new(false, 0);
    private readonly Thread[] _threads;
    private readonly int _callersMax = Environment.ProcessorCount;
    private int _callers;
    private long _calls;
    private bool _isOver;

    /// <param name="nice">0, or how much its threads yield to others, see <see cref="BackgroundThread"/>.</param>
    /// <param name="first">
    /// While it has work, the last thread of this pool rests, if there are several: where background work has all processors, whoever wakes
    /// up waits for the kernel's next tick.
    /// </param>
    public ThreadComputePool(string name, int threads, int nice = 0, ThreadComputePool? first = null)
    {
        _threads =
        [
            .. Enumerable.Range(0, threads).Select(i => new Thread(() => Run(nice, i > 0 && i == threads - 1 ? first : null))
            {
                Name = $"{name}-{i}", IsBackground = true,
            }),
        ];
        foreach (var thread in _threads)
        {
            thread.Start();
        }
    }

    public Task<T> RunAsync<T>(Func<T> work, CancellationToken ct)
    {
        ct.ThrowIfCancellationRequested();
        Interlocked.Increment(ref _calls);
        var done = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isOver, this);

            // Queued work is cancelled at once. Running work is awaited, because it may use the caller's buffers.
            var queued = ct.Register(() => done.TrySetCanceled(ct));
            _work.Enqueue(() =>
            {
                queued.Dispose();
                Complete(work, done, ct);
            });
            Monitor.Pulse(_gate);
        }

        return done.Task;
    }

    /// <summary>
    /// Runs the work on the caller's thread, which saves two thread switches. At most one caller per processor does so at a time, because
    /// the callers' threads also run the loops of the log.
    /// </summary>
    public Task<T> RunShortAsync<T>(Func<T> work, CancellationToken ct)
    {
        try
        {
            if (Interlocked.Increment(ref _callers) > _callersMax)
            {
                return RunAsync(work, ct);
            }

            Interlocked.Increment(ref _calls);
            var done = new TaskCompletionSource<T>();
            Complete(work, done, ct);
            return done.Task;
        }
        finally
        {
            Interlocked.Decrement(ref _callers);
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isOver = true;
            _ending.Set();
            Monitor.PulseAll(_gate);
        }

        foreach (var thread in _threads)
        {
            thread.Join();
        }

        _ending.Dispose();
    }

    private static void Complete<T>(Func<T> work, TaskCompletionSource<T> done, CancellationToken ct)
    {
        if (ct.IsCancellationRequested)
        {
            done.TrySetCanceled(ct);
            return;
        }

        try
        {
            done.TrySetResult(work());
        }
        catch (OperationCanceledException e)
        {
            done.TrySetCanceled(e.CancellationToken);
        }
        catch (Exception e)
        {
            done.TrySetException(e);
        }
    }

    private void Run(int nice, ThreadComputePool? first)
    {
        if (nice > 0)
        {
            BackgroundThread.Enter(nice);
        }

        var seen = 0L;
        while (RunNext(first, ref seen))
        {
            // Until there will be none any more.
        }
    }

    /// <summary>In a frame of its own: else a thread that waits would keep what its last work held, a whole segment perhaps.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private bool RunNext(ThreadComputePool? first, ref long seen)
    {
        if (TryTake(first, ref seen) is not { } work)
        {
            return false;
        }

        work();
        return true;
    }

    /// <summary>The next piece of work; null when there will be none any more.</summary>
    /// <param name="seen">Calls of the first pool when this thread last looked.</param>
    private Action? TryTake(ThreadComputePool? first, ref long seen)
    {
        while (true)
        {
            lock (_gate)
            {
                while (!IsCalled(first, ref seen))
                {
                    if (_work.TryDequeue(out var work) || _isOver)
                    {
                        return work;
                    }

                    Monitor.Wait(_gate);
                }

                Monitor.Pulse(_gate); // What woke this thread is for another.
            }

            _ending.Wait(s_rest);
        }
    }

    private bool IsCalled(ThreadComputePool? first, ref long seen)
    {
        if (first is null || _isOver)
        {
            return false;
        }

        var before = seen;
        seen = Interlocked.Read(ref first._calls);
        return seen != before;
    }
}
