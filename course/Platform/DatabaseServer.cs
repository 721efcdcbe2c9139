namespace MiniMilvus.Course;

/// <summary>
/// The process of chapter 14: creates your parts and hands them to your <see cref="IDatabase"/>. The checker runs it on a simulated
/// machine, and the Sentences program on real files.
/// </summary>
internal sealed class DatabaseServer : IChangeLog
{
    private readonly IMachine _machine;
    private readonly Parts _parts;
    private readonly Observer _observer;
    private readonly StreamingNode _log;
    private readonly Random _levels = new(9);
    private IDatabase _database = null!;
    private int _readers;

    public DatabaseServer(IMachine machine, Parts parts, long epoch, Observer observer)
    {
        (_machine, _parts, _observer) = (machine, parts, observer);
        _log = new(machine, parts, LogKind.Disk, epoch, observer);
        Files = new(machine.Values, Vectors, epoch);
    }

    public VectorTable Vectors { get; } = new();

    public SealedFiles Files { get; }

    public async Task OpenAsync(SealPolicy policy)
    {
        await _log.OpenAsync();
        var storage = new SealedStorage(_machine, Files, Link.DataFiles, Link.DataCatalog);
        var dataNode = Create<ILifecycleDataNode>(storage, new OpenSegment(Open), new TruncateLog(_log.TruncateAsync));
        var queryNode = Create<ILifecycleQueryNode>(
            new SealedStorage(_machine, Files, Link.QueryFiles, Link.QueryCatalog), new OpenSegment(Open));
        _database = Create<IDatabase>(
            this, _observer.Created(dataNode), _observer.Created(queryNode), storage, policy, Create<ISafeTime>());
        await _database.OpenAsync();
    }

    public Task<long> InsertAsync(string key, float[] vector) =>
        Vectors.UseAsync(vector, handle => _database.WriteAsync(new(Operation.Insert, key, handle, 0)));

    public Task<long> DeleteAsync(string key) => _database.WriteAsync(new(Operation.Delete, key, default, 0));

    public Task<IReadOnlyList<Hit>> SearchAsync(float[] query, int limit) =>
        Vectors.UseAsync(query, handle => _database.SearchAsync(handle, limit));

    Task<long> IChangeLog.WriteAsync(Change change) => _log.WriteAsync(Vectors.Pack(change));

    void IChangeLog.Follow(long after, Action<Change> apply) =>
        _log.Follow(_readers++ == 0 ? Link.QueryTail : Link.DataTail, after, message =>
        {
            apply(Vectors.Unpack(message));
            _observer.Applied();
        });

    void IChangeLog.Signal() => _log.SendSignal();

    private IIndexedSegment Open(Graph graph)
    {
        Distance distance = Vectors.Distance;
        return Create<IIndexedSegment>(graph, _observer.Created(Create<IGraphIndex>(graph, distance, _levels), graph), distance);
    }

    private T Create<T>(params object[] offered) => _parts.Create<T>([.. offered, _machine]);
}
