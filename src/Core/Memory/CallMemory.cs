using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Core.Memory;

/// <summary>
/// What one call has reserved in the <see cref="MessageRoom"/>. It is thread-safe. Once disposed, it grants everything and reserves
/// nothing, so background work that a call has started is not affected by it. A reservation that would take the call above
/// <see cref="MessageRoom.CallBytesMax"/> is rejected without waiting, with an error that is not retriable.
/// </summary>
public sealed class CallMemory : IDisposable
{
    /// <summary>A message is in memory as received or sent, as an object, and as columns.</summary>
    internal const int Copies = 3;

    /// <summary>The rows of a write are copied five more times on their way through the log, and each has objects of its own.</summary>
    private const int RequestCopies = 9;

    /// <summary>The call's own objects, and the end of its response, which the transport may hold a little longer.</summary>
    internal const int OverheadBytes = 16 << 10;

    private readonly Lock _lock = new();
    private readonly MessageRoom _room;
    private readonly Reservation _small;
    private readonly Reservation _large;
    private readonly Action _disconnect;
    private AsyncGate? _waits;

    /// <summary>The size of <see cref="_large"/>, except during a wait, when that is empty.</summary>
    private long _bytes;

    /// <summary>The part of <see cref="_bytes"/> that <see cref="ReleaseMessages"/> releases.</summary>
    private long _messageBytes;

    /// <summary>What is reserved but not in use. The next reservations take it first.</summary>
    private long _advanceBytes;

    /// <summary>What the call is waiting for.</summary>
    private long _awaitedBytes;

    private bool _isWaiting;
    private volatile bool _isDisconnected;
    private volatile bool _isDisposed;

    internal CallMemory(MessageRoom room, MemoryQuota quota, Action disconnect)
    {
        _room = room;
        _small = room.Calls.Charge(OverheadBytes);
        _large = quota.Charge();
        Quota = quota;
        _disconnect = disconnect;
    }

    /// <summary>For work outside any call.</summary>
    public static CallMemory None { get; } = CreateDisposed();

    internal MemoryQuota Quota { get; }

    internal long MessageBytes => Volatile.Read(ref _messageBytes);

    private bool IsStream => Quota == _room.Streams;

    private bool IsAlone => _bytes > 0 && Quota.Used == _bytes;

    private long ReservedBytes => _messageBytes + _awaitedBytes + _small.Bytes;

    /// <summary>Reserves memory until the call ends. Throws the retriable error if other calls keep it.</summary>
    /// <param name="presentBytes">The part that is allocated already, and stays while the call waits.</param>
    public ValueTask ReserveAsync(long bytes, long presentBytes, CancellationToken ct)
    {
        if (_isDisposed || bytes == 0)
        {
            return default;
        }

        var missing = UseAdvance(bytes);
        return missing == 0 || TryAddSmall(missing) ? default : AddMessageAsync(missing, presentBytes, ct);
    }

    /// <summary>Reserves memory for a message and its copies.</summary>
    /// <param name="presentBytes">What the message takes already, and keeps while the call waits.</param>
    public ValueTask ReserveMessageAsync(long messageBytes, long presentBytes, CancellationToken ct) =>
        ReserveAsync(Copies * messageBytes, presentBytes, ct);

    /// <summary>Reserves memory for a message that has not been built yet.</summary>
    public ValueTask ReserveMessageAsync(long messageBytes, CancellationToken ct) => ReserveMessageAsync(messageBytes, 0, ct);

    /// <summary>
    /// Reserves memory for a request that has not been read, and in advance what its handler usually needs. Once it has been read, a
    /// large request could not wait for more.
    /// </summary>
    public async ValueTask ReserveRequestAsync(long requestBytes, long presentBytes, CancellationToken ct)
    {
        RequireFits(Copies * requestBytes);
        await ReserveInAdvanceAsync(RequestCopies * requestBytes, presentBytes, ct);
        await ReserveMessageAsync(requestBytes, ct);
    }

    /// <summary>Waits for the client to send a request.</summary>
    public ClientTransfer? BeginReceive() => _isDisposed ? null : new ClientTransfer(_room, this);

