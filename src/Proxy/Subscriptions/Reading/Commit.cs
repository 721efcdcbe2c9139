using System.Runtime.CompilerServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Proxy.Subscriptions.Reading;

/// <summary>A read from <paramref name="Position"/> finds every commit above <paramref name="Tick"/>.</summary>
internal readonly record struct LogPoint(Timestamp Tick, LogPosition Position)
{
    public LogPoint Max(LogPoint other) => new(Timestamp.Later(Tick, other.Tick), Position > other.Position ? Position : other.Position);
}

/// <summary>The messages of one append, which become visible at one tick. A tick that was not stored has no messages.</summary>
internal sealed record Commit(LogPoint End, IReadOnlyList<LogMessage> Messages)
{
    public Timestamp Tick => End.Tick;

    public LogPosition Start => Messages[0].ResumePosition;

    public CollectionId? Collection { get; } = Messages is [{ Channel: { } shard }, ..] ? shard.Collection : null;

    public long Bytes => field > 0 ? field : field = Messages.Sum(m => (long)MessageCodec.EncodedBytes(m));

    public static async IAsyncEnumerable<Commit> ReadAsync(
        ILogReader log, PChannel channel, LogPosition from, Func<long, ValueTask>? reserve, [EnumeratorCancellation] CancellationToken ct)
    {
        List<LogMessage> open = [];
        await foreach (var (message, tick) in log.ReadAsync(channel, from, reserve, ct))
        {
            if (open.Count > 0 && message?.CommitTick != open[0].CommitTick)
            {
                yield return new Commit(new(open[0].CommitTick, from), open);
                open = [];
            }

            if (message is null)
            {
                // The tick's own position is not used: it can be past messages that have not been delivered yet.
                yield return new Commit(new(tick.Tick, from), []);
                continue;
            }

            from = message.Position.Next;
            if (message.Transaction == Timestamp.Zero)
            {
                yield return new Commit(new(message.CommitTick, from), [message]);
            }
            else
            {
                open.Add(message);
            }
        }
    }
}
