namespace MiniMilvus.Course;

/// <summary>
/// The database of chapters 1 to 8: connects the parts that you write. Everything runs on one thread, so other code can run only at an
/// <c>await</c>.
/// <code>
/// write  → StreamingNode → ITailer → IQueryNode ← IProxy ← search
///                        ↘ ITailer → IDataNode → files, catalog
/// </code>
/// </summary>
internal sealed class Server
{
    private readonly IMachine _machine;
    private readonly Parts _parts;
    private readonly Observer _observer;
    private readonly StreamingNode _log;
    private readonly Catalog _catalog;
    private readonly ISafeTime _safeTime;
    private readonly IProxy _proxy;
    private readonly IQueryNode _queryNode;
    private readonly IDataNode _dataNode;
    private readonly SerialQueue _flushes = new();

    public Server(IMachine machine, Parts parts, LogKind kind, long epoch, Observer observer)
    {
        (_machine, _parts, _observer) = (machine, parts, observer);
        _log = new(machine, parts, kind, epoch, observer);
        _catalog = new(machine, Link.DataCatalog, epoch, observer);
        _safeTime = Create<ISafeTime>();
        _proxy = Create<IProxy>(_safeTime, new SendSignal(_log.SendSignal), new SearchAt(SearchAt));
        _queryNode = Create<IQueryNode>(
            new SegmentFiles(machine, Link.QueryFiles), new Catalog(machine, Link.QueryCatalog, epoch, observer),
            () => observer.Created(Create<ISegment>()));
        _dataNode = Create<IDataNode>(new SegmentFiles(machine, Link.DataFiles), _catalog, new TruncateLog(_log.TruncateAsync));
    }

    public int GrowingRows => _queryNode.GrowingRows;

    /// <summary>Takes over the log, loads the files, and starts both readers at the checkpoint.</summary>
    public async Task OpenAsync()
    {
        await _log.OpenAsync();
        var checkpoint = (await _catalog.ClaimAsync()).Checkpoint;
        await _queryNode.HandOffAsync();
        _safeTime.Advance(checkpoint);
        Follow(Link.QueryTail, checkpoint, _queryNode.Apply, _safeTime.Advance);
        Follow(Link.DataTail, checkpoint, _dataNode.Apply, _ => { });
    }

    public Task<long> WriteAsync(Message message) => _log.WriteAsync(message);

    public Task<IReadOnlyList<Hit>> SearchAsync(Vector2 query, int limit) => _proxy.SearchAsync(query, limit);

    public Task FlushAsync() => _flushes.RunAsync(async () =>
    {
        await _dataNode.FlushAsync();
        await _queryNode.HandOffAsync();
        _observer.HandedOff(_queryNode);
    });

    private void Follow(Link link, long after, Action<Message> apply, Action<long> reached) => _log.Follow(link, after, message =>
    {
        if (message.Operation != Operation.Tick)
        {
            apply(message);
        }

        _observer.Applied();
        reached(message.Timestamp);
    });

    private IReadOnlyList<Hit> SearchAt(Vector2 query, int limit, long at)
    {
        at = Math.Min(at, long.MaxValue - 1); // A segment may use the largest value for "never".
        _observer.Searching(_queryNode, at);
        return _queryNode.Search(query, limit, at);
    }

    private T Create<T>(params object[] offered) => _parts.Create<T>([.. offered, _machine]);
}
