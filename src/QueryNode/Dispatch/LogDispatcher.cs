using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.QueryNode.Channels;

namespace MiniMilvus.QueryNode.Dispatch;

// Four shards on one log. A, B and C are at the tail. D had to wait for memory, and is catching up:
//
//   log    ··· 40  41  42  43  44  45  46  47
//              D   A   D   B   D   A   D   C
//   read 1 ────────────────────────────────►  A B C     the entries of D are skipped
//   read 2 ────────►                          D         joins read 1 when it has reached the tail
//
// Normal operation:
//   1. A shard subscribes at its checkpoint. It joins a read that has skipped none of its messages, or else starts another read.
//   2. A read passes each message to the feed of its shard, which applies it at once on the same thread.
//   3. The other shards are not visited. While its feed is empty, a shard's tSafe is that of its read.
//   4. If a shard is loading or blocked, its messages are queued. When the queues are full, it detaches and later continues at step 1.
//
// Invariants:
//   - A feed receives every message of its shard once and in order, however often it changes reads (T4).
//   - A shard's tSafe never passes a message that it has not applied (Q1).
//   - No read waits for a shard (D6), and the queues and the number of reads are bounded (Q8).

/// <summary>Reads a pchannel once for all of its shards on this node (Q16).</summary>
/// <param name="written">Called before a message of a shard without a feed is skipped. It may subscribe that shard.</param>
internal sealed class LogDispatcher(PChannel channel, ILogReader log, long queuedBytesMax, Action<LogMessage> written)
{
    /// <summary>Further shards that must catch up wait for the next read, and share it.</summary>
    private const int ReadsMax = 3;

    private readonly List<SharedRead> _reads = [];
    private readonly List<ShardFeed> _waiting = [];
    private readonly List<Task> _running = [];
    private long _queuedBytes;
    private int _pauses;

    /// <summary>Guards the dispatcher, its reads and their feeds.</summary>
    public Lock Gate { get; } = new();

    /// <summary>The caller disposes the feed.</summary>
    public ShardFeed Subscribe(VChannel shard, LogPosition from, SafeTime safeTime)
    {
        var feed = new ShardFeed(this, shard, from, safeTime);
        Change(_ => _waiting.Add(feed));
        return feed;
    }

    /// <summary>Leaves new feeds waiting until <see cref="Resume"/>, so that one step gives them all the same read.</summary>
    public void Pause() => Change(_ => _pauses++);

    public void Resume() => Change(_ => _pauses--);

    /// <summary>Waits for the reads. The caller must first dispose all feeds.</summary>
    public Task WhenEndedAsync()
    {
        lock (Gate)
        {
            return Task.WhenAll(_running);
        }
    }

    /// <summary>Counts the bytes that leave a feed's queue. The caller holds <see cref="Gate"/>.</summary>
    public void Dequeued(long bytes) => _queuedBytes -= bytes;

    public void Rejoin(ShardFeed feed) => Change(_ => _waiting.Add(feed));

    public void Remove(ShardFeed feed) => Change(_ =>
    {
        _waiting.Remove(feed);
        feed.Detach();
        feed.Clear();
    });

    /// <summary>Applies a change, and then ends, joins and starts reads as needed. Other code is called only outside the lock.</summary>
    private void Change(Action<List<Action>> change)
    {
        var afterwards = new List<Action>();
        lock (Gate)
        {
            change(afterwards);

            if (_pauses == 0)
            {
                ServeWaiting(afterwards);
            }

            foreach (var unused in _reads.FindAll(r => r.Feeds.Count == 0))
            {
                _reads.Remove(unused);
                afterwards.Add(unused.Stop.Cancel);
            }
        }

        afterwards.ForEach(action => action());
    }

