using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Proxy.Subscriptions.Reading;

// A collection on two pchannels:
//
//   pchannel  queued commits  reached
//   A         1003, 1009      1009
//   B         -               1005
//
// 1003 is next, because B has nothing below 1005. 1009 must wait: B may still deliver 1007. If B is idle, the merge asks its owner for
// a tick, as a Strong read does.

/// <param name="Next">The oldest commit, if no other pchannel can deliver an older one.</param>
/// <param name="Complete">Every commit up to this tick has been taken.</param>
/// <param name="Known">Every pchannel has been read up to this tick.</param>
/// <param name="Positions">For each pchannel, a position from which a read finds every commit that has not been taken.</param>
internal readonly record struct MergeState(Commit? Next, Timestamp Complete, Timestamp Known, ImmutableArray<LogPosition> Positions);

/// <summary>Merges the commits of a collection's pchannels in tick order (C1).</summary>
internal sealed class LogMerge : IAsyncDisposable
{
    private readonly AsyncSignal _changed = new();
    private readonly ChannelCursor[] _cursors;
    private readonly BackgroundTask _running;
    private readonly ITimer _timer;
    private volatile bool _isWatermarkDue = true;
    private ChannelCursor? _oldest;

    public LogMerge(
        IReadOnlyList<SharedTail> tails, ILogReader log, CollectionId? collection, Timestamp after, ImmutableArray<LogPosition> positions,
        CallMemory memory, ProxyOptions options, TimeProvider time)
    {
        var bytesMax = options.SubscriberBufferBytes / tails.Count;
        _cursors =
        [
            .. tails.Select((tail, i) => new ChannelCursor(
                tail, log, collection, new(after, positions[i]), bytesMax, options.MessageBytesMax, memory, _changed, time)),
        ];
        _running = new BackgroundTask(ct => Task.WhenAll(_cursors.Select(cursor => cursor.RunAsync(ct))));
        _running.Start();
        _timer = time.CreateTimer(
            _ =>
            {
                _isWatermarkDue = true;
                _changed.Pulse();
            }, null, options.WatermarkInterval, options.WatermarkInterval);
    }

    /// <summary>Completes when the state may have changed. Take it before calling <see cref="Peek"/>.</summary>
    public Task Changed => _changed.Next;

    public MergeState Peek()
    {
        var positions = ImmutableArray.CreateBuilder<LogPosition>(_cursors.Length);
        var (oldest, known) = ((Commit?)null, Timestamp.Max);
        foreach (var cursor in _cursors)
        {
            var (head, reached) = cursor.Peek();
            positions.Add(head?.Start ?? reached.Position);
            known = reached.Tick < known ? reached.Tick : known;
            if (head is not null && (oldest is null || head.Tick < oldest.Tick))
            {
                (oldest, _oldest) = (head, cursor);
            }
        }

        if (oldest is not null && oldest.Tick <= known)
        {
            return new(oldest, new Timestamp(oldest.Tick.Value - 1), known, positions.MoveToImmutable());
        }

        if (oldest is not null)
        {
            Request(oldest.Tick);
        }

        return new(null, known, known, positions.MoveToImmutable());
    }

    /// <summary>Removes the commit that <see cref="Peek"/> returned.</summary>
    public void Take() => _oldest!.Dequeue();

    /// <summary>True once per interval, as soon as the merge is complete beyond <paramref name="last"/>.</summary>
    public bool TakeWatermark(MergeState state, Timestamp last)
    {
        if (_isWatermarkDue && state.Complete > last)
        {
            _isWatermarkDue = false;
            return true;
        }

        if (_isWatermarkDue && state.Next is null)
        {
            Request(last.Plus(1));
        }

        return false;
    }

    public async ValueTask DisposeAsync()
    {
        await _timer.DisposeAsync();
        await _running.DisposeAsync();
        foreach (var cursor in _cursors)
        {
            cursor.Clear();
        }
    }

    /// <summary>Pulses the signal at once if every cursor has reached the tick since the last look.</summary>
    public void Request(Timestamp tick)
    {
        var hasReached = true;
        foreach (var cursor in _cursors)
        {
            hasReached &= cursor.Request(tick);
        }

        if (hasReached)
        {
            _changed.Pulse();
        }
    }
}
