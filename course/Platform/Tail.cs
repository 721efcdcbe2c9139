namespace MiniMilvus.Course;

/// <summary>A reader's connection to the log.</summary>
public sealed class Tail
{
    private const int BatchMax = 3;
    private readonly Func<long, Task<IReadOnlyList<Message>>> _read;

    internal Tail(Func<long, Task<IReadOnlyList<Message>>> read) => _read = read;

    internal Tail(IMachine machine, Link link, TailBuffer buffer) => _read = async after =>
    {
        await buffer.WaitAsync(after);
        return await machine.CallAsync(
            link, $"reads the log after t{after}", () => buffer.After(after).Take(BatchMax).ToList(), batch => string.Join(", ", batch));
    };

    /// <summary>The position that the reader last asked for. It needs nothing at or below it.</summary>
    internal long Position { get; private set; }

    /// <summary>
    /// Waits until the log has messages with a timestamp above <paramref name="after"/>, and returns the first few in order. Throws
    /// <see cref="IOException"/> if the request or the reply is lost.
    /// </summary>
    public Task<IReadOnlyList<Message>> ReadAsync(long after) => _read(Position = after);
}

/// <summary>The durable messages and the ticks that the server holds in memory for its readers.</summary>
internal sealed class TailBuffer(Observer observer)
{
    private readonly List<Message> _messages = [];
    private TaskCompletionSource _grown = new();
    private long _end;

    public IEnumerable<Message> After(long timestamp) => _messages.SkipWhile(m => m.Timestamp <= timestamp);

    public void Publish(IEnumerable<Message> messages)
    {
        // A tick at or below the last message promises nothing new.
        foreach (var message in messages.Where(m => m.Timestamp > _end))
        {
            _messages.Add(message);
            _end = message.Timestamp;
            observer.Published(message);
        }

        var grown = _grown;
        _grown = new();
        grown.SetResult();
    }

    public async Task WaitAsync(long after)
    {
        while (_end <= after)
        {
            await _grown.Task;
        }
    }

    public void Trim(long timestamp) => _messages.RemoveAll(m => m.Timestamp <= timestamp);
}
