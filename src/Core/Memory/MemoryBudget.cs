using System.Collections.Immutable;
using MiniMilvus.Core.Concurrency;

namespace MiniMilvus.Core.Memory;

/// <summary>
/// How full the memory of a process is. Writes are slowed above <see cref="SlowFrom"/> and refused at 1, while reads go on; whoever can
/// free memory is told and does. A part with a limit of its own (growing segments, say) counts as well: the fullest part decides.
/// </summary>
public sealed class MemoryBudget
{
    /// <summary>Fullness above which writes are slowed.</summary>
    public const double SlowFrom = 0.75;

    /// <summary>For tests, and for processes that hold nothing.</summary>
    public static MemoryBudget Unbounded => new(long.MaxValue, static () => 0);

    private readonly Func<long> _usedBytes;
    private ImmutableArray<Func<double>> _parts = [];
    private ImmutableArray<AsyncSignal> _relief = [];
    private long _reservedBytes;

    /// <param name="bytesMax">What the process may keep.</param>
    /// <param name="usedBytes">What it keeps now.</param>
    public MemoryBudget(long bytesMax, Func<long> usedBytes) => (BytesMax, _usedBytes) = (bytesMax, usedBytes);

    public long BytesMax { get; }

    /// <summary>Where large messages wait until there is memory for them.</summary>
    public MessageRoom Messages { get; init; } = MessageRoom.Unbounded;

    /// <summary>Called with the size of a large structure that has just become garbage, such as the rows of a flushed segment.</summary>
    public Action<long> Released { get; init; } = static _ => { };

    public long UsedBytes => _usedBytes();

    /// <summary>The total of all reservations: the engine's own memory, managed and native, without that of a host program.</summary>
    public long ReservedBytes => Volatile.Read(ref _reservedBytes);

    /// <summary>Of the whole or of its fullest part, whichever is more: 0 = empty, 1 = full.</summary>
    public double Fullness => Math.Max((double)UsedBytes / BytesMax, _parts.IsEmpty ? 0 : _parts.Max(p => p()));

    /// <summary>0 up to <see cref="SlowFrom"/>, 1 when full.</summary>
    public double Pressure => Math.Clamp((Fullness - SlowFrom) / (1 - SlowFrom), 0, 1);

    /// <summary>Creates a quota whose reservations count in <see cref="ReservedBytes"/>.</summary>
    public MemoryQuota NewQuota(long bytesMax = long.MaxValue) => new(bytesMax) { Budget = this };

    /// <summary>Wakes those who can free memory: for whoever meets pressure.</summary>
    public void AskForRelief()
    {
        foreach (var signal in _relief)
        {
            signal.Pulse();
        }
    }

    /// <summary>Counts a part with a limit of its own.</summary>
    /// <param name="fullness">0 = empty, 1 = full.</param>
    public void Watch(Func<double> fullness) => ImmutableInterlocked.Update(ref _parts, static (all, one) => all.Add(one), fullness);

    /// <summary>The signal of somebody who can free memory.</summary>
    public void Join(AsyncSignal relief) => ImmutableInterlocked.Update(ref _relief, static (all, one) => all.Add(one), relief);

    public void Leave(AsyncSignal relief) => ImmutableInterlocked.Update(ref _relief, static (all, one) => all.Remove(one), relief);

    internal void AddReserved(long bytes) => Interlocked.Add(ref _reservedBytes, bytes);
}
