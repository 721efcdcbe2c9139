using System.Collections.Immutable;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;

namespace MiniMilvus.QueryNode.Loading;

/// <summary>
/// Accounts for the <see cref="Space"/> that the resident segments of a node use. It is reserved before a file is read (Q8). If there is
/// too little, this evicts other segments and drops inverted indexes that were built in memory.
/// </summary>
internal sealed class SealedBudget(SegmentStore store, EvictionPolicy eviction, MemoryBudget memory, QueryNodeOptions options)
{
    /// <summary>
    /// Lock order: this lock, then a shard's lock. Segments are released under the shard's lock, so a release must not take this one.
    /// </summary>
    private readonly Lock _reservationGate = new();
    private readonly AsyncSignal _loadFinished = new();
    private readonly HashSet<Residency> _loading = [];
    private ImmutableList<Residency> _residents = [];

    /// <summary>The heap memory of rows, index files and interim indexes.</summary>
    public MemoryQuota Heap { get; } = memory.NewQuota();

    /// <summary>The sign codes that searches derive from unindexed rows. They do not prevent a load: an index frees them.</summary>
    public MemoryQuota Codes { get; } = memory.NewQuota();

    public MemoryQuota Postings { get; } = memory.NewQuota();

    public MemoryQuota Disk { get; } = new(long.MaxValue);

    public MemoryQuota Mappings { get; } = new(long.MaxValue);

    /// <summary>
    /// The memory limit for resident segments. With a bucket, a quarter of the memory (and of the disk cache) is set aside for cold reads.
    /// </summary>
    public long BytesMax => store.IsLocal ? options.SealedBytesMax : options.SealedBytesMax / 4 * 3;

    public long Used => Heap.Used + Postings.Used;

    /// <summary>How full the budget of automatic filter indexes is, which is a quarter of the limit: 0 = empty, 1 = full.</summary>
    public double IndexFullness => 4.0 * Postings.Used / BytesMax;

    public ImmutableList<Residency> Residents => _residents;

    /// <summary>Whether interim indexes, or evicted segments that are still being read, will free memory soon.</summary>
    public bool HasTransientUse =>
        _residents.Exists(r => r.Segment is { } s && (s.Interim is not null || r.Shard?.Snapshot.Sealed.Contains(s) == false));

    public static bool IsShortage(Exception e) => e is MiniMilvusException { Reason: ErrorReason.CapacityExceeded };

    public void Add(Residency residency) => ImmutableInterlocked.Update(ref _residents, all => all.Add(residency));

    public void Remove(Residency residency) => ImmutableInterlocked.Update(ref _residents, all => all.Remove(residency));

    /// <summary>Extends a reservation, or throws if there is no space. Call <see cref="Settle"/> when the load has ended.</summary>
    public async Task ReserveAsync(Residency residency, Space needed, bool isPrewarm, CancellationToken ct)
    {
        while (true)
        {
            var loadFinished = _loadFinished.Next;
            lock (_reservationGate)
            {
                if (TryMakeSpace(residency, needed, isPrewarm))
                {
                    residency.Heap.Add(needed.Memory);
                    residency.Disk.Add(needed.Disk);
                    residency.Mappings.Add(needed.Mappings);
                    _loading.Add(residency);
                    TrimPostings();
                    return;
                }

                if (!store.IsLocal || _loading.Count == 0)
                {
                    throw MiniMilvusException.Unavailable(ErrorReason.CapacityExceeded, $"segment {residency.Stored.Id}: "
                        + $"not enough space to load it; it needs {needed.Memory} bytes of memory, with {Used} of {BytesMax} in use, "
                        + $"and {needed.Mappings} mappings, with {Mappings.Used} of {options.MappingsMax} in use");
                }
            }

            await loadFinished.WaitAsync(ct); // A local load in progress may need less than it reserved.
        }
    }

    /// <summary>
    /// Adjusts a reservation to the loaded size. A segment from a bucket keeps at least its estimate, which includes memory for later
    /// deletes.
    /// </summary>
    public void Settle(Residency residency)
    {
        lock (_reservationGate)
        {
            residency.Heap.Resize(Math.Max(residency.Segment?.MemoryBytes ?? 0, store.IsLocal ? 0 : residency.Heap.Bytes));
            residency.Mappings.Resize(Math.Max(residency.Segment?.Mappings ?? 0, residency.Pins.Count));
            _loading.Remove(residency);
        }

        _loadFinished.Pulse();
    }

    /// <summary>
    /// Reserves memory for an interim index, unless heap use would exceed half of the limit. The other half is left for the final indexes.
    /// </summary>
    public Reservation? TryReserveInterim(long bytes)
    {
        lock (_reservationGate)
        {
            var missing = Heap.Used + bytes - (BytesMax / 2);
            var victims = eviction.FindVictims(_residents, memory.Pressure == 0 ? missing : 0);
            if (victims.Sum(v => v.Space.Memory) >= missing && victims.Sum(eviction.ValueOf) <= EvictionPolicy.ValueInUse(bytes))
            {
                victims.ForEach(v => v.Shard!.Evict(v));
            }

            var reservation = memory.Pressure == 0 && Heap.Used + bytes <= BytesMax / 2 ? Heap.Charge(bytes) : null;
            TrimPostings();
            return reservation;
        }
    }

    /// <summary>Evicts segments only if that makes the incoming one fit.</summary>
    private bool TryMakeSpace(Residency incoming, Space needed, bool isPrewarm)
    {
        if (Missing(Used) == default)
        {
            return true;
        }

        var (missing, victims) = (Missing(Used), new List<Residency>());
        foreach (var victim in eviction.FindVictims(_residents, incoming, isPrewarm).Where(v => missing.Less(v.Space) != missing))
        {
            victims.Add(victim);
            missing = missing.Less(victim.Space);
        }

        // Rows also take the place of inverted indexes, except those of another collection's more valuable segments.
        var trimmable = missing.Memory == 0 ? 0 : _residents.Except(victims).Where(r => isPrewarm
            || r.Stored.Record.Collection == incoming.Stored.Record.Collection || !eviction.Outweighs(r, incoming))
            .Sum(r => r.PostingBytes);
        if (missing.Less(new(trimmable, 0, 0)) != default)
        {
            return false;
        }

        victims.ForEach(v => v.Shard!.Evict(v));
        return Missing(Heap.Used) == default; // A running read may still hold a victim.

        Space Missing(long usedBytes) =>
            needed.Less(new(BytesMax - usedBytes, (store.MappedBytesMax / 4 * 3) - Disk.Used, options.MappingsMax - Mappings.Used));
    }

    /// <summary>Drops as few inverted indexes as necessary. They are rebuilt when there is space again.</summary>
    private void TrimPostings()
    {
        foreach (var resident in Used > BytesMax ? _residents.OrderBy(eviction.ValueOf).TakeWhile(_ => Used > BytesMax) : [])
        {
            resident.Segment?.Postings.Clear();
        }
    }
}
