namespace MiniMilvus.Storage.Disk;

/// <summary>Threads for blocking disk calls. They start on demand and exit when idle, so they need no disposal.</summary>
internal sealed class DiskThreads(int threadsMax)
{
    private static readonly TimeSpan s_idleTimeout = TimeSpan.FromSeconds(2);
    private readonly object _gate = new(); // Monitor.Wait does not accept a Lock.
    private readonly Queue<IThreadPoolWorkItem> _work = new();
    private int _threads;
    private int _idle;

    public void Run(IThreadPoolWorkItem item)
    {
        lock (_gate)
        {
            if (_work.Count >= _idle && _threads < threadsMax)
            {
                new Thread(Serve) { Name = "disk", IsBackground = true }.UnsafeStart();
                _threads++;
            }

            _work.Enqueue(item);
            Monitor.Pulse(_gate);
        }
    }

    private void Serve()
    {
        while (Take() is { } item)
        {
            item.Execute();
        }
    }

    /// <returns>Null if the thread must exit.</returns>
    private IThreadPoolWorkItem? Take()
    {
        lock (_gate)
        {
            _idle++;
            while (_work.Count == 0 && Monitor.Wait(_gate, s_idleTimeout))
            {
                // Another thread may have taken the item.
            }

            _idle--;
            _threads -= _work.TryDequeue(out var item) ? 0 : 1;
            return item;
        }
    }
}
