using System.Collections.Immutable;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Rag.Library;

namespace MiniMilvus.Rag.Web;

/// <summary>Files that are being read, as the page shows it.</summary>
/// <param name="Doing">What is done with it, for a title: "Reading".</param>
/// <param name="Name">What was dropped or chosen.</param>
/// <param name="Progress">Null until its turn has come.</param>
/// <param name="Error">Why it ended early; such a job stays until it is dismissed.</param>
internal sealed record IndexingJob(int Id, string Doing, string Name, IndexingProgress? Progress, string? Error);

/// <summary>
/// Reads what the user adds, one job after the other, so that each goes at full speed; and behind it what nobody waits for.
/// </summary>
internal sealed class IndexingJobs : IAsyncDisposable
{
    private const string Reading = "Reading";
    private readonly Lock _lock = new();
    private readonly AsyncSignal _changed = new();
    private readonly AsyncGate _turn = new();
    private readonly Dictionary<int, (CancellationTokenSource Stop, Task Work)> _running = [];
    private ImmutableSortedDictionary<int, IndexingJob> _jobs = ImmutableSortedDictionary<int, IndexingJob>.Empty;
    private int _lastId;
    private (int Id, CancellationTokenSource Stop, CancellationTokenSource? Turn)? _behind;

    public IEnumerable<IndexingJob> Jobs => Volatile.Read(ref _jobs).Values;

    public Task Changed => _changed.Next;

    /// <summary>Whether something is read that gives way to what the user adds.</summary>
    public bool IsReadingBehind
    {
        get
        {
            lock (_lock)
            {
                return _behind is not null;
            }
        }
    }

    /// <summary>The jobs that read files, and the library's vector front as job 0.</summary>
    public List<IndexingJob> WithVectorFront(ILibrary library)
    {
        var jobs = Jobs.ToList();
        if (library.Status is { PendingVectors: > 0 and var pending } status)
        {
            var total = Math.Max(pending, library.Sources.Where(s => s.IsTicked).Sum(s => s.Files.Sum(f => f.Passages)));
            jobs.Add(new(0, "Adding", "vectors", new("", total - pending, total, null, IndexingFront.Vectors), status.VectorProblem));
        }
        return jobs;
    }

    public int Start(string name, Func<IProgress<IndexingProgress>, CancellationToken, Task> work, string doing = Reading)
    {
        lock (_lock)
        {
            var id = ++_lastId;
            var stop = new CancellationTokenSource();
            Set(new IndexingJob(id, doing, name, null, null));
            _running.Add(id, (stop, RunAsync(id, work, stop.Token)));
            _behind?.Turn?.Cancel();
            return id;
        }
    }

    /// <summary>
    /// Runs work that gives way to what the user adds, and begins again behind it. So it has to find again by
    /// itself what it has done already.
    /// </summary>
    /// <param name="alsoTo">Hears of its progress too.</param>
    public async Task RunBehindAsync(
        string name,
        IProgress<IndexingProgress> alsoTo,
        Func<IProgress<IndexingProgress>, CancellationToken, Task> work,
        CancellationToken ct)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        int id;
        lock (_lock)
        {
            id = ++_lastId;
            _behind = (id, stop, null);
            Set(new IndexingJob(id, Reading, name, null, null));
        }
        var reporter = new Reporter(progress =>
        {
            alsoTo.Report(progress);
            Update(id, job => job with { Progress = progress });
        });
        try
        {
            while (!await TryBehindAsync(id, turn => work(reporter, turn), stop))
            {
                // Somebody has added something: that comes first.
            }
        }
        catch (Exception) when (stop.IsCancellationRequested && !ct.IsCancellationRequested)
        {
            // Stopped on the page.
        }
        finally
        {
            lock (_lock)
            {
                _behind = null;
                Remove(id);
            }
        }
    }

    /// <summary>Stops a job, or dismisses one that has failed.</summary>
    public void Stop(int id)
    {
        lock (_lock)
        {
            if (_running.TryGetValue(id, out var job))
            {
                job.Stop.Cancel();
            }
            else if (_behind is { } behind && behind.Id == id)
            {
                behind.Stop.Cancel();
            }
            else
            {
                Remove(id);
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        Task[] left;
        lock (_lock)
        {
            left = [.. _running.Values.Select(job => job.Work)];
            foreach (var (stop, _) in _running.Values)
            {
                stop.Cancel();
            }
        }
        await Task.WhenAll(left);
    }

    /// <summary>False when it had to wait or to give way.</summary>
    private async Task<bool> TryBehindAsync(int id, Func<CancellationToken, Task> work, CancellationTokenSource stop)
    {
        using var turn = CancellationTokenSource.CreateLinkedTokenSource(stop.Token);
        var changed = Changed;
        bool isFree;
        lock (_lock)
        {
            isFree = _running.Count == 0;
            _behind = (id, stop, isFree ? turn : null);
        }
        if (!isFree)
        {
            await changed.WaitAsync(stop.Token);
            return false;
        }
        try
        {
            using var _ = await _turn.EnterAsync(turn.Token);
            await work(turn.Token);
            return true;
        }
        catch (Exception) when (turn.IsCancellationRequested && !stop.IsCancellationRequested)
        {
            Update(id, job => job with { Progress = null });
            return false;
        }
        finally
        {
            lock (_lock)
            {
                _behind = (id, stop, null);
            }
        }
    }

    private async Task RunAsync(int id, Func<IProgress<IndexingProgress>, CancellationToken, Task> work, CancellationToken ct)
    {
        await Task.Yield();
        string? error = null;
        try
        {
            using var _ = await _turn.EnterAsync(ct);
            await work(new Reporter(Report), ct);
        }
        catch (Exception) when (ct.IsCancellationRequested)
        {
            // Stopped as asked, whatever that interrupted: what was read until then stays.
        }
        catch (Exception e)
        {
            error = ErrorReplies.Sentence(e);
        }
        lock (_lock)
        {
            _running.Remove(id, out var job);
            job.Stop.Dispose();
            if (error is null)
            {
                Remove(id);
            }
            else
            {
                Update(id, job => job with { Error = error });
            }
        }

        void Report(IndexingProgress progress)
        {
            if (progress.Front == IndexingFront.Vectors)
            {
                Stop(id); // The library adds the vectors in the background, so the next job need not wait for them.
                return;
            }
            Update(id, job => job with { Progress = progress });
        }
    }

    private void Update(int id, Func<IndexingJob, IndexingJob> change)
    {
        lock (_lock)
        {
            if (_jobs.TryGetValue(id, out var job))
            {
                Set(change(job));
            }
        }
    }

    private void Set(IndexingJob job)
    {
        _jobs = _jobs.SetItem(job.Id, job);
        _changed.Pulse();
    }

    private void Remove(int id)
    {
        _jobs = _jobs.Remove(id);
        _changed.Pulse();
    }

    /// <summary>At once and in order, which the framework's own does not promise.</summary>
    private sealed class Reporter(Action<IndexingProgress> report) : IProgress<IndexingProgress>
    {
        public void Report(IndexingProgress value) => report(value);
    }
}
