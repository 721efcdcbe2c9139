using MiniMilvus.Core;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Proxy.Subscriptions.Reading;

/// <summary>
/// The one reader of a pchannel's tail in this proxy. It hands each commit to the cursors of that collection and wakes no other, so the
/// subscribers of an idle collection cost a busy neighbor nothing. It never waits for a cursor: a full one is detached (C4).
/// </summary>
internal sealed class SharedTail(
    PChannel channel, ILogReader log, IStreamingClient streaming, ITimestampOracle oracle, TimeProvider time, ILogger logger)
{
    private static readonly TimeSpan s_retryPause = TimeSpan.FromMilliseconds(500);

    private readonly Dictionary<CollectionId, List<ChannelCursor>> _attached = [];
    private readonly Dictionary<CollectionId, Timestamp> _lastCommits = [];
    private readonly HashSet<AsyncSignal> _waiting = [];
    private readonly AsyncSignal _requested = new();
    private readonly AsyncSignal _opened = new();
    private Timestamp _wanted;
    private Exception? _failure;

    /// <summary>The tail knows every commit above this tick. Null while it is not reading.</summary>
    private Timestamp? _since;

    public PChannel Channel => channel;

    /// <summary>Guards the tail and its cursors.</summary>
    public Lock Gate { get; } = new();

    public LogPoint Reached { get; private set; }

    public Task RunAsync(CancellationToken ct) => Task.WhenAll(RetryAsync(FollowAsync, ct), RetryAsync(SignalAsync, ct));

    /// <summary>A position that precedes every commit whose tick is allocated after this call.</summary>
    public async ValueTask<LogPosition> PositionAsync(CancellationToken ct)
    {
        while (true)
        {
            var opened = _opened.Next;
            lock (Gate)
            {
                if (_since is not null)
                {
                    return Reached.Position;
                }

                if (_failure is MiniMilvusException { Kind: ErrorKind.Corrupted } damage)
                {
                    throw MiniMilvusException.Corrupted(damage.Message, damage);
                }
            }

            await opened.WaitAsync(ct);
        }
    }

    /// <summary>Succeeds if the collection has no commit between <paramref name="reached"/> and the tail. Hold the gate.</summary>
    public bool TryAttach(ChannelCursor cursor, CollectionId collection, Timestamp reached)
    {
        if (_since is not { } since || reached < since || reached < _lastCommits.GetValueOrDefault(collection))
        {
            return false;
        }

        _attached.TryAdd(collection, []);
        _attached[collection].Add(cursor);
        return true;
    }

    /// <summary>Hold the gate.</summary>
    public void Remove(ChannelCursor cursor, CollectionId collection)
    {
        if (_attached.TryGetValue(collection, out var cursors) && cursors.Remove(cursor) && cursors.Count == 0)
        {
            _attached.Remove(collection);
        }
    }

    /// <summary>Asks the owner for a tick, as a Strong read does, and pulses the signal at the next progress. Hold the gate.</summary>
    public void Request(Timestamp tick, AsyncSignal progress)
    {
        _waiting.Add(progress);
        Request(tick);
    }

    private void Request(Timestamp tick)
    {
        if (tick > _wanted)
        {
            _wanted = tick;
            _requested.Pulse();
        }
    }

    private async Task FollowAsync(CancellationToken ct)
    {
        try
        {
            var end = (await log.ReadAsync(channel, LogPosition.Max, ct).FirstAsync(ct)).Tick.Confirmed;
            var now = (await oracle.AllocateTimestampsAsync(1, ct)).First;
            lock (Gate)
            {
                (_since, Reached, _failure) = (now, new LogPoint(now, end), null);
                Request(now); // Cursors that catch up attach when they see this tick.
            }

            _opened.Pulse();
            await foreach (var commit in Commit.ReadAsync(log, channel, end, reserve: null, ct))
            {
                Dispatch(commit);
            }
        }
        catch (Exception e) when (!ct.IsCancellationRequested)
        {
            lock (Gate)
            {
                (_since, _failure) = (null, e);
                _attached.Values.SelectMany(cursors => cursors).ToList().ForEach(cursor => cursor.Detach());
            }

            _opened.Pulse();
            throw;
        }
    }

    private void Dispatch(Commit commit)
    {
        lock (Gate)
        {
            if (commit.Collection is { } collection)
            {
                _lastCommits[collection] = commit.Tick;
                var cursors = _attached.GetValueOrDefault(collection);
                for (var i = (cursors?.Count ?? 0) - 1; i >= 0; i--) // Backwards, because a full cursor removes itself.
                {
                    cursors![i].Offer(commit);
                }

                if (commit.Messages[^1].Body is DropCollectionBody)
                {
                    _since = Timestamp.Later(_since!.Value, commit.Tick);
                    _lastCommits.Clear();
                }
            }

            Reached = Reached.Max(commit.End);
            foreach (var signal in _waiting)
            {
                signal.Pulse();
            }

            _waiting.Clear();
        }
    }

    /// <summary>One signal at a time serves all subscribers.</summary>
    private async Task SignalAsync(CancellationToken ct)
    {
        for (var granted = Timestamp.Zero; ;)
        {
            var requested = _requested.Next;
            Timestamp wanted;
            lock (Gate)
            {
                wanted = _wanted;
            }

            if (wanted > granted)
            {
                granted = await streaming.SignalAsync(channel, wanted, ct);
            }
            else
            {
                await requested.WaitAsync(ct);
            }
        }
    }

    private async Task RetryAsync(Func<CancellationToken, Task> loop, CancellationToken ct)
    {
        while (!ct.IsCancellationRequested)
        {
            try
            {
                await loop(ct);
            }
            catch (Exception e)
            {
                if (!ct.IsCancellationRequested)
                {
                    Log.SubscriptionStepFailed(logger, $"following {channel}", e.Message);
                    await Task.WhenAny(Task.Delay(s_retryPause, time, ct));
                }
            }
        }
    }
}
