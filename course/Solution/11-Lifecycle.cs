namespace MiniMilvus.Course.Solution;

/// <summary>A job uploads new files and then commits them in one step, so a crash leaves a finished change or garbage (S3).</summary>
internal sealed class LifecycleDataNode(ISealedStorage storage, OpenSegment open, TruncateLog truncateLog) : ILifecycleDataNode
{
    private const int SegmentsMax = 4;
    private readonly List<Change> _buffer = [];
    private readonly Dictionary<string, IReadOnlyList<Change>> _rowCache = [];

    /// <summary>For each running job, the files that it may still commit.</summary>
    private readonly List<List<string>> _uploads = [];

    public void Apply(Change change) => _buffer.Add(change);

    public Task SealAsync() => RunAsync(async uploads =>
    {
        // Only the manifest knows what is sealed: an earlier commit may have succeeded although its reply was lost (S2).
        var checkpoint = (await storage.ReadManifestAsync()).Checkpoint;
        _buffer.RemoveAll(change => change.Timestamp <= checkpoint);
        if (_buffer.Count > 0)
        {
            checkpoint = _buffer[^1].Timestamp;
            var deletes = _buffer.FindAll(change => change.Operation == Operation.Delete);
            var rows = Live(_buffer.Except(deletes), deletes);
            SealedSegment[] added = rows.Count == 0 ? [] : [new(await PutRowsAsync(rows, uploads), null, [])];
            await CommitAsync(async current =>
            {
                var older = await Task.WhenAll(current.Segments.Select(segment => AddDeletesAsync(segment, deletes)));
                return current with { Checkpoint = checkpoint, Segments = [.. older, .. added] };
            });
        }

        await truncateLog(checkpoint);
    });

    public Task IndexAsync() => RunAsync(async uploads =>
    {
        foreach (var segment in (await storage.ReadManifestAsync()).Segments.Where(segment => segment.IndexFile is null))
        {
            var index = await BuildIndexAsync(await RowsAsync(segment), uploads);

            // By now the entry may have more deletes, or a compaction may have removed it.
            await CommitAsync(current => Task.FromResult(current with
            {
                Segments = current.Segments.ConvertAll(now => now.RowFile == segment.RowFile ? now with { IndexFile = index } : now),
            }));
        }
    });

    public Task CompactAsync() => RunAsync(async uploads =>
    {
        var inputs = await PlanAsync(await storage.ReadManifestAsync());
        if (inputs.Count == 0)
        {
            return;
        }

        var rows = inputs.SelectMany(input => input.Live).OrderBy(row => row.Timestamp).ToList();
        SealedSegment? output = rows.Count == 0 ? null : new(await PutRowsAsync(rows, uploads), await BuildIndexAsync(rows, uploads), []);
        await CommitAsync(async current =>
        {
            // Deletes that were sealed during the build are recorded only on the inputs. They move to the output (S8).
            var replaced = current.Segments.FindAll(segment => inputs.Exists(input => input.RowFile == segment.RowFile));
            SealedSegment[] merged = output is null ? [] : [await AddDeletesAsync(output, replaced.SelectMany(input => input.Deletes))];
            return current with { Segments = [.. current.Segments.Except(replaced), .. merged] };
        });
    });

    public async Task CollectGarbageAsync()
    {
        // The order matters. If a listed file's job has ended, a manifest that is read afterwards shows what it committed (F3).
        var listed = await storage.ListAsync();
        var pending = _uploads.SelectMany(files => files).ToList();
        var committed = (await storage.ReadManifestAsync()).Files;
        foreach (var file in listed.Except(pending).Except(committed))
        {
            _rowCache.Remove(file);
            await storage.DeleteAsync(file);
        }
    }

    private static Change? DeleteOf(Change row, IEnumerable<Change> deletes) =>
        deletes.FirstOrDefault(delete => delete.Key == row.Key && delete.Timestamp > row.Timestamp);

    private static List<Change> Live(IEnumerable<Change> rows, IEnumerable<Change> deletes) =>
        [.. rows.Where(row => DeleteOf(row, deletes) is null)];

    /// <summary>Chooses the sealed segments that are mostly deleted, and the smallest ones if there are too many.</summary>
    private async Task<List<Input>> PlanAsync(Manifest manifest)
    {
        var all = new List<Input>();
        foreach (var segment in manifest.Segments)
        {
            var stored = await RowsAsync(segment);
            all.Add(new(segment.RowFile, stored.Count, Live(stored, segment.Deletes)));
        }

        var healthy = all.Where(input => input.Live.Count * 2 >= input.Stored).OrderByDescending(input => input.Live.Count);
        return [.. all.Except(all.Count > SegmentsMax ? healthy.Take(SegmentsMax - 1) : healthy)];
    }

