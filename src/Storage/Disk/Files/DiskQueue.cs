using System.Threading.Tasks.Sources;

namespace MiniMilvus.Storage.Disk;

/// <summary>
/// Runs blocking disk calls, at most a fixed number at a time; the rest wait in order. They run on <see cref="DiskThreads"/>, unless the
/// program has raised the thread pool's minimum by that number, as the server does. The pool then saves a thread switch per call.
/// </summary>
internal sealed class DiskQueue
{
    private readonly Lock _lock = new();
    private readonly Queue<IThreadPoolWorkItem> _waiting = new();
    private readonly int _parallel;
    private readonly DiskThreads? _threads;
    private int _running;

    public DiskQueue(int parallel)
    {
        _parallel = parallel;

        // Beyond its minimum, the pool adds only about two threads per second, so blocked threads would delay all other work.
        ThreadPool.GetMinThreads(out var workers, out _);
        _threads = workers - Environment.ProcessorCount >= parallel ? null : new DiskThreads(parallel);
    }

    public ValueTask<TResult> RunAsync<TArgument, TResult>(Func<TArgument, TResult> work, TArgument argument)
    {
        var item = new Item<TArgument, TResult>(this, work, argument);
        Submit(item);
        return new ValueTask<TResult>(item, 0);
    }

    public ValueTask RunAsync<TArgument>(Func<TArgument, bool> work, TArgument argument)
    {
        var item = new Item<TArgument, bool>(this, work, argument);
        Submit(item);
        return new ValueTask(item, 0);
    }

    private void Submit(IThreadPoolWorkItem item)
    {
        lock (_lock)
        {
            if (_running == _parallel)
            {
                _waiting.Enqueue(item);
                return;
            }

            _running++;
        }

        Start(item);
    }

    private void HandOn()
    {
        IThreadPoolWorkItem? next;
        lock (_lock)
        {
            if (!_waiting.TryDequeue(out next))
            {
                _running--;
                return;
            }
        }

        Start(next);
    }

    private void Start(IThreadPoolWorkItem item)
    {
        if (_threads is null)
        {
            ThreadPool.UnsafeQueueUserWorkItem(item, preferLocal: false);
        }
        else
        {
            _threads.Run(item);
        }
    }

    private sealed class Item<TArgument, TResult>(DiskQueue queue, Func<TArgument, TResult> work, TArgument argument)
        : IThreadPoolWorkItem, IValueTaskSource<TResult>, IValueTaskSource
    {
        private ManualResetValueTaskSourceCore<TResult> _core = new() { RunContinuationsAsynchronously = queue._threads is not null };

        public void Execute()
        {
            TResult result;
            try
            {
                result = work(argument);
            }
            catch (Exception e)
            {
                queue.HandOn();
                _core.SetException(e);
                return;
            }

            queue.HandOn();
            _core.SetResult(result);
        }

        TResult IValueTaskSource<TResult>.GetResult(short token) => _core.GetResult(token);

        void IValueTaskSource.GetResult(short token) => _core.GetResult(token);

        public ValueTaskSourceStatus GetStatus(short token) => _core.GetStatus(token);

        public void OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
            _core.OnCompleted(continuation, state, token, flags);
    }
}
