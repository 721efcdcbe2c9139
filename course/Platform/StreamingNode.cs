namespace MiniMilvus.Course;

/// <summary>
/// The owner of the log, and the buffer from which its readers are served.
/// <code>
/// write → ISequencer → IGroupCommit → log → buffer → ITailer
/// </code>
/// </summary>
internal sealed class StreamingNode : IAppender, IGroupCommit
{
    private readonly IMachine _machine;
    private readonly Parts _parts;
    private readonly Observer _observer;
    private readonly ILog _log;
    private readonly TailBuffer _buffer;
    private readonly List<Tail> _tails = [];
    private readonly IGroupCommit _groupCommit;
    private readonly ISequencer _sequencer;
    private bool _isRecovered;

    public StreamingNode(IMachine machine, Parts parts, LogKind kind, long epoch, Observer observer)
    {
        (_machine, _parts, _observer) = (machine, parts, observer);
        _log = CreateLog(kind, epoch);
        _buffer = new(observer);
        _groupCommit = Create<IGroupCommit>(this);
        _sequencer = Create<ISequencer>(this, new PublishTick(PublishTick));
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

    /// <summary>Takes over the log and recovers its messages.</summary>
    public async Task OpenAsync()
    {
        var recovered = await _log.OpenAsync();
        _observer.Opened(recovered);
        _buffer.Publish(recovered);
        _isRecovered = true;
    }

    public Task<long> WriteAsync(Message message) => _sequencer.WriteAsync(message);

    /// <summary>Starts a reader, which gets the ticks too.</summary>
    public void Follow(Link link, long after, Action<Message> apply)
    {
        var tail = new Tail(_machine, link, _buffer);
        _tails.Add(tail);
        _observer.Reading(link, after);
        _ = WatchAsync(() => Create<ITailer>(tail).RunAsync(after, message =>
        {
            _observer.Delivered(link, message);
            apply(message);
        }));
    }

    public void SendSignal() => _ = WatchAsync(async () =>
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

    public Task TruncateAsync(long timestamp)
    {
        _observer.Truncating(timestamp);
        _buffer.Trim(Math.Min(timestamp, _tails.Select(tail => tail.Position).DefaultIfEmpty().Min()));
        return _log.TruncateAsync(timestamp);
    }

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

    private ILog CreateLog(LogKind kind, long epoch)
    {
        if (kind == LogKind.File)
        {
            return new FileLog(Create<IRecordFile>(new Disk(_machine), FileLog.Name));
        }

        var (store, metadata) = (CreateStore(_machine, _parts, kind), new LogMetadata(_machine));
        return new SegmentedLog(epoch, Create<ITakeover>(metadata, store), store, metadata, _observer);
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
