using MiniMilvus.Core;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.QueryNode.Channels;

namespace MiniMilvus.QueryNode.Dispatch;

/// <summary>One read of a log, and the feeds that it supplies. Guarded by the lock of its <see cref="LogDispatcher"/>.</summary>
internal sealed class SharedRead(LogPosition from)
{
    /// <summary>The position of each shard's latest insert or delete.</summary>
    private readonly Dictionary<VChannel, LogPosition> _lastChange = [];

    /// <summary>No message from here on has been missed. A read from the beginning learns it from its first message.</summary>
    private LogPosition _completeFrom = from == LogPosition.Beginning ? LogPosition.Max : from;

    public LogPosition From { get; } = from;

    /// <summary>It has no timer and no link, so it need not be disposed.</summary>
    public CancellationTokenSource Stop { get; } = new();

    public Dictionary<VChannel, ShardFeed> Feeds { get; } = [];

    /// <summary>Every message up to this time has been passed to its feed.</summary>
    public SafeTime SafeTime { get; } = new();

    /// <summary>The position after the last message.</summary>
    public LogPosition Next { get; private set; } = from;

    /// <summary>Where another read can continue this one. It lies before <see cref="Next"/> within a transaction (T3).</summary>
    public LogPosition ResumeAt { get; private set; } = from;

    /// <summary>Whether it has received a tick, which only the owner of the log sends.</summary>
    public bool IsAtTail { get; private set; }

    /// <summary>Whether all messages that the feed still needs are yet to come.</summary>
    public bool CanServe(ShardFeed feed) => !Feeds.ContainsKey(feed.Shard)
        && (feed.Next == LogPosition.Beginning ? From == LogPosition.Beginning : _completeFrom <= feed.Next)
        && !(_lastChange.TryGetValue(feed.Shard, out var last) && last >= feed.Next);

    /// <param name="change">The event's message, if it changes rows.</param>
    public void Advance(LogEvent next, LogMessage? change)
    {
        IsAtTail |= next.Message is null;
        if (next.Message is not { } message)
        {
            return;
        }

        _completeFrom = LogPosition.Min(_completeFrom, message.ResumePosition);
        (Next, ResumeAt) = (message.Position.Next, message.Transaction.Value == 0 ? message.Position.Next : message.ResumePosition);
        if (change?.Channel is { } shard)
        {
            _lastChange[shard] = message.Position;
        }
        else if (message is { Channel: { } dropped, Body: DropCollectionBody })
        {
            _lastChange.Remove(dropped);
        }
    }
}
