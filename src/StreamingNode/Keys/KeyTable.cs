using System.Runtime.InteropServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Streaming;

namespace MiniMilvus.StreamingNode.Keys;

// A hash table with linear probing. A slot has 44 bits of a key's hash, and the number of an owner in a list:
//
//   slots    0   (hash of 7, owner 1)   (hash of 3, owner 2)   (hash of 3, owner 1)   0
//   owners   1 = (_default, "acme")     2 = (_default, "globex")
//
// A Bloom filter could tell that a key is new, but not that it has no other owner. Slots are never removed, because two keys may share a
// hash. Key 3 therefore stays a suspect for both of its owners, although one of its rows was deleted.
//
// When memory runs out, the slots are sorted and move to a local file, as in an LSM tree. A lookup then reads each such run too.

/// <summary>The owners that the keys of one shard have had. It can list too many, but never too few. Not thread-safe.</summary>
internal sealed class KeyTable : IDisposable
{
    /// <summary>The size of a key in a table that has just grown.</summary>
    public const int BytesPerKeyMax = 15;

    private const int OwnerBits = 20;
    private const ulong OwnerMask = (1UL << OwnerBits) - 1;

    /// <summary>Stands for the owners beyond the last number, and conflicts with every claim.</summary>
    private const int UnknownOwner = 0;

    /// <summary>An owner's entries in the list and in the dictionary, and a short name.</summary>
    private const int OwnerBytes = 128;

    /// <summary>A file is mapped whole, and a mapping has less than 2 GiB.</summary>
    private const int RunSlotsMax = 200_000_000;

    private readonly List<KeyRun> _runs = [];
    private readonly List<RowOwner> _owners = [default];
    private readonly Dictionary<RowOwner, int> _numbers = [];
    private readonly HashSet<PartitionId> _dropped = [];
    private ulong[] _slots = new ulong[1];

    /// <summary>The used slots, without those of the runs.</summary>
    public int Count { get; private set; }

    public bool IsEmpty => _numbers.Count == 0;

    public long Bytes => ((long)_slots.Length * sizeof(ulong)) + ((long)_numbers.Count * OwnerBytes) + _runs.Sum(run => run.Bytes);

    /// <summary>Makes room for more keys.</summary>
    public void Reserve(long keys)
    {
        var capacity = CapacityFor(keys);
        if (capacity == _slots.Length)
        {
            return;
        }

        var old = _slots;
        _slots = new ulong[capacity];
        Count = 0;
        foreach (var slot in old)
        {
            if (slot != 0)
            {
                Insert(slot);
            }
        }
    }

    public void Add(PartitionId partition, Column keys, Column? tenants)
    {
        Reserve(keys.Count);
        var owner = UnknownOwner;
        for (var row = 0; row < keys.Count; row++)
        {
            if (row == 0 || tenants?.HasSameValues(row, tenants, row - 1, count: 1) == false)
            {
                owner = NumberOf(RowOwner.Of(partition, tenants, row));
            }

            Insert(HashOf(keys, row) | (uint)owner);
        }
    }

    /// <summary>Turns the slots into a run, and returns it with the runs of a similar size. Merging them keeps the runs few.</summary>
    public List<KeyRun> Freeze()
    {
        Array.Sort(_slots);
        _runs.Add(new KeyRun(_slots.AsMemory(^Count..), file: null));
        var (first, slots) = (_runs.Count - 1, (long)Count);
        while (first > 0 && _runs[first - 1].Count <= Math.Min(2 * slots, RunSlotsMax - slots))
        {
            slots += _runs[--first].Count;
        }

        (_slots, Count) = (new ulong[1], 0);
        return _runs[first..];
    }

    public void Replace(List<KeyRun> inputs, KeyRun merged)
    {
        _runs.RemoveAll(inputs.Contains);
        _runs.Add(merged);
        inputs.ForEach(run => run.Dispose());
    }

    public void Drop(PartitionId partition) => _dropped.Add(partition);

    /// <summary>The rows of the claim that a stored row may block.</summary>
    public List<int> FindSuspects(KeyClaim claim)
    {
        var suspects = new List<int>();
        for (var row = 0; row < claim.Keys.Count; row++)
        {
            if (IsSuspect(claim, row))
            {
                suspects.Add(row);
            }
        }

        return suspects;
    }

    public void Dispose() => _runs.ForEach(run => run.Dispose());

    /// <summary>Never zero, which marks a free slot. Consecutive numbers are scattered.</summary>
    private static ulong HashOf(Column keys, int row)
    {
        var hash = KeyHash.Of(keys, row, seed: keys.Field.Value);
        hash = (hash ^ (hash >> 32)) * 0xD6E8_FEB8_6659_FD93;
        hash = (hash ^ (hash >> 32)) * 0xD6E8_FEB8_6659_FD93;
        return (hash & ~OwnerMask) | (1UL << OwnerBits);
    }

    private bool IsSuspect(KeyClaim claim, int row)
    {
        var hash = HashOf(claim.Keys, row);
        for (var at = HomeOf(hash); _slots[at] != 0; at = Next(at))
        {
            if ((_slots[at] & ~OwnerMask) == hash && Blocks((int)(_slots[at] & OwnerMask), claim, row))
            {
                return true;
            }
        }

        foreach (var run in _runs)
        {
            for (var slots = run.From(hash); !slots.IsEmpty && (slots[0] & ~OwnerMask) == hash; slots = slots[1..])
            {
                if (Blocks((int)(slots[0] & OwnerMask), claim, row))
                {
                    return true;
                }
            }
        }

        return false;
    }

    private bool Blocks(int owner, KeyClaim claim, int row) => owner == UnknownOwner
        || (claim.ConflictWith(row, _owners[owner]) != KeyScope.None && !_dropped.Contains(_owners[owner].Partition));

    /// <summary>The table grows when four fifths of it would be used.</summary>
    private long CapacityFor(long moreKeys) => 5 * (Count + moreKeys) <= 4L * _slots.Length
        ? _slots.Length
        : ((Count + moreKeys) * BytesPerKeyMax / sizeof(ulong)) + 1;

    private int NumberOf(RowOwner owner)
    {
        if (_owners.Count == (int)OwnerMask) // No slot has all bits set, which marks the end of a run in a merge.
        {
            return _numbers.GetValueOrDefault(owner, UnknownOwner);
        }

        ref var number = ref CollectionsMarshal.GetValueRefOrAddDefault(_numbers, owner, out var exists);
        if (!exists)
        {
            number = _owners.Count;
            _owners.Add(owner);
        }

        return number;
    }

    private void Insert(ulong slot)
    {
        var at = HomeOf(slot);
        while (_slots[at] != 0 && _slots[at] != slot)
        {
            at = Next(at);
        }

        Count += _slots[at] == 0 ? 1 : 0;
        _slots[at] = slot;
    }

    private int HomeOf(ulong slot) => (int)(((slot >> 32) * (ulong)_slots.Length) >> 32);

    private int Next(int at) => at + 1 == _slots.Length ? 0 : at + 1;
}