    private void ServeWaiting(List<Action> afterwards)
    {
        // A read that is far behind a shard would delay it, so it is the last resort.
        Join((read, feed) => read.IsAtTail || read.Next >= feed.Next, afterwards);
        while (_waiting.Count > 0 && _reads.Count(r => r.Feeds.Count > 0) < ReadsMax)
        {
            var started = new SharedRead(_waiting.MinBy(f => f.ResumeAt)!.ResumeAt);
            var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _reads.Add(started);
            Join((read, _) => read == started, afterwards);
            _running.RemoveAll(task => task.IsCompleted);
            _running.Add(ended.Task);
            afterwards.Add(() => _ = RunAsync(started, ended));
        }

        Join((_, _) => true, afterwards);
    }

    private void Join(Func<SharedRead, ShardFeed, bool> isSuitable, List<Action> afterwards) => _waiting.RemoveAll(feed =>
    {
        var read = _reads.Where(r => r.CanServe(feed) && isSuitable(r, feed)).MaxBy(r => (r.IsAtTail, r.Feeds.Count));
        if (read is not null)
        {
            feed.Attach(read);
            afterwards.Add(feed.Wake);
        }

        return read is not null;
    });

    private async Task RunAsync(SharedRead read, TaskCompletionSource ended)
    {
        Exception failure = MiniMilvusException.Unavailable($"{channel}: the log ended");
        try
        {
            await Task.Yield();
            await foreach (var next in log.ReadAsync(channel, read.From, read.Stop.Token))
            {
                read.Stop.Token.ThrowIfCancellationRequested(); // The reader never has to wait on a busy log, so it may not notice.
                Dispatch(read, next);
            }
        }
        catch (Exception e)
        {
            failure = e;
        }

        Change(afterwards =>
        {
            _reads.Remove(read);
            foreach (var feed in read.Feeds.Values.ToList())
            {
                // A shard that starts beyond a damaged or truncated part of the log is not affected by it (D6).
                var isBeyond = failure is MiniMilvusException { Kind: ErrorKind.NotFound or ErrorKind.Corrupted }
                    && feed.ResumeAt > read.Next;
                feed.Detach();
                feed.Failure = isBeyond ? null : failure;
                afterwards.Add(feed.Wake);
            }
        });
        ended.SetResult();
    }

    private void Dispatch(SharedRead read, LogEvent next)
    {
        var change = next.Message is { Channel: not null, Body: InsertBody or DeleteBody or DropPartitionBody } message ? message : null;
        if (change is not null && !HasFeed(read, change.Channel!.Value))
        {
            written(change);
        }

        ShardFeed? receiver = null;
        bool reachedTail, mustChange;
        lock (Gate)
        {
            if (change is not null && read.Feeds.TryGetValue(change.Channel!.Value, out var feed) && change.Position >= feed.Next)
            {
                if (feed.IsBusy && _queuedBytes + ShardFeed.BytesOf(change) > queuedBytesMax)
                {
                    feed.Detach();
                }
                else
                {
                    _queuedBytes += ShardFeed.BytesOf(change);
                    (receiver = feed).Enqueue(change);
                }
            }

            reachedTail = next.Message is null && !read.IsAtTail;
            read.Advance(next, change);
            read.SafeTime.AdvanceTo(next.Reached);
            mustChange = reachedTail || read.Feeds.Count == 0 || (next.Message is null && _reads.Count > 1);
        }

        if (receiver is null)
        {
            next.Message?.Buffer?.Release();
        }

        receiver?.Wake();
        if (mustChange)
        {
            Change(afterwards =>
            {
                afterwards.AddRange(reachedTail ? read.Feeds.Values.Select(feed => (Action)feed.Wake) : []);
                Merge();
            });
        }
    }

    private bool HasFeed(SharedRead read, VChannel shard)
    {
        lock (Gate)
        {
            return read.Feeds.ContainsKey(shard);
        }
    }

    /// <summary>Moves the feeds of the reads at the tail to the largest of them.</summary>
    private void Merge()
    {
        var target = _reads.Where(r => r.IsAtTail).MaxBy(r => r.Feeds.Count);
        var others = _reads.Where(r => r.IsAtTail && r != target).SelectMany(r => r.Feeds.Values);
        foreach (var feed in others.Where(f => target!.CanServe(f)).ToList())
        {
            feed.Detach();
            feed.Attach(target!);
        }
    }
}