    /// <summary>Waits until the transport has sent a response, and counts it even if nothing was reserved for it.</summary>
    /// <param name="sending">The write, which has begun.</param>
    public async Task SendAsync(Task sending, long bytes)
    {
        if (sending.IsCompleted || _isDisposed)
        {
            await sending;
            return;
        }

        // The response exists as an object and as bytes, so it cannot wait. If it does not fit, it keeps new calls out instead.
        var missing = Math.Max(0, (2 * bytes) - _small.Bytes - _large.Bytes);
        using var rest = Quota.TryReserve(missing) ?? _room.Calls.Charge(missing);
        using var transfer = new ClientTransfer(_room, this) { Bytes = bytes };
        await sending;
    }

    public void Dispose()
    {
        if (_large.Bytes > 0 && !IsStream && !_isDisconnected)
        {
            _room.CountFinishedCall();
        }

        _isDisposed = true;
        _small.Dispose();
        _large.Dispose();
    }

    internal void Disconnect()
    {
        _isDisconnected = true;
        _disconnect();
    }

    /// <summary>
    /// Reserves memory so that the next reservations need not wait at a worse moment. The size is only an estimate, so it is cut down to
    /// what the call may have instead of being rejected.
    /// </summary>
    internal async ValueTask ReserveInAdvanceAsync(long bytes, long presentBytes, CancellationToken ct)
    {
        bytes = Math.Min(bytes, _room.CallBytesMax - ReservedBytes);
        if (_isDisposed || bytes <= 0)
        {
            return;
        }

        if (!TryAddSmall(bytes))
        {
            await AddMessageAsync(bytes, presentBytes, ct);
        }

        KeepInAdvance(bytes);
    }

    /// <summary>Like <see cref="ReserveAsync"/>, for a step that cannot wait.</summary>
    internal void Reserve(long bytes)
    {
        if (_isDisposed)
        {
            return;
        }

        var missing = UseAdvance(bytes);
        if (missing > 0 && !TryAdd(missing))
        {
            _room.DisconnectStalled(Quota);
            throw Full();
        }

        lock (_lock)
        {
            _messageBytes += missing;
        }
    }

    /// <summary>Leaves reserved memory that is not in use to the next reservations.</summary>
    internal void KeepInAdvance(long bytes)
    {
        if (_isDisposed)
        {
            return;
        }

        lock (_lock)
        {
            _advanceBytes += bytes;
        }
    }

    /// <summary>Releases the memory of all messages so far. A stream calls it when it has sent them.</summary>
    internal void ReleaseMessages()
    {
        if (_isDisposed)
        {
            return;
        }

        lock (_lock)
        {
            Release(_messageBytes);
            _messageBytes = 0;
            _advanceBytes = 0;
            _small.Resize(OverheadBytes);
        }
    }

    /// <summary>Releases the messages that were reserved since <see cref="MessageBytes"/> had the given value.</summary>
    internal void ReleaseMessagesSince(long messageBytes)
    {
        lock (_lock)
        {
            var bytes = Math.Max(0, _messageBytes - messageBytes);
            _messageBytes -= bytes;
            _advanceBytes = Math.Max(0, _advanceBytes - bytes);
            Release(bytes);
        }
    }

    /// <summary>Whether more bytes are available without delaying another call.</summary>
    internal bool HasRoomFor(long bytes)
    {
        if (_isDisposed)
        {
            return true;
        }

        lock (_lock)
        {
            return !Quota.IsWaitedFor && (IsAlone || bytes <= Quota.BytesMax - Quota.Used);
        }
    }

    /// <summary>Reserves bytes until <see cref="Release"/> if they fit now, even if other calls are waiting.</summary>
    internal bool TryAdd(long bytes)
    {
        if (_isDisposed)
        {
            return true;
        }

        lock (_lock)
        {
            if (_isWaiting)
            {
                return false;
            }

            if (IsAlone)
            {
                _large.Add(bytes);
            }
            else if (!_large.TryAdd(bytes))
            {
                return false;
            }

            _bytes += bytes;
            return true;
        }
    }

    /// <summary>Reserves bytes until <see cref="Release"/>. A call that holds memory goes first, because its end frees that too.</summary>
    internal ValueTask AddAsync(long bytes, long presentBytes, CancellationToken ct) =>
        TryAddInTurn(bytes) ? default : WaitAsync(bytes, presentBytes, ct);

