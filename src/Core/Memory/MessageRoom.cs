using MiniMilvus.Core.Concurrency;

namespace MiniMilvus.Core.Memory;

/// <summary>A <see cref="MemoryQuota"/> for large requests and responses, whose reservations last until their call ends.</summary>
/// <param name="bytesMax">The limit for all messages, including their copies.</param>
/// <param name="call">Returns the share of the current call, or null outside a call.</param>
public sealed class MessageRoom(long bytesMax, Func<MessageRoom.Share?> call)
{
    /// <summary>Messages up to this many bytes need no reservation.</summary>
    public const int SmallBytes = 1 << 20;

    /// <summary>As received or sent, as an object, and as columns.</summary>
    private const int Copies = 3;

    private readonly MemoryQuota _quota = new(bytesMax);

    /// <summary>Never waits and reserves nothing.</summary>
    public static MessageRoom Unbounded { get; } = new(long.MaxValue, static () => null);

    internal long ReservedBytes => _quota.Used;

    /// <summary>Waits until there is memory for a message.</summary>
    public ValueTask EnterAsync(long messageBytes, CancellationToken ct) =>
        messageBytes > SmallBytes && call() is { } share ? share.AddAsync(Copies * messageBytes, ct) : default;

    /// <summary>Releases the memory of the current call early, for a call that continues for a long time.</summary>
    public void Leave() => call()?.Dispose();

    /// <summary>The memory of one call. Disposal releases it, after which the call may reserve again.</summary>
    public sealed class Share(MessageRoom room) : IDisposable
    {
        private readonly AsyncGate _gate = new();
        private Reservation _held = room._quota.Charge();

        public void Dispose() => Interlocked.Exchange(ref _held, room._quota.Charge()).Dispose();

        internal async ValueTask AddAsync(long bytes, CancellationToken ct)
        {
            // Only the first message waits. A call releases nothing until it ends, so waiting again could deadlock.
            var held = _held;
            using var turn = await _gate.EnterAsync(ct);
            held.Absorb(held.Bytes > 0 ? room._quota.Charge(bytes) : await room._quota.ReserveAsync(bytes, ct));
        }
    }
}
