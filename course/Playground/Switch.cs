namespace MiniMilvus.Course.Playground;

/// <summary>A mechanism that the reader can switch off. Other classes then replace those of the solution.</summary>
internal sealed record Switch(string Id, string Consequence, params Type[] Replacements)
{
    public static readonly Switch Sync = new("sync",
        "Without sync, a row is acknowledged while it is only in the page cache, which a power cut erases.", typeof(UnsyncedFile));

    public static readonly Switch Grouping = new("grouping",
        "Without grouping, each row waits for a sync of its own.", typeof(Starter.GroupCommit));

    public static readonly Switch Retries = new("retries",
        "Without retries, one lost message stops a reader forever.", typeof(TailerWithoutRetries));

    public static readonly Switch Timeticks = new("timeticks",
        "Without timeticks, a search does not wait until the query node has caught up.", typeof(Starter.Proxy));

    public static readonly Switch Fencing = new("fencing",
        "Without fencing, the old server acknowledges rows beyond the end that the new server has chosen.", typeof(Starter.DiskSegments));

    public static readonly Switch Bucket = new("bucket",
        "Without the bucket, the log is on one machine's disk, where no other server can read it.", typeof(Starter.ObjectSegments));

    public static readonly Switch Repair = new("repair",
        "Without repair, a new server serves a record that only one store may have.", typeof(QuorumWithoutRepair));

    public static readonly Switch Graph = new("graph",
        "Without the graph, a search computes the distance to every row.", typeof(Starter.GraphIndex));

    public static readonly Switch Tail = new("tail",
        "Without the scan of the tail, a search misses the rows that are not in the graph yet.", typeof(SegmentWithoutTailScan));

    public static readonly Switch Sealing = new("sealing",
        "Without sealing, each restart rebuilds the graph from the whole log, deleted rows included.",
        typeof(Starter.LifecycleDataNode), typeof(Starter.LifecycleQueryNode));

    public static readonly Switch SharedTicks = new("timeticks",
        "Without timeticks, this router searches each shard at the end of its own log, and asks only node A.", typeof(Starter.Router));

    public static readonly Switch Leases = new("leases",
        "Without leases, the log is truncated while a slow reader still needs it.", typeof(Starter.Retention));

    public static readonly Switch Jobs = new("jobs",
        "Without the jobs, nothing is sealed, and each restart replays the whole log. This starter also lets no search wait.",
        typeof(Starter.Database));

    public static Parts PartsWithout(IEnumerable<Switch> off)
    {
        var replacements = off.SelectMany(s => s.Replacements).ToList();
        var contracts = replacements.SelectMany(type => type.GetInterfaces()).Where(i => i.IsDefined(typeof(ChapterAttribute), false));
        return new([.. replacements, .. Parts.Solution.Where(type => !contracts.Any(type.IsAssignableTo))], _ => true);
    }

    /// <summary>Reports success for the requests that start with a prefix, without sending them.</summary>
    private sealed class SkippingMachine(IMachine machine, string prefix) : IMachine
    {
        public IFileSystem Files => machine.Files;

        public IValues Values => machine.Values;

        public long Next() => machine.Next();

        public Task DelayAsync(int milliseconds) => machine.DelayAsync(milliseconds);

        public Task<T> CallAsync<T>(Link link, string request, Func<T> effect, Func<T, string>? reply = null) =>
            request.StartsWith(prefix, StringComparison.Ordinal)
                ? Task.FromResult(default(T)!)
                : machine.CallAsync(link, request, effect, reply);
    }

    private sealed class UnsyncedFile(IMachine machine, string name) : IRecordFile
    {
        private readonly Solution.RecordFile _file = new(new Disk(new SkippingMachine(machine, $"syncs {name}")), name);

        public Task<IReadOnlyList<string>> RecoverAsync() => _file.RecoverAsync();

        public Task AppendAsync(string record) => _file.AppendAsync(record);
    }

    private sealed class QuorumWithoutRepair(IMachine machine) : IQuorumSegments
    {
        private readonly Solution.QuorumSegments _quorum =
            new([.. Enumerable.Range(0, 3).Select(i => new LogStore(new SkippingMachine(machine, "copies"), Link.Store1 + i))]);

        public Task AppendAsync(string segment, int index, string record) => _quorum.AppendAsync(segment, index, record);

        public Task<int> FenceAsync(string segment) => _quorum.FenceAsync(segment);

        public Task<IReadOnlyList<string>> ReadAsync(string segment, int length) => _quorum.ReadAsync(segment, length);

        public Task DeleteAsync(string segment, int length) => _quorum.DeleteAsync(segment, length);
    }

    /// <summary>The solution's segment computes distances only for its tail. Here they are infinite, and such hits are dropped.</summary>
    private sealed class SegmentWithoutTailScan(Graph graph, IGraphIndex index) : IIndexedSegment
    {
        private readonly Solution.IndexedSegment _segment = new(graph, index, (_, _) => float.PositiveInfinity);

        public void Apply(Change change) => _segment.Apply(change);

        public bool IndexSome() => _segment.IndexSome();

        public IReadOnlyList<Hit> Search(VectorHandle query, int limit, long at) =>
            [.. _segment.Search(query, limit, at).Where(hit => float.IsFinite(hit.Distance))];
    }

    /// <summary>The solution's tailer, with a backoff that never ends.</summary>
    private sealed class TailerWithoutRetries(Tail tail) : ITailer, IClock
    {
        public Task RunAsync(long after, Action<Message> apply) => new Solution.Tailer(tail, this).RunAsync(after, apply);

        public Task DelayAsync(int milliseconds) => new TaskCompletionSource().Task;
    }
}
