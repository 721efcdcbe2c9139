using System.Collections.Immutable;

namespace MiniMilvus.Course.Tests.OtherDesign;

/// <summary>
/// Retries whole jobs, commits under a lock, caches nothing, seals deleted rows and empty files too, merges two files at a time, and
/// collects garbage only while nothing else runs.
/// </summary>
internal sealed class PairwiseDataNode(ISealedStorage storage, OpenSegment open, TruncateLog truncate, IClock clock) : ILifecycleDataNode
{
    private readonly List<Change> _log = [];
    private Task _lastCommit = Task.CompletedTask;
    private int _running;

    public void Apply(Change change) => _log.Add(change);

    public Task SealAsync() => RetryAsync(async () =>
    {
        var from = (await storage.ReadManifestAsync()).Checkpoint;
        var changes = _log.FindAll(change => change.Timestamp > from);
        var (file, to) = (storage.NewFileName("sealed"), changes.LastOrDefault()?.Timestamp ?? from);
        await storage.PutRowsAsync(file, changes.FindAll(change => change.Operation == Operation.Insert));
        await UpdateAsync(manifest => manifest with
        {
            Checkpoint = to,
            Segments = manifest.Segments.Insert(0, new(file, null, []))
                .ConvertAll(s => s with { Deletes = s.Deletes.AddRange(changes.Where(c => c.Operation == Operation.Delete)) }),
        });
        await truncate(to);
    });

    public Task IndexAsync() => RetryAsync(async () =>
    {
        var built = new Dictionary<string, string>();
        foreach (var segment in (await storage.ReadManifestAsync()).Segments.Where(s => s.IndexFile is null))
        {
            built[segment.RowFile] = await BuildAsync([.. await storage.GetRowsAsync(segment.RowFile)]);
        }

        await UpdateAsync(m => m with
        {
            Segments = m.Segments.ConvertAll(s => s with { IndexFile = s.IndexFile ?? built.GetValueOrDefault(s.RowFile) }),
        });
    });

    public Task CompactAsync() => RetryAsync(async () =>
    {
        while (true)
        {
            var all = await Task.WhenAll((await storage.ReadManifestAsync()).Segments.Select(async s =>
            {
                var stored = await storage.GetRowsAsync(s.RowFile);
                return (s.RowFile, stored.Count, Live: stored.Where(row => !s.Deletes.Exists(d => Removes(d, row))).ToList());
            }));
            var inputs = (all.Length > 3 ? all.OrderBy(s => s.Count).Take(2) : all.Where(s => s.Live.Count <= 0.8 * s.Count).Take(1))
                .ToList();
            if (inputs.Count == 0)
            {
                return;
            }

            var (file, rows) = (storage.NewFileName("merged"), inputs.SelectMany(s => s.Live).OrderBy(row => row.Timestamp).ToList());
            var index = await BuildAsync(rows);
            await storage.PutRowsAsync(file, rows);
            await UpdateAsync(m =>
            {
                var rest = m.Segments.RemoveAll(s => inputs.Exists(input => input.RowFile == s.RowFile));
                var output = new SealedSegment(file, index, [.. m.Segments.SelectMany(s => s.Deletes)]);
                return m with { Segments = rows.Count == 0 ? rest : rest.Add(output) };
            });
        }
    });

    public async Task CollectGarbageAsync()
    {
        var files = await storage.ListAsync();
        if (_running == 0)
        {
            await Task.WhenAll(files.Except((await storage.ReadManifestAsync()).Files).Select(storage.DeleteAsync));
        }
    }

    private static bool Removes(Change delete, Change row) => delete.Key == row.Key && row.Timestamp < delete.Timestamp;

    private async Task<string> BuildAsync(List<Change> rows)
    {
        var (graph, file) = (new Graph(), storage.NewFileName("graph"));
        var segment = open(graph);
        foreach (var row in rows)
        {
            segment.Apply(row);
            segment.IndexSome();
        }

        await storage.PutIndexAsync(file, graph);
        return file;
    }

    private async Task UpdateAsync(Func<Manifest, Manifest> change)
    {
        var (previous, done) = (_lastCommit, new TaskCompletionSource());
        _lastCommit = done.Task;
        await previous;
        try
        {
            var next = change(await storage.ReadManifestAsync());
            var pruned = await Task.WhenAll(next.Segments.Select(async s => s with { Deletes = await UsefulDeletesAsync(s) }));
            await storage.TryCommitAsync(next with { Segments = [.. pruned] });
        }
        finally
        {
            done.SetResult();
        }
    }

    private async Task<ImmutableList<Change>> UsefulDeletesAsync(SealedSegment segment)
    {
        var rows = segment.Deletes.IsEmpty ? [] : await storage.GetRowsAsync(segment.RowFile);
        return [.. segment.Deletes.OrderByDescending(d => d.Timestamp).DistinctBy(d => d.Key).Where(d => rows.Any(row => Removes(d, row)))];
    }

    private async Task RetryAsync(Func<Task> job)
    {
        _running++;
        while (true)
        {
            try
            {
                await job();
                _running--;
                return;
            }
            catch (IOException)
            {
                await clock.DelayAsync(500);
            }
        }
    }
}

/// <summary>Downloads one file at a time, starts over when one has gone, and opens its sealed segments only when it searches.</summary>
internal sealed class LazyQueryNode(ISealedStorage storage, OpenSegment open) : ILifecycleQueryNode
{
    private readonly Dictionary<(string, string?), (IReadOnlyList<Change> Rows, Graph Graph)> _files = [];
    private readonly List<Change> _log = [];
    private Manifest _manifest = new(0, 0, []);
    private IIndexedSegment? _growing;

    private IEnumerable<Change> Recent => _log.Where(change => change.Timestamp > _manifest.Checkpoint);

    private IIndexedSegment Growing => _growing ??= Open(new(), Recent);

    public void Apply(Change change)
    {
        _log.Add(change);
        if (change.Timestamp > _manifest.Checkpoint)
        {
            _growing?.Apply(change);
        }
    }

    public bool IndexSome() => Growing.IndexSome();

    public async Task HandOffAsync()
    {
        var next = await storage.ReadManifestAsync();
        try
        {
            foreach (var (rows, index, _) in next.Segments.Where(s => !_files.ContainsKey((s.RowFile, s.IndexFile))))
            {
                _files[(rows, index)] = (await storage.GetRowsAsync(rows), index is null ? new() : await storage.GetIndexAsync(index));
            }

            (_growing, _manifest) = (next.Checkpoint == _manifest.Checkpoint ? _growing : null, next);
        }
        catch (FileNotFoundException)
        {
            await HandOffAsync();
        }
    }

    public IReadOnlyList<Hit> Search(VectorHandle query, int limit, long at)
    {
        var segments =
            from entry in _manifest.Segments
            let files = _files[(entry.RowFile, entry.IndexFile)]
            select Open(files.Graph, [.. files.Rows, .. entry.Deletes, .. Recent.Where(change => change.Operation == Operation.Delete)]);
        return [.. segments.Prepend(Growing).SelectMany(s => s.Search(query, limit + 5, at)).OrderBy(hit => hit.Distance).Take(limit)];
    }

    private IIndexedSegment Open(Graph graph, IEnumerable<Change> changes)
    {
        var segment = open(graph);
        changes.OrderBy(change => change.Timestamp).ToList().ForEach(segment.Apply);
        return segment;
    }
}
