namespace MiniMilvus.QueryNode.Search;

/// <summary>Work that several threads share part by part. Each thread stops after one time slice, so that other jobs can run.</summary>
/// <param name="parts">The number of parts.</param>
/// <param name="run">Runs one part and returns its cost, in floats scanned.</param>
internal sealed class TimeSlicedWork(long parts, Func<long, long> run)
{
    private long _next;

    /// <summary>Whether a part is short enough to run on the caller's thread.</summary>
    public bool IsShort { get; init; } = true;

    /// <summary>Whether the work is known to need several threads, so that they should start at once.</summary>
    public bool IsParallel { get; init; }

    private long Unclaimed => Math.Max(0, parts - Volatile.Read(ref _next));

    /// <summary>Plans and runs work on a view. Small work takes a single job, because each job has to queue behind others.</summary>
    /// <param name="isPlanShort">False if planning evaluates a filter on many rows.</param>
    public static async Task RunAsync(ReadView view, bool isPlanShort, Func<TimeSlicedWork> plan, ReadServices node, CancellationToken ct)
    {
        var work = await view.RunAsync(node.Pool, isPlanShort, () => plan() is var planned && planned.IsShort && !planned.IsParallel
            ? planned.RunSlice(node.Options.SliceFloats, ct)
            : planned, ct);

        // At most one job per thread is queued, so that a large batch does not get ahead of later requests.
        var lanes = new Task[Math.Min(work.Unclaimed, node.Options.SearchThreads)];
        for (var i = 0; i < lanes.Length; i++)
        {
            lanes[i] = RunLaneAsync(work.IsShort && work.IsParallel && i == lanes.Length - 1);
        }

        await Task.WhenAll(lanes);

        async Task RunLaneAsync(bool isShort)
        {
            for (; work.Unclaimed > 0; isShort = false)
            {
                await view.RunAsync(node.Pool, isShort, () => work.RunSlice(node.Options.SliceFloats, ct), ct);
            }
        }
    }

    public TimeSlicedWork RunSlice(long costMax, CancellationToken ct)
    {
        for (long cost = 0; cost < costMax && Interlocked.Increment(ref _next) - 1 is var part && part < parts; cost += run(part))
        {
            ct.ThrowIfCancellationRequested();
        }

        return this;
    }
}