    /// <summary>Keeps only the deletes that remove one of its rows, so that deletes disappear together with those rows.</summary>
    private async Task<SealedSegment> AddDeletesAsync(SealedSegment segment, IEnumerable<Change> deletes)
    {
        var known = segment.Deletes.Concat(deletes).ToList();
        return segment with { Deletes = [.. (await RowsAsync(segment)).Select(row => DeleteOf(row, known)).OfType<Change>().Distinct()] };
    }

    private async Task<IReadOnlyList<Change>> RowsAsync(SealedSegment segment) =>
        _rowCache[segment.RowFile] = _rowCache.GetValueOrDefault(segment.RowFile) ?? await storage.GetRowsAsync(segment.RowFile);

    private async Task<string> PutRowsAsync(List<Change> rows, List<string> uploads)
    {
        var file = storage.NewFileName("rows");
        uploads.Add(file);
        await storage.PutRowsAsync(file, rows);
        _rowCache[file] = rows;
        return file;
    }

    private async Task<string> BuildIndexAsync(IReadOnlyList<Change> rows, List<string> uploads)
    {
        var graph = new Graph();
        var builder = open(graph);
        foreach (var row in rows)
        {
            builder.Apply(row);
        }

        while (graph.Count < rows.Count)
        {
            builder.IndexSome();
        }

        var file = storage.NewFileName("index");
        uploads.Add(file);
        await storage.PutIndexAsync(file, graph);
        return file;
    }

    private async Task CommitAsync(Func<Manifest, Task<Manifest>> change)
    {
        while (!await storage.TryCommitAsync(await change(await storage.ReadManifestAsync())))
        {
            // Another job has committed. Only the change to the manifest is repeated, not the work.
        }
    }

    private async Task RunAsync(Func<List<string>, Task> job)
    {
        var uploads = new List<string>();
        _uploads.Add(uploads);
        try
        {
            await job(uploads);
        }
        finally
        {
            // A failed job deletes nothing, because its commit may have succeeded. The collector will find out.
            _uploads.Remove(uploads);
        }
    }

    private sealed record Input(string RowFile, int Stored, List<Change> Live);
}

internal sealed class LifecycleQueryNode(ISealedStorage storage, OpenSegment open) : ILifecycleQueryNode
{
    /// <summary>The changes above the checkpoint.</summary>
    private readonly List<Change> _recent = [];
    private List<Download> _downloads = [];
    private List<IIndexedSegment> _sealed = [];
    private IIndexedSegment _growing = open(new Graph());
    private long _checkpoint;

    public void Apply(Change change)
    {
        if (change.Timestamp <= _checkpoint)
        {
            return; // The manifest was ahead of the log.
        }

        _recent.Add(change);
        _growing.Apply(change);
        if (change.Operation == Operation.Delete)
        {
            _sealed.ForEach(segment => segment.Apply(change));
        }
    }

    public bool IndexSome() => _growing.IndexSome();

    public async Task HandOffAsync()
    {
        var manifest = await storage.ReadManifestAsync();
        _downloads = [.. await Task.WhenAll(manifest.Segments.Select(DownloadAsync))];

        // No await follows, so a search sees the old manifest or the new one (Q2), and each with all deletes from the log (Q3).
        if (manifest.Checkpoint > _checkpoint)
        {
            _checkpoint = manifest.Checkpoint;
            _recent.RemoveAll(change => change.Timestamp <= _checkpoint);
            _growing = Open(new Graph(), _recent);
        }

        var later = _recent.FindAll(change => change.Operation == Operation.Delete);
        _sealed = _downloads.ConvertAll(files => Open(files.Graph, [.. files.Rows, .. files.Entry.Deletes, .. later]));
    }

    public IReadOnlyList<Hit> Search(VectorHandle query, int limit, long at) =>
        [.. _sealed.Append(_growing).SelectMany(segment => segment.Search(query, limit, at)).OrderBy(hit => hit.Distance).Take(limit)];

    /// <summary>Without an index the graph stays empty, so every row is in the unindexed tail and is scanned.</summary>
    private async Task<Download> DownloadAsync(SealedSegment entry)
    {
        var old = _downloads.Find(files => files.Entry.RowFile == entry.RowFile);
        var rows = old?.Rows ?? await storage.GetRowsAsync(entry.RowFile);
        var graph = entry.IndexFile is null ? new Graph()
            : old?.Entry.IndexFile == entry.IndexFile ? old.Graph
            : await storage.GetIndexAsync(entry.IndexFile);
        return new(entry, rows, graph);
    }

    private IIndexedSegment Open(Graph graph, List<Change> changes)
    {
        var segment = open(graph);
        foreach (var change in changes.OrderBy(change => change.Timestamp))
        {
            segment.Apply(change);
        }

        return segment;
    }

    private sealed record Download(SealedSegment Entry, IReadOnlyList<Change> Rows, Graph Graph);
}
