using System.Runtime.ExceptionServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Proxy.Subscriptions.Reading;

/// <summary>
/// One subscriber's bounded queue of the commits of one pchannel (C4). While the subscriber keeps up, the <see cref="SharedTail"/> fills
/// it. Otherwise the cursor reads the log itself, as fast as the queue drains, until it can attach to the tail again.
/// </summary>
/// <param name="collection">Null selects every message. Such a cursor never attaches.</param>
/// <param name="entryBytesMax">The size limit of a log entry.</param>
/// <param name="memory">Covers the queue and the reads of the log (Q21).</param>
/// <param name="changed">Pulsed when <see cref="Peek"/> may return something new.</param>
internal sealed class ChannelCursor(
    SharedTail tail, ILogReader log, CollectionId? collection, LogPoint start, long bytesMax, int entryBytesMax, CallMemory memory,
    AsyncSignal changed, TimeProvider time)
{
    /// <summary>The objects of a decoded message, which outweigh a small one's bytes.</summary>
    private const int MessageObjectBytes = 1024;

    /// <summary>How long a read continues while other streams wait for memory.</summary>
    private static readonly TimeSpan s_turn = TimeSpan.FromSeconds(1);

    /// <summary>An open read keeps its log segments from being deleted (W12), so a slow subscriber must not keep one open.</summary>
    private static readonly TimeSpan s_readTimeMax = TimeSpan.FromSeconds(10);

    private readonly Queue<Commit> _queue = new();
    private readonly AsyncSignal _drained = new();
    private LogPoint _reached = start;
    private long _bytes;
    private bool _isAttached;
    private ExceptionDispatchInfo? _failure;

    /// <summary>The oldest queued commit, and the point up to which commits have been queued. A failure follows the last commit.</summary>
    public (Commit? Head, LogPoint Reached) Peek()
    {
        lock (tail.Gate)
        {
            if (!_queue.TryPeek(out var head))
            {
                _failure?.Throw();
            }

            return (head, Reached);
        }
    }

    public void Dequeue()
    {
        lock (tail.Gate)
        {
            var commit = _queue.Dequeue();
            _bytes -= commit.Bytes;
            memory.Release(MemoryOf(commit));
            if (!_isAttached && HasRoom)
            {
                _drained.Pulse();
            }
        }
    }

    /// <summary>Releases the queue, once <see cref="RunAsync"/> has returned.</summary>
    public void Clear()
    {
        while (_queue.Count > 0)
        {
            Dequeue();
        }
    }

    /// <summary>Makes the cursor reach a tick even if its log is idle. Returns true if it already has.</summary>
    public bool Request(Timestamp tick)
    {
        lock (tail.Gate)
        {
            if (Reached.Tick < tick)
            {
                tail.Request(tick, changed);
            }

            return Reached.Tick >= tick;
        }
    }

    /// <summary>Called by the tail, which holds the gate.</summary>
    public void Offer(Commit commit)
    {
        if (_bytes < bytesMax && (!IsWanted(commit) || memory.TryAdd(MemoryOf(commit))))
        {
            Accept(commit);
        }
        else
        {
            Detach();
        }
    }

    /// <summary>Hold the gate.</summary>
    public void Detach()
    {
        if (_isAttached)
        {
            (_reached, _isAttached) = (Reached, false);
            tail.Remove(this, collection!.Value);
            _drained.Pulse();
        }
    }

    public async Task RunAsync(CancellationToken ct)
    {
        try
        {
            while (true)
            {
                ct.ThrowIfCancellationRequested(); // A read from memory does not check it.
                var drained = _drained.Next;
                bool isBehind;
                lock (tail.Gate)
                {
                    isBehind = !_isAttached && HasRoom && !TryAttach() && MayReserve(ReadBytes);
                }

                await (isBehind ? CatchUpAsync(ct) : drained.WaitAsync(ct));
            }
        }
        catch (Exception e)
        {
            lock (tail.Gate)
            {
                Detach();
                _failure = ExceptionDispatchInfo.Capture(e);
            }

            changed.Pulse();
        }
    }

    private LogPoint Reached => _isAttached ? _reached.Max(tail.Reached) : _reached;

    private bool HasRoom => _bytes <= bytesMax / 2;

    /// <summary>A read of the log holds one entry, and begins with enough to fill the queue.</summary>
    private long ReadBytes => entryBytesMax + (CallMemory.Copies * bytesMax);

    /// <summary>A commit, and one of its messages at a time as an event and as bytes.</summary>
    private long MemoryOf(Commit commit) =>
        commit.Bytes + ((CallMemory.Copies - 1) * Math.Min(commit.Bytes, entryBytesMax)) + (commit.Messages.Count * MessageObjectBytes);

    /// <summary>Only a cursor with an empty queue waits for memory. Others read ahead if that delays no other stream.</summary>
    private bool MayReserve(long bytes)
    {
        lock (tail.Gate)
        {
            return _queue.Count == 0 || memory.HasRoomFor(bytes);
        }
    }

    private async Task CatchUpAsync(CancellationToken ct)
    {
        await memory.AddAsync(ReadBytes, presentBytes: 0, ct);
        var unused = ReadBytes;
        var began = time.GetTimestamp();
        using var reading = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var expired = Task.Delay(s_readTimeMax, time, reading.Token);
        try
        {
            await foreach (var commit in Commit.ReadAsync(log, tail.Channel, _reached.Position, ReserveAsync, ct))
            {
                var bytes = IsWanted(commit) ? MemoryOf(commit) : 0;
                if (Missing(bytes) > 0 && !MayReserve(Missing(bytes)))
                {
                    return;
                }

                await ReserveAsync(bytes);
                unused -= bytes;
                Task? drained;
                lock (tail.Gate)
                {
                    Accept(commit);
                    if (expired.IsCompleted || (HasRoom && TryAttach()))
                    {
                        return;
                    }

                    drained = _bytes < bytesMax ? null : _drained.Next;
                }

                if (!memory.HasRoomFor(0) && time.GetElapsedTime(began) >= s_turn)
                {
                    return;
                }

                if (drained is not null && await Task.WhenAny(drained, expired) == expired)
                {
                    return;
                }
            }
        }
        finally
        {
            reading.Cancel();
            memory.Release(unused);
        }

        long Missing(long bytes) => Math.Max(0, entryBytesMax + bytes - unused);

        async ValueTask ReserveAsync(long bytes)
        {
            var missing = Missing(bytes);
            if (missing > 0)
            {
                await memory.AddAsync(missing, presentBytes: 0, ct);
                unused += missing;
            }
        }
    }

    private bool TryAttach()
    {
        _isAttached = collection is { } id && tail.TryAttach(this, id, _reached.Tick);
        if (_isAttached)
        {
            changed.Pulse();
        }

        return _isAttached;
    }

    private bool IsWanted(Commit commit)
    {
        var isLoss = commit.Messages is [{ Body: TimeTickBody { ReplacesLostEntry: true } }];
        var isSelected = collection is null || commit.Collection == collection || isLoss;
        return isSelected && commit.Tick > _reached.Tick && commit.Messages.Count > 0;
    }

    /// <summary>The memory of a wanted commit must be reserved.</summary>
    private void Accept(Commit commit)
    {
        if (IsWanted(commit))
        {
            _queue.Enqueue(commit);
            _bytes += commit.Bytes;
        }

        _reached = _reached.Max(commit.End);
        changed.Pulse();
    }
}
