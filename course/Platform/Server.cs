namespace MiniMilvus.Course;

/// <summary>
/// The database: connects the parts that you write. Everything runs on one thread, so other code can run only at an <c>await</c>.
/// <code>
/// write  → ISequencer → IGroupCommit → log → ITailer → IQueryNode ← IProxy ← search
///                                          ↘ ITailer → IDataNode → files, catalog
/// </code>
/// </summary>
internal sealed class Server : IAppender, IGroupCommit
{
    private readonly IMachine _machine;
    private readonly Parts _parts;
    private readonly Observer _observer;
    private readonly ILog _log;
    private readonly TailBuffer _buffer;
    private readonly Tail _queryTail, _dataTail;
    private readonly Catalog _catalog;
    private readonly IGroupCommit _groupCommit;
    private readonly ISequencer _sequencer;
    private readonly ISafeTime _safeTime;
    private readonly IProxy _proxy;
    private readonly IQueryNode _queryNode;
    private readonly IDataNode _dataNode;
    private readonly SerialQueue _flushes = new();
    private bool _isRecovered;

    public Server(IMachine machine, Parts parts, LogKind kind, long epoch, Observer observer)
    {
        (_machine, _parts, _observer) = (machine, parts, observer);
        _log = CreateLog(kind, epoch);
        _buffer = new(observer);
        (_queryTail, _dataTail) = (new(machine, Link.QueryTail, _buffer), new(machine, Link.DataTail, _buffer));
        _catalog = new(machine, Link.DataCatalog, epoch, observer);
        _groupCommit = Create<IGroupCommit>(this);
        _sequencer = Create<ISequencer>(this, new PublishTick(PublishTick));
        _safeTime = Create<ISafeTime>();
        _proxy = Create<IProxy>(_safeTime, new SendSignal(SendSignal), new SearchAt(SearchAt));
        _queryNode = Create<IQueryNode>(
            new SegmentFiles(machine, Link.QueryFiles), new Catalog(machine, Link.QueryCatalog, epoch, observer),
            () => observer.Created(Create<ISegment>()));
        _dataNode = Create<IDataNode>(new SegmentFiles(machine, Link.DataFiles), _catalog, new TruncateLog(TruncateAsync));
    }

    public int GrowingRows => _queryNode.GrowingRows;

    /// <summary>Takes over the log, loads the files, and starts both readers at the checkpoint.</summary>
    public async Task OpenAsync()
    {
        var recovered = await _log.OpenAsync();
        _observer.Opened(recovered);
        _buffer.Publish(recovered);
        _isRecovered = true;
        var checkpoint = (await _catalog.ClaimAsync()).Checkpoint;
        await _queryNode.HandOffAsync();
        _safeTime.Advance(checkpoint);
        Follow(_queryTail, Link.QueryTail, checkpoint, _queryNode.Apply, _safeTime.Advance);
        Follow(_dataTail, Link.DataTail, checkpoint, _dataNode.Apply, _ => { });
    }

    public Task<long> WriteAsync(Message message) => _sequencer.WriteAsync(message);

    public Task<IReadOnlyList<Hit>> SearchAsync(Vector2 query, int limit) => _proxy.SearchAsync(query, limit);

    public Task FlushAsync() => _flushes.RunAsync(async () =>
    {
        await _dataNode.FlushAsync();
        await _queryNode.HandOffAsync();
        _observer.HandedOff(_queryNode);
    });

    Task IGroupCommit.AppendAsync(Message message)
    {
        _observer.Submitting(message);
        var acknowledgment = _groupCommit.AppendAsync(message);
        _observer.Submitted(message, acknowledgment);
        return acknowledgment;
    }

    async Task IAppender.AppendAsync(IReadOnlyList<Message> group)
    {
        group = [.. group];
        _observer.Appending(group);
        try
        {
            await (group.Count == 0 ? Task.CompletedTask : _log.AppendAsync(group));
        }
        catch (Exception e)
        {
            _observer.Appended(group, e);
            throw;
        }

        _observer.Appended(group, null);
        _buffer.Publish(group);
    }

    public static ISegmentStore CreateStore(IMachine machine, Parts parts, LogKind kind) => kind switch
    {
        LogKind.Disk => parts.Create<IDiskSegments>(
            new Disk(machine), (string name) => parts.Create<IRecordFile>(new Disk(machine), name, machine), machine),
        LogKind.Bucket => parts.Create<IObjectSegments>(new Bucket(machine), CreateStore(machine, parts, LogKind.Disk), machine),
        _ => parts.Create<IQuorumSegments>(
            new LogStore[] { new(machine, Link.Store1), new(machine, Link.Store2), new(machine, Link.Store3) },
            CreateStore(machine, parts, LogKind.Bucket), machine),
    };

    private ILog CreateLog(LogKind kind, long epoch)
    {
        if (kind == LogKind.File)
        {
            return new FileLog(Create<IRecordFile>(new Disk(_machine), FileLog.Name));
        }

        var (store, metadata) = (CreateStore(_machine, _parts, kind), new LogMetadata(_machine));
        return new SegmentedLog(epoch, Create<ITakeover>(metadata, store), store, metadata, _observer);
    }

    private void Follow(Tail tail, Link link, long after, Action<Message> apply, Action<long> reached)
    {
        _observer.Reading(link, after);
        _ = WatchAsync(() => Create<ITailer>(tail).RunAsync(after, message =>
        {
            _observer.Delivered(link, message);
            if (message.Operation != Operation.Tick)
            {
                apply(message);
            }

            _observer.Applied();
            reached(message.Timestamp);
        }));
    }

    private void PublishTick(long timestamp)
    {
        // A sequencer that ticks on a timer starts before recovery ends. Its tick would overtake the recovered messages.
        if (_isRecovered)
        {
            _observer.Ticking(timestamp);
            _buffer.Publish([new(Operation.Tick, Timestamp: timestamp)]);
        }
    }

    private void SendSignal() => _ = WatchAsync(async () =>
    {
        try
        {
            await _machine.CallAsync(Link.Signal, "signals the sequencer", () => { });
        }
        catch (IOException)
        {
            return; // Lost. The sender is not told.
        }

        await _sequencer.SignalAsync();
    });

    private IReadOnlyList<Hit> SearchAt(Vector2 query, int limit, long at)
    {
        at = Math.Min(at, long.MaxValue - 1); // A segment may use the largest value for "never".
        _observer.Searching(_queryNode, at);
        return _queryNode.Search(query, limit, at);
    }

    private Task TruncateAsync(long timestamp)
    {
        _observer.Truncating(timestamp);
        _buffer.Trim(Math.Min(timestamp, Math.Min(_queryTail.Position, _dataTail.Position)));
        return _log.TruncateAsync(timestamp);
    }

    private T Create<T>(params object[] offered) => _parts.Create<T>([.. offered, _machine]);

    private async Task WatchAsync(Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (Exception e)
        {
            _observer.Failed(e);
        }
    }
}
