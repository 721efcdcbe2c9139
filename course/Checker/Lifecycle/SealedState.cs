namespace MiniMilvus.Course.Checking;

/// <summary>An index file: the saved links, and the vector of each node.</summary>
internal sealed record StoredIndex(string Links, VectorHandle[] Vectors)
{
    public Graph Load() => Graph.Load(Links, Vectors);
}

/// <summary>An entry of the manifest with the contents of its files.</summary>
internal sealed record StoredSegment(SealedSegment Entry, IReadOnlyList<Change> Rows, StoredIndex? Index, IReadOnlyList<Change> Live)
{
    public bool IsWasteful => Live.Count == 0 || Live.Count * 2 < Rows.Count;
}

/// <summary>What survives a crash in chapter 11: the log, the bucket and the manifest. Every change to them is audited.</summary>
internal sealed class SealedState(LifecycleWorld world)
{
    private readonly Dictionary<long, long> _deletedAt = [];
    private readonly HashSet<string> _collected = [];
    private Failure? _failure;

    /// <summary>Including the truncated part. The change with timestamp t has the index t - 1.</summary>
    public List<Change> Log { get; } = [];

    /// <summary>Each value is an array of rows or a <see cref="StoredIndex"/>.</summary>
    public OrderedDictionary<string, object> Files { get; } = [];

    public Manifest Manifest { get; private set; } = new(0, 0, []);

    public IReadOnlyList<StoredSegment> Segments { get; private set; } = [];

    public long Truncated { get; set; }

    /// <summary>How far the data node has claimed to have sealed.</summary>
    public long SealedUpTo { get; set; }

    public int FileNames { get; set; }

    public static string Show(Change row) => $"{row.Key}@t{row.Timestamp}";

    public static string Show(IReadOnlyCollection<Change> rows) =>
        rows.Count > 5 ? $"{rows.Count} rows" : $"[{string.Join(", ", rows.Select(Show))}]";

    public void Append(Change[] changes)
    {
        foreach (var change in changes)
        {
            foreach (var row in change.Operation == Operation.Delete ? Log.FindAll(row => row.Key == change.Key) : [])
            {
                _deletedAt.TryAdd(row.Timestamp, change.Timestamp);
            }

            Log.Add(change);
        }
    }

    public long DeletedAt(long row) => _deletedAt.GetValueOrDefault(row, long.MaxValue);

    public List<Change> RowsAt(long at) =>
        Log.FindAll(row => row.Operation == Operation.Insert && row.Timestamp <= at && at < DeletedAt(row.Timestamp));

    /// <summary>Reports a broken rule only after the event, so that the trace ends with the request that broke it.</summary>
    public void Audit()
    {
        if (_failure is not null)
        {
            world.Fail(_failure.Rule, _failure.Explanation);
        }
    }

    public void Put(string file, object content)
    {
        Files[file] = content;
        _failure ??= Manifest.Files.Contains(file) ? new("F3", $"{file} is committed, but was overwritten. Use a new name.") : null;
    }

    public void Delete(string file)
    {
        Files.Remove(file);
        _collected.Add(file);
        _failure ??= Manifest.Files.Contains(file) ? new("F3", $"{file} is in the manifest. The server can no longer restart.") : null;
    }

    public bool TryCommit(Manifest next)
    {
        if (next.Version != Manifest.Version)
        {
            return false;
        }

        var (before, checkpoint) = (Segments, Manifest.Checkpoint);
        Segments = [.. next.Segments.Select(entry => before.FirstOrDefault(old => old.Entry == entry) ?? Read(entry))];
        Manifest = next with { Version = next.Version + 1 };
        _failure ??= FileFailures().Concat(RowFailures(before, checkpoint)).FirstOrDefault();
        return true;
    }

    private StoredSegment Read(SealedSegment entry)
    {
        var (rows, deletes) = (Files.GetValueOrDefault(entry.RowFile) as Change[] ?? [], entry.Deletes.ToLookup(delete => delete.Key));
        return new(entry, rows, Files.GetValueOrDefault(entry.IndexFile ?? "") as StoredIndex,
            Array.FindAll(rows, row => deletes[row.Key].All(delete => delete.Timestamp <= row.Timestamp)));
    }

    private IEnumerable<Failure> FileFailures()
    {
        foreach (var file in Manifest.Files.Where(file => !Files.ContainsKey(file)))
        {
            yield return _collected.Contains(file)
                ? new("F3", $"The manifest names {file}, which has been deleted. The server can no longer restart.")
                : new("S3", $"{file} was committed before it was uploaded. After a crash now, the server could not start.");
        }

        foreach (var (entry, rows, index, _) in Segments)
        {
            if (rows.Where((row, i) => row.Operation != Operation.Insert || (i > 0 && row.Timestamp < rows[i - 1].Timestamp)).Any())
            {
                yield return new("S2", $"{entry.RowFile} must hold only inserts, in the order of their timestamps.");
            }

            if (entry.IndexFile is not null && index?.Vectors.SequenceEqual(rows.Select(row => row.Vector)) != true)
            {
                yield return new(Rules.Index, $"{entry.IndexFile} ({index?.Vectors.Length ?? 0} nodes) is not the graph of {entry.RowFile} "
                    + $"({rows.Count} rows). Node i must be row i, for every row.");
            }
        }
    }

    private IEnumerable<Failure> RowFailures(IReadOnlyList<StoredSegment> before, long oldCheckpoint)
    {
        var checkpoint = Manifest.Checkpoint;
        if (checkpoint < oldCheckpoint || checkpoint > Log.Count)
        {
            yield return new("S4", $"The checkpoint went from t{oldCheckpoint} to t{checkpoint}. "
                + $"It must only advance, and not beyond the log's end at t{Log.Count}.");
        }

        var missing = RowsAt(checkpoint).ToHashSet();
        foreach (var row in Segments.SelectMany(segment => segment.Live).Where(row => !missing.Remove(row)))
        {
            var deleted = DeletedAt(row.Timestamp);
            yield return deleted <= checkpoint
                ? new(deleted <= oldCheckpoint ? "S8" : "S7", $"{Show(row)} was deleted at t{deleted} and the checkpoint is t{checkpoint}, "
                    + "but its sealed segment does not list that delete. The row will come back.")
                : new("S2", $"After a restart, {Show(row)} would exist twice: it is stored twice, or stored and above the checkpoint.");
        }

        foreach (var row in missing)
        {
            yield return new(row.Timestamp <= oldCheckpoint ? "Q7" : "S4",
                $"{Show(row)} exists at the checkpoint t{checkpoint}, but is live in no sealed segment. A restart would lose it.");
        }

        foreach (var (entry, rows, index, live) in Segments)
        {
            if (entry.Deletes.Count > rows.Count - live.Count)
            {
                yield return new(Rules.Compaction, $"{entry.RowFile} lists more deletes ({entry.Deletes.Count}) than it has deleted rows "
                    + $"({rows.Count - live.Count}). The manifest will grow forever.");
            }

            if (index is null && live.FirstOrDefault(row => before.Any(old => old.Index is not null && old.Live.Contains(row))) is { } row)
            {
                yield return new(Rules.Index, $"{Show(row)} had an index, but {entry.RowFile} has none. Searches would scan again.");
            }
        }
    }
}