    internal void Release(long bytes)
    {
        if (_isDisposed)
        {
            return;
        }

        lock (_lock)
        {
            _bytes -= bytes;
            if (!_isWaiting)
            {
                _large.Resize(_bytes);
            }
        }
    }

    private static CallMemory CreateDisposed()
    {
        var none = new CallMemory(MessageRoom.Unbounded, MessageRoom.Unbounded.Messages, static () => { });
        none.Dispose();
        return none;
    }

    /// <summary>Throws unless the call could ever have this much more memory.</summary>
    private void RequireFits(long bytes)
    {
        lock (_lock)
        {
            var needed = ReservedBytes - _advanceBytes + bytes;
            if (needed > _room.CallBytesMax)
            {
                throw _room.TooLarge(needed);
            }
        }
    }

    /// <returns>The bytes that the advance does not cover.</returns>
    private long UseAdvance(long bytes)
    {
        lock (_lock)
        {
            RequireFits(bytes);
            var advanced = Math.Min(bytes, _advanceBytes);
            _advanceBytes -= advanced;
            return bytes - advanced;
        }
    }

    /// <summary>Small messages leave half of their quota to new calls, which cannot wait.</summary>
    private bool TryAddSmall(long bytes) =>
        bytes <= RequestCopies * MessageRoom.SmallBytes && _room.Calls.Used < _room.Calls.BytesMax / 2 && _small.TryAdd(bytes);

    private bool TryAddInTurn(long bytes) => (_large.Bytes > 0 || !Quota.IsWaitedFor || _isDisposed) && TryAdd(bytes);

    private async ValueTask AddMessageAsync(long bytes, long presentBytes, CancellationToken ct)
    {
        Interlocked.Add(ref _awaitedBytes, bytes);
        try
        {
            await AddAsync(bytes, presentBytes, ct);
            lock (_lock)
            {
                _messageBytes += bytes;
            }
        }
        finally
        {
            Interlocked.Add(ref _awaitedBytes, -bytes);
        }
    }

    /// <summary>A call keeps waiting while others finish. A stream does not, because those before it may never end.</summary>
    private async ValueTask WaitAsync(long bytes, long presentBytes, CancellationToken ct)
    {
        _room.DisconnectStalled(Quota);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var waiting = WaitInTurnAsync(bytes, presentBytes, stop.Token);
        while (true)
        {
            var finished = _room.FinishedCalls;
            using var period = new CancellationTokenSource();
            await Task.WhenAny(waiting, Task.Delay(MessageRoom.WaitMax, _room.Time, period.Token));
            period.Cancel();
            if (waiting.IsCompleted)
            {
                break;
            }

            if (IsStream || finished == _room.FinishedCalls)
            {
                stop.Cancel();
            }

            _room.DisconnectStalled(Quota);
        }

        try
        {
            await waiting;
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            throw Full();
        }
    }

    private async Task WaitInTurnAsync(long bytes, long presentBytes, CancellationToken ct)
    {
        using var turn = await LazyInitializer.EnsureInitialized(ref _waits, static () => new AsyncGate()).EnterAsync(ct);
        if (!TryAddInTurn(bytes))
        {
            await QueueAsync(bytes, presentBytes, ct);
        }
    }

    /// <summary>Moves the call's memory to the waiting quota, and queues for all of it again, plus the new bytes.</summary>
    private async ValueTask QueueAsync(long bytes, long presentBytes, CancellationToken ct)
    {
        using var waiting = _room.Waiting.Charge();
        long held;
        lock (_lock)
        {
            held = _bytes;
            if (held + presentBytes > 0 && !waiting.TryAdd(held + presentBytes))
            {
                throw Full();
            }

            _isWaiting = true;
            _large.Resize(0);
        }

        var added = 0L;
        try
        {
            _large.Absorb(await Quota.ReserveAsync(held + bytes, ct));
            added = bytes;
        }
        finally
        {
            lock (_lock)
            {
                _bytes += added;
                _isWaiting = false;
                _large.Resize(_bytes);
            }
        }
    }

    private MiniMilvusException Full() => MessageRoom.Full(IsStream ? "streams" : "requests and results", Quota);
}
