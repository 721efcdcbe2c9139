namespace MiniMilvus.Course.Sentences;

/// <summary>
/// Stands between the database and its nodes, to count distances and to stop the process when background work fails. On a real disk, an
/// error is no timeout: after a failed sync, only a restart can tell what is stored.
/// </summary>
internal sealed class Supervisor(TextWriter output) : Observer, ILifecycleDataNode, ILifecycleQueryNode
{
    private readonly TaskCompletionSource _failure = new();
    private ILifecycleDataNode _dataNode = null!;
    private ILifecycleQueryNode _queryNode = null!;

    public Task Failure => _failure.Task;

    public VectorTable Vectors { get; set; } = null!;

    /// <summary>The number of distances that the last search has computed.</summary>
    public long SearchCost { get; private set; }

    public override void Failed(Exception error) => _failure.TrySetException(error);

    public override void Opened(IReadOnlyList<Message> recovered) => output.WriteLine($"Recovered {recovered.Count} log messages.");

    public override ILifecycleDataNode Created(ILifecycleDataNode node)
    {
        _dataNode = node;
        return this;
    }

    public override ILifecycleQueryNode Created(ILifecycleQueryNode node)
    {
        _queryNode = node;
        return this;
    }

    void ILifecycleDataNode.Apply(Change change) => _dataNode.Apply(change);

    void ILifecycleQueryNode.Apply(Change change) => _queryNode.Apply(change);

    public Task SealAsync() => WatchAsync(_dataNode.SealAsync);

    public Task IndexAsync() => WatchAsync(_dataNode.IndexAsync);

    public Task CompactAsync() => WatchAsync(_dataNode.CompactAsync);

    public Task CollectGarbageAsync() => WatchAsync(_dataNode.CollectGarbageAsync);

    public Task HandOffAsync() => WatchAsync(_queryNode.HandOffAsync);

    public bool IndexSome() => _queryNode.IndexSome();

    public IReadOnlyList<Hit> Search(VectorHandle query, int limit, long at)
    {
        var before = Vectors.Computations;
        var hits = _queryNode.Search(query, limit, at);
        SearchCost = Vectors.Computations - before;
        return hits;
    }

    private async Task WatchAsync(Func<Task> job)
    {
        try
        {
            await job();
        }
        catch (Exception e) when (e is not FileNotFoundException)
        {
            Failed(e); // A missing file is passed on, because the collector may overtake a download.
            throw;
        }
    }
}
