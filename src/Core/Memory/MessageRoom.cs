using MiniMilvus.Core.Errors;

namespace MiniMilvus.Core.Memory;

// What clients make a process hold is reserved in four quotas, so that one kind of client cannot starve the others:
//
//   Calls     every open call, with its small messages       full: a new call is rejected at once
//   Messages  larger requests and results, until sent        full: the call waits while others finish, else is rejected
//   Streams   queues, log reads and pages of subscribers     full: the stream waits, and is then ended
//   Waiting   what the waiting calls have in memory already  full: the call is rejected without waiting
//
// A call that waits moves its reservation to Waiting. The calls that it waits for therefore never wait for it, and a call that needs more
// than a whole quota runs alone. Whenever a quota is full, its stalled clients are disconnected.
//
// One rule covers requests, parsed filters, hits, orderings and results: a call reserves their size before or while it allocates them, and
// is rejected as soon as its total would exceed CallBytesMax.

/// <summary>The memory for the calls of clients (Q21). Each call reserves through its <see cref="CallMemory"/>.</summary>
public sealed class MessageRoom
{
    /// <summary>Messages up to this many bytes do not queue behind larger ones.</summary>
    public const int SmallBytes = 64 << 10;

    /// <summary>How much of a request HTTP/2 lets a client send before the server reads it.</summary>
    public const int UnreadBytesMax = 2 << 20;

    /// <summary>The smallest size of a quota other than <see cref="Messages"/>.</summary>
    private const long QuotaBytesMin = 32 << 20;

    private readonly AsyncLocal<CallMemory?> _current = new();
    private readonly HashSet<ClientTransfer> _transfers = [];
    private long _finishedCalls;

    /// <param name="memoryBytes">The memory of the process, of which each quota is a share.</param>
    public MessageRoom(long memoryBytes, TimeProvider time)
    {
        Time = time;
        Calls = new MemoryQuota(Math.Max(memoryBytes / 16, QuotaBytesMin));
        Messages = new MemoryQuota(memoryBytes / 3);
        Streams = new MemoryQuota(Math.Max(memoryBytes / 8, QuotaBytesMin));
        Waiting = new MemoryQuota(Math.Max(memoryBytes / 16, QuotaBytesMin));
    }

    /// <summary>For a process without ports. It has no calls, so it reserves nothing and never reads the clock.</summary>
    public static MessageRoom Unbounded { get; } = new(long.MaxValue, TimeProvider.System);

    /// <summary>How long a call waits for memory while no other call frees any.</summary>
    public static TimeSpan WaitMax { get; } = TimeSpan.FromSeconds(10);

    /// <summary>A call that needs more would not fit even alone.</summary>
    public long CallBytesMax { get; init; } = long.MaxValue;

    /// <summary>A larger message would exceed <see cref="CallBytesMax"/> with its copies.</summary>
    public int RequestBytesMax => int.CreateSaturating(CallBytesMax / CallMemory.Copies);

    /// <summary>The limit on what waiting calls hold, including the unread parts of their requests.</summary>
    public long WaitingBytesMax => Waiting.BytesMax;

    /// <summary>The memory of the call on whose behalf the caller runs.</summary>
    public CallMemory Current => _current.Value ?? CallMemory.None;

    internal TimeProvider Time { get; }

    internal MemoryQuota Calls { get; }

    internal MemoryQuota Messages { get; }

    internal MemoryQuota Streams { get; }

    internal MemoryQuota Waiting { get; }

    /// <summary>How many calls have ended on their own and released memory in <see cref="Messages"/>.</summary>
    internal long FinishedCalls => Volatile.Read(ref _finishedCalls);

    internal long ReservedBytes => Calls.Used + Messages.Used + Streams.Used + Waiting.Used;

    /// <summary>Throws the retriable error unless there is memory for another call.</summary>
    public void RequireRoomForCall()
    {
        if (Calls.IsFull)
        {
            DisconnectStalled(Calls);
            throw Full("open calls", Calls);
        }
    }

    /// <summary>Makes a new call the current one, until the calling method returns.</summary>
    /// <param name="disconnect">Aborts the call and frees its buffers.</param>
    public CallMemory BeginCall(Action disconnect) => _current.Value = new CallMemory(this, Messages, disconnect);

    /// <summary>Begins the part of the current call that streams changes. The call keeps the memory of its request.</summary>
    public CallMemory BeginStream()
    {
        if (_current.Value is not { } call)
        {
            return CallMemory.None;
        }

        return _current.Value = new CallMemory(this, Streams, call.Disconnect);
    }

    internal static MiniMilvusException Full(string purpose, MemoryQuota quota) => MiniMilvusException.Unavailable(
        ErrorReason.RateLimited,
        $"memory for {purpose} is full: {quota.Used >> 20} of {quota.BytesMax >> 20} MiB are reserved; "
        + "retry later, send fewer requests at once, or raise MemoryBytesMax");

    internal MiniMilvusException TooLarge(long neededBytes) => MiniMilvusException.Invalid(
        ErrorReason.MessageTooLarge,
        $"request too large for the server's memory: it needs at least {Math.Ceiling(neededBytes / (double)(1 << 20))} MiB, and one call "
        + $"may use {CallBytesMax >> 20} MiB; send or ask for less at once, or give the server more memory");

    internal void CountFinishedCall() => Interlocked.Increment(ref _finishedCalls);

    internal void Add(ClientTransfer transfer)
    {
        lock (_transfers)
        {
            _transfers.Add(transfer);
        }
    }

    internal void Remove(ClientTransfer transfer)
    {
        lock (_transfers)
        {
            _transfers.Remove(transfer);
        }
    }

    /// <summary>Holds the lock, so that no call can end, and its connection serve another, before it is aborted.</summary>
    internal void DisconnectStalled(MemoryQuota full)
    {
        lock (_transfers)
        {
            foreach (var transfer in _transfers.Where(t => t.IsStalled && (full == Calls || full == t.Call.Quota)).ToList())
            {
                _transfers.Remove(transfer);
                transfer.Call.Disconnect();
            }
        }
    }
}
