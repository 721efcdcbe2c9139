using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;

namespace MiniMilvus.QueryNode.Search;

/// <summary>A part of a search, as steps that may run in any order. <paramref name="Finish"/> follows the last one.</summary>
/// <param name="Cost">The expected cost in floats scanned.</param>
internal sealed record BacklogScan(IEnumerable<SearchTask> Steps, Action<SearchTask> Run, Action Finish, long Cost);

/// <summary>
/// Runs the searches that mostly scan rows which wait for an index. They get only half of the threads, because they could otherwise
/// starve the indexing that ends them (decision 14). Scans that queue up share one pass, so that each range of rows is read from memory
/// once and then from the CPU cache:
/// <code>
/// rows:   [ range 0 ][ range 1 ][ range 2 ]
/// order:    A  B  C    A  B  C    A  B  C
/// </code>
/// </summary>
/// <param name="onScanned">Receives the cost of each pass.</param>
internal sealed class BacklogScans(IComputePool pool, QueryNodeOptions options, Action<long> onScanned)
{
    /// <summary>All scans of a pass finish together, so a pass takes only a part of a full queue.</summary>
    private const int PassesPerQueue = 4;

    private readonly Lock _gate = new();
    private readonly Queue<Entry> _queue = [];
    private long _queuedCost;
    private int _passes;

    /// <summary>Rejects a new search if the queue is full. Once admitted, a search may queue all its parts.</summary>
    public void Admit()
    {
        if (Volatile.Read(ref _queuedCost) >= options.BacklogQueueFloats * options.BacklogScanThreads)
        {
            throw MiniMilvusException.Unavailable(
                ErrorReason.RateLimited, "too many searches are scanning rows that are not indexed yet; retry shortly");
        }
    }

    /// <param name="guard">Runs an action while the scan's segments are pinned.</param>
    public Task RunAsync(BacklogScan scan, Action<Action> guard, CancellationToken ct)
    {
        var entry = new Entry(scan, guard);
        bool startsPass;
        lock (_gate)
        {
            _queue.Enqueue(entry);
            _queuedCost += scan.Cost;
            startsPass = _passes < options.BacklogScanThreads;
            _passes += startsPass ? 1 : 0;
        }

        if (startsPass)
        {
            _ = RunPassesAsync(); // It reports failures through the entries.
        }

        return entry.Done.Task.WaitAsync(ct);
    }

    private async Task RunPassesAsync()
    {
        while (TakePass() is { Count: > 0 } pass)
        {
            try
            {
                onScanned(await pool.RunAsync(() => Run(pass), CancellationToken.None));
            }
            catch (Exception e)
            {
                pass.ForEach(entry => entry.Done.TrySetException(e));
            }
        }
    }

    private List<Entry> TakePass()
    {
        lock (_gate)
        {
            var pass = new List<Entry>();
            for (long cost = 0; cost <= options.BacklogQueueFloats / PassesPerQueue && _queue.TryDequeue(out var entry);)
            {
                pass.Add(entry);
                (cost, _queuedCost) = (cost + entry.Scan.Cost, _queuedCost - entry.Scan.Cost);
            }

            _passes -= pass.Count == 0 ? 1 : 0;
            return pass;
        }
    }

    private static long Run(List<Entry> pass)
    {
        // Indexes go first, because their hits let the scans skip more rows.
        var steps = pass.SelectMany(entry => entry.Scan.Steps.Select(step => (Entry: entry, Step: step)))
            .OrderBy(s => s.Step.Index is null);
        foreach (var (entry, step) in steps.GroupBy(s => (s.Step.Source, s.Step.End)).SelectMany(range => range))
        {
            entry.Try(() => entry.Scan.Run(step));
        }

        foreach (var entry in pass)
        {
            entry.Try(entry.Scan.Finish);
            entry.Done.TrySetResult();
        }

        return pass.Sum(entry => entry.Scan.Cost);
    }

    private sealed record Entry(BacklogScan Scan, Action<Action> Guard)
    {
        public TaskCompletionSource Done { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>A scan that fails or is cancelled leaves the pass without affecting the others.</summary>
        public void Try(Action action)
        {
            try
            {
                if (!Done.Task.IsCompleted)
                {
                    Guard(action);
                }
            }
            catch (Exception e)
            {
                _ = e is OperationCanceledException ? Done.TrySetCanceled() : Done.TrySetException(e);
            }
        }
    }
}
