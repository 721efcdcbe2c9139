using System.Collections.Immutable;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Rows;

namespace MiniMilvus.Core.Memory;

/// <summary>
/// Tracks how full the process's memory is. Writes are throttled above <see cref="SlowFrom"/> and rejected at 1, while reads continue.
/// Components with their own limit, such as growing segments, count as well: the fullest one decides.
/// </summary>
public sealed class MemoryBudget
{
    /// <summary>Fullness above which writes are slowed.</summary>
    public const double SlowFrom = 0.75;

    /// <summary>For tests, and for processes that hold nothing.</summary>
    public static MemoryBudget Unbounded => new(long.MaxValue, static () => 0);

    private readonly Func<long> _usedBytes;
    private readonly MemoryQuota _unlimited = new(long.MaxValue);
    private ImmutableArray<Func<double>> _parts = [];
    private ImmutableArray<AsyncSignal> _relief = [];
    private ImmutableArray<MemoryQuota> _quotas = [];

    /// <param name="bytesMax">The limit of the process.</param>
    /// <param name="usedBytes">Measures its current use.</param>
    public MemoryBudget(long bytesMax, Func<long>? usedBytes)
    {
        BytesMax = bytesMax;
        _usedBytes = usedBytes ?? (() => ReservedBytes);
        KeyOwners = NewQuota(bytesMax / 32);
    }

    /// <summary>A budget that counts only <see cref="ReservedBytes"/>, for an engine that shares its process with an application.</summary>
    public MemoryBudget(long bytesMax)
        : this(bytesMax, usedBytes: null)
    {
    }

    public long BytesMax { get; }

    /// <summary>The unflushed rows of the roles that share this budget.</summary>
    internal SharedRows Rows { get; } = new();

    /// <summary>For the keys that the owners of logs remember. It is only a cache, so a full quota delays no write.</summary>
    internal MemoryQuota KeyOwners { get; }

    /// <summary>The memory for the requests, responses and streams of clients.</summary>
    public MessageRoom Messages { get; init; } = MessageRoom.Unbounded;

    public long UsedBytes => _usedBytes();

    /// <summary>The total of all reservations: the engine's own memory, managed and native, without that of a host program.</summary>
    public long ReservedBytes => _unlimited.Used + Messages.ReservedBytes + _quotas.Sum(q => q.Used);

    /// <summary>The fullness of the process or of its fullest component: 0 = empty, 1 = full.</summary>
    public double Fullness => Math.Max((double)UsedBytes / BytesMax, _parts.IsEmpty ? 0 : _parts.Max(p => p()));

    /// <summary>0 up to <see cref="SlowFrom"/>, 1 when full.</summary>
    public double Pressure => Math.Clamp((Fullness - SlowFrom) / (1 - SlowFrom), 0, 1);

    /// <summary>Creates a quota and calls <see cref="Include"/>.</summary>
    public MemoryQuota NewQuota(long bytesMax = long.MaxValue)
    {
        var quota = new MemoryQuota(bytesMax);
        Include(quota);
        return quota;
    }

    /// <summary>Counts a quota in <see cref="ReservedBytes"/>. It is never removed, so it must not belong to one request.</summary>
    public void Include(MemoryQuota quota) => ImmutableInterlocked.Update(ref _quotas, static (all, one) => all.Add(one), quota);

    /// <summary>Reserves memory that has no quota of its own.</summary>
    public Reservation Charge(long bytes = 0) => _unlimited.Charge(bytes);

    /// <summary>Wakes the components that can free memory.</summary>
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

    /// <summary>Registers the signal of a component that can free memory.</summary>
    public void Join(AsyncSignal relief) => ImmutableInterlocked.Update(ref _relief, static (all, one) => all.Add(one), relief);

    public void Leave(AsyncSignal relief) => ImmutableInterlocked.Update(ref _relief, static (all, one) => all.Remove(one), relief);
}
