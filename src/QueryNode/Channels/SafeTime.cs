using MiniMilvus.Core.Time;

namespace MiniMilvus.QueryNode.Channels;

/// <summary>
/// A shard's tSafe: the timestamp up to which this node has applied every write. <see cref="ShardRunner"/> advances it with each message.
/// Between messages it follows the time of the shard's log read, so a tick (T1) costs nothing unless a search waits for it.
/// </summary>
internal sealed class SafeTime
{
    private readonly Lock _gate = new();
    private readonly LinkedList<Waiter> _waiters = new();
    private ulong _value;
    private Exception? _failure;

    private volatile SafeTime? _followed;

    /// <summary>Those that follow this time and have waiters.</summary>
    private HashSet<SafeTime>? _followers;

    /// <remarks>The followed time counts only if it is still followed afterwards. Otherwise it may have passed a queued message.</remarks>
    public Timestamp Value => _followed is { } log && log.Value is var shared && _followed == log
        ? Timestamp.Later(shared, new(Volatile.Read(ref _value)))
        : new(Volatile.Read(ref _value));

    public void AdvanceTo(Timestamp tick)
    {
        if (tick.Value > Volatile.Read(ref _value))
        {
            Raise(tick);
            Release();
        }
    }

    /// <summary>
    /// Advances with another time from now on or, if that is null, stops here. The other time must not advance meanwhile.
    /// </summary>
    public void Follow(SafeTime? log)
    {
        if (_followed != log)
        {
            Raise(Value);
            _followed = log;
            Release();
        }
    }

    /// <summary>Waits until tSafe ≥ <paramref name="guarantee"/>. Completes synchronously if it already is.</summary>
    public ValueTask WaitAsync(Timestamp guarantee, CancellationToken ct) =>
        Value >= guarantee ? ValueTask.CompletedTask : new ValueTask(WaitSlowAsync(guarantee, ct));

    /// <summary>Called when the shard closes. Fails all current and future waits for timestamps that have not been reached.</summary>
    public void Fail(Exception failure)
    {
        lock (_gate)
        {
            _failure ??= failure;
            foreach (var waiter in _waiters)
            {
                waiter.Completion.TrySetException(failure);
            }

            _waiters.Clear();
        }
    }

    private void Raise(Timestamp tick)
    {
        lock (_gate)
        {
            Volatile.Write(ref _value, Math.Max(_value, tick.Value));
        }
    }

    /// <summary>Completes the waits that have been reached, here and in the followers.</summary>
    private void Release()
    {
        HashSet<SafeTime>? followers;
        lock (_gate)
        {
            if (_waiters.Count > 0 && _followed is { } log)
            {
                lock (log._gate) // Before the value is read, so that no advance is missed.
                {
                    (log._followers ??= []).Add(this);
                }
            }

            for (var (node, reached) = (_waiters.First, Value); node is not null;)
            {
                var next = node.Next;
                if (node.Value.Guarantee <= reached)
                {
                    _waiters.Remove(node);
                    node.Value.Completion.TrySetResult();
                }

                node = next;
            }

            (followers, _followers) = (_followers, null);
        }

        foreach (var follower in followers ?? Enumerable.Empty<SafeTime>())
        {
            follower.Release();
        }
    }

    private async Task WaitSlowAsync(Timestamp guarantee, CancellationToken ct)
    {
        LinkedListNode<Waiter> node;
        lock (_gate)
        {
            if (Value >= guarantee)
            {
                return;
            }

            if (_failure is not null)
            {
                throw _failure;
            }

            node = _waiters.AddLast(new Waiter(guarantee, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)));
        }

        try
        {
            Release();
            using var cancel = ct.UnsafeRegister(
                static (state, token) => ((TaskCompletionSource)state!).TrySetCanceled(token), node.Value.Completion);
            await node.Value.Completion.Task;
        }
        finally
        {
            lock (_gate)
            {
                if (node.List is not null)
                {
                    _waiters.Remove(node);
                }
            }
        }
    }

    private readonly record struct Waiter(Timestamp Guarantee, TaskCompletionSource Completion);
}
