using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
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
    /// <summary>All scans of a pass finish together, so a pass is limited to about a tenth of a second of work.</summary>
    private const long PassFloats = 512L << 20;

    /// <summary>Enough to fill the passes. If all searches advanced together, all would finish as late as the last one.</summary>
    private const int SearchesPerThread = 16;

    private readonly MemoryQuota _admitted = new(options.BacklogSearchesMax);
    private readonly MemoryQuota _active = new(SearchesPerThread * options.BacklogScanThreads);

    private readonly Lock _gate = new();
    private readonly Queue<Entry> _queue = [];
    private int _passes;

    /// <summary>Runs searches in order of arrival. One waits for its turn until its caller gives up, unless the queue is full.</summary>
    public async Task AdmitAsync(Func<Task> search, CancellationToken ct)
    {
        using var place = _admitted.TryReserve(1) ?? throw MiniMilvusException.Unavailable(ErrorReason.RateLimited,
            $"{options.BacklogSearchesMax} searches are already waiting to scan rows that are not indexed yet; retry shortly");
        using var turn = await _active.ReserveAsync(1, ct);
        await search();
    }

    /// <param name="guard">Runs an action while the scan's segments are pinned.</param>
    public Task RunAsync(BacklogScan scan, Action<Action> guard, CancellationToken ct)
    {
        var entry = new Entry(scan, guard);
        bool startsPass;
        lock (_gate)
        {
            _queue.Enqueue(entry);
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
            for (long cost = 0; cost <= PassFloats && _queue.TryDequeue(out var entry);)
            {
                pass.Add(entry);
                cost += entry.Scan.Cost;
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
