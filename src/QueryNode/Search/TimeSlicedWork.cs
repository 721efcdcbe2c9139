namespace MiniMilvus.QueryNode.Search;

/// <summary>
/// Work divided into parts, which threads claim one at a time. Each thread yields after one time slice, so that other jobs can run.
/// </summary>
/// <param name="parts">The number of parts.</param>
/// <param name="run">Runs one part and returns its cost, in floats scanned.</param>
internal sealed class TimeSlicedWork(long parts, Func<long, long> run)
{
    private long _nextPart;

    /// <summary>Whether a part is short enough to run on the caller's thread.</summary>
    public bool IsShort { get; init; } = true;

    /// <summary>Whether the work is known to need several threads, so that they should start at once.</summary>
    public bool IsParallel { get; init; }

    /// <summary>If the work mostly scans rows that wait for an index, describes a part for <see cref="BacklogScans"/>.</summary>
    public Func<long, BacklogScan>? AsBacklogScan { get; init; }

    private long Unclaimed => Math.Max(0, parts - Volatile.Read(ref _nextPart));

    /// <summary>
    /// Plans and runs work on a view. A small amount of work runs within the planning job, to avoid queuing a second time.
    /// </summary>
    /// <param name="isPlanShort">False if planning evaluates a filter on many rows.</param>
    public static async Task RunAsync(ReadView view, bool isPlanShort, Func<TimeSlicedWork> plan, ReadServices node, CancellationToken ct)
    {
        var work = await view.RunAsync(node.Pool, isPlanShort, () => plan() is var planned && planned.IsShort && !planned.IsParallel
            ? planned.RunSlice(node.Options.SliceFloats, ct)
            : planned, ct);

        await (work.AsBacklogScan is null ? FinishAsync(work, view, node, ct) : FinishInTurnAsync(work, view, node, ct));
    }

    private static Task FinishInTurnAsync(TimeSlicedWork work, ReadView view, ReadServices node, CancellationToken ct) =>
        node.Backlog.AdmitAsync(() => FinishAsync(work, view, node, ct), ct);

    private static async Task FinishAsync(TimeSlicedWork work, ReadView view, ReadServices node, CancellationToken ct)
    {
        // At most one job per thread is queued, so that a large batch does not get ahead of later requests.
        var workers = new Task[Math.Min(work.Unclaimed, node.Options.SearchThreads)];
        for (var i = 0; i < workers.Length; i++)
        {
            // Only the last worker may start on this thread, so that the others are queued first.
            workers[i] = RunWorkerAsync(isShort: work.IsShort && work.IsParallel && i == workers.Length - 1);
        }

        await Task.WhenAll(workers);

        async Task RunWorkerAsync(bool isShort)
        {
            while (work.AsBacklogScan is { } scanOf && work.TryClaim(out var part))
            {
                await node.Backlog.RunAsync(scanOf(part), action => view.Run(() => { action(); return true; }), ct);
            }

            for (; work.Unclaimed > 0; isShort = false)
            {
                await view.RunAsync(node.Pool, isShort, () => work.RunSlice(node.Options.SliceFloats, ct), ct);
            }
        }
    }

    public TimeSlicedWork RunSlice(long costMax, CancellationToken ct)
    {
        for (long cost = 0; cost < costMax && TryClaim(out var part); cost += run(part))
        {
            ct.ThrowIfCancellationRequested();
        }

        return this;
    }

    private bool TryClaim(out long part) => (part = Interlocked.Increment(ref _nextPart) - 1) < parts;
}
