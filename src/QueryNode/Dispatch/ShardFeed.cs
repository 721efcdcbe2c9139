using MiniMilvus.Core;
using MiniMilvus.Core.Messages;
using MiniMilvus.QueryNode.Channels;

namespace MiniMilvus.QueryNode.Dispatch;

/// <summary>
/// The inserts, deletes and partition drops of one shard, in log order. It also advances the shard's tSafe. The shard uses
/// <see cref="NextAsync"/> and <see cref="Needed"/>; the other members belong to the <see cref="LogDispatcher"/> and need its lock.
/// </summary>
internal sealed class ShardFeed(LogDispatcher dispatcher, VChannel shard, LogPosition from, SafeTime safeTime) : IDisposable
{
    private const long MessageBytes = 400;

    private readonly Queue<LogMessage> _queue = [];
    private (LogPosition Next, LogPosition ResumeAt) _detachedAt = (from, from);
    private SharedRead? _read;
    private LogPosition? _applying;
    private TaskCompletionSource? _waiter;
    private bool _isDetached;
    private bool _hasCaughtUp;

    public VChannel Shard => shard;

    public LogPosition From { get; } = from;

    /// <summary>Every message of the shard below this position has been queued.</summary>
    public LogPosition Next => _read?.Next > _detachedAt.Next ? _read.Next : _detachedAt.Next;

    public LogPosition ResumeAt => _read?.Next > _detachedAt.Next ? _read.ResumeAt : _detachedAt.ResumeAt;

    /// <summary>Whether a new message would have to wait behind another.</summary>
    public bool IsBusy => _queue.Count > 0 || _applying is not null;

    /// <summary>Why its read ended. The shard sees it after the queued messages.</summary>
    public Exception? Failure { get; set; }

    /// <summary>The oldest position that the shard has not applied.</summary>
    public LogPosition Needed
    {
        get
        {
            lock (dispatcher.Gate)
            {
                return _applying ?? (_queue.TryPeek(out var first) ? first.ResumePosition : ResumeAt);
            }
        }
    }

    public static long BytesOf(LogMessage message) =>
        MessageBytes + message.Body switch { InsertBody insert => insert.Bytes, DeleteBody delete => delete.Keys.Bytes, _ => 0 };

    /// <summary>Declares the previous message applied, and waits for the next.</summary>
    /// <returns>Null once, when the shard first reaches the tail of the log.</returns>
    public async ValueTask<LogMessage?> NextAsync(CancellationToken ct)
    {
        while (true)
        {
            ct.ThrowIfCancellationRequested();
            TaskCompletionSource waiter;
            bool mustRejoin;
            lock (dispatcher.Gate)
            {
                if (_queue.TryDequeue(out var message))
                {
                    dispatcher.Dequeued(BytesOf(message));
                    _applying = message.ResumePosition;
                    return message;
                }

                _applying = null;
                safeTime.Follow(_read?.SafeTime);
                if (Failure is not null)
                {
                    System.Runtime.ExceptionServices.ExceptionDispatchInfo.Throw(Failure);
                }

                if (!_hasCaughtUp && _read is { IsAtTail: true })
                {
                    _hasCaughtUp = true;
                    return null;
                }

                // It continues on the thread that wakes it, which saves a thread switch for each message.
                (waiter, mustRejoin, _isDetached) = (_waiter = new TaskCompletionSource(), _isDetached, false);
            }

            if (mustRejoin)
            {
                dispatcher.Rejoin(this);
            }

            using var cancellation = ct.UnsafeRegister(static feed => ((ShardFeed)feed!).Wake(), this);
            await waiter.Task;
        }
    }

    public void Dispose() => dispatcher.Remove(this);

    public void Attach(SharedRead read)
    {
        (_read, _isDetached) = (read, false);
        read.Feeds.Add(shard, this);
        safeTime.Follow(IsBusy ? null : read.SafeTime);
    }

    public void Detach()
    {
        safeTime.Follow(null);
        _detachedAt = (Next, ResumeAt);
        _read?.Feeds.Remove(shard);
        (_read, _isDetached) = (null, true);
    }

    public void Enqueue(LogMessage message)
    {
        safeTime.Follow(null);
        _queue.Enqueue(message);
    }

    public void Clear()
    {
        dispatcher.Dequeued(_queue.Sum(BytesOf));
        _queue.Clear();
    }

    /// <summary>Makes a waiting shard check the feed again. Call it without the lock, because the shard runs on this thread.</summary>
    public void Wake()
    {
        TaskCompletionSource? waiter;
        lock (dispatcher.Gate)
        {
            (waiter, _waiter) = (_waiter, null);
        }

        waiter?.SetResult();
    }
}
