namespace MiniMilvus.Course;

internal enum LogKind
{
    /// <summary>One record file, for chapters 1 to 4.</summary>
    File,
    Disk,
    Bucket,
    Quorum,
}

/// <summary>The log: each record is one group of messages.</summary>
internal interface ILog : IAppender
{
    /// <summary>Returns the messages that have not been truncated.</summary>
    Task<IReadOnlyList<Message>> OpenAsync();

    Task TruncateAsync(long timestamp);
}

internal sealed class FileLog(IRecordFile file) : ILog
{
    public const string Name = "log";

    public async Task<IReadOnlyList<Message>> OpenAsync() => [.. (await file.RecoverAsync()).SelectMany(Message.Decode)];

    public Task AppendAsync(IReadOnlyList<Message> group) => file.AppendAsync(Message.Encode(group));

    public Task TruncateAsync(long timestamp) => throw new NotSupportedException("a single file cannot lose its beginning");
}

/// <summary>
/// A log made of segments, so that its beginning can be deleted. Each owner starts a new segment and never appends to an older owner's.
/// Every change of the metadata is a compare-and-set, which fails once a newer owner has written there.
/// </summary>
internal sealed class SegmentedLog(long epoch, ITakeover takeover, ISegmentStore store, LogMetadata metadata, Observer observer) : ILog
{
    private const int RecordsPerSegment = 4;
    private readonly Dictionary<string, long> _lastTimestamps = [];
    private readonly SerialQueue _changes = new();
    private LogState _state = new(0, [], null);
    private int _segments;
    private int _length;

    public async Task<IReadOnlyList<Message>> OpenAsync()
    {
        _state = await takeover.TakeOverAsync(epoch);
        var messages = new List<Message>();
        foreach (var (name, length) in _state.Closed)
        {
            messages.AddRange((await store.ReadAsync(name, length)).SelectMany(Message.Decode));
            _lastTimestamps[name] = messages.LastOrDefault()?.Timestamp ?? 0;
        }

        await ChangeAsync(state => state with { Open = NextName() });
        return messages;
    }

    public async Task AppendAsync(IReadOnlyList<Message> group)
    {
        if (_length == RecordsPerSegment)
        {
            await ChangeAsync(state => state.Close(_length) with { Open = NextName() });
            _length = 0;
        }

        _lastTimestamps[_state.Open!] = group[^1].Timestamp;
        observer.Placed(group, _state.Open!, _length);
        await store.AppendAsync(_state.Open!, _length++, Message.Encode(group));
    }

    public async Task TruncateAsync(long timestamp)
    {
        var obsolete = _state.Closed.TakeWhile(segment => _lastTimestamps[segment.Name] <= timestamp).ToList();
        if (obsolete.Count > 0)
        {
            await ChangeAsync(state => state with { Closed = state.Closed.RemoveRange(obsolete) });
        }

        foreach (var (name, length) in obsolete)
        {
            _lastTimestamps.Remove(name);
            await store.DeleteAsync(name, length);
        }
    }

    private string NextName() => $"log-{epoch}.{++_segments}";

    private Task ChangeAsync(Func<LogState, LogState> change) => _changes.RunAsync(async () =>
    {
        var next = change(_state);
        _state = await metadata.TryReplaceAsync(_state, next) ? next : throw new FencedException("another server has changed the metadata");
    });
}
