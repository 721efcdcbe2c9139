namespace MiniMilvus.Index.Postings;

/// <summary>
/// A token dictionary that assigns sequential ids. It uses flat arrays, so the GC has no per-token objects to trace. Readers may run
/// concurrently with one writer: characters are written before their slot, and a resized table is published atomically.
/// </summary>
public sealed class TokenNumbers
{
    private const int CharactersMax = 1 << 30;
    private int[] _slots = new int[1024]; // Token id + 1; 0 = free.
    private char[] _characters = new char[4096];
    private int[] _ends = new int[512]; // Token i spans _ends[i].._ends[i + 1].
    private int _count;

    /// <summary>Whether the dictionary is at capacity.</summary>
    public bool IsFull => _ends[_count] > CharactersMax / 2;

    public long Bytes => (4L * (Volatile.Read(ref _slots).Length + Volatile.Read(ref _ends).Length))
        + (2L * Volatile.Read(ref _characters).Length);

    internal int Count => _count;

    /// <summary>Returns the token's id, assigning one if it is new.</summary>
    public uint Add(ReadOnlySpan<char> token)
    {
        if (2 * _count >= _slots.Length) Volatile.Write(ref _slots, Rehash());
        int slot = SlotOf(token, _slots, out int found);
        if (found > 0) return (uint)found - 1;
        int end = _ends[_count] + token.Length;
        if (end > _characters.Length) Grow(ref _characters, end);
        if (_count + 1 == _ends.Length) Grow(ref _ends, _count + 2);
        token.CopyTo(_characters.AsSpan(_ends[_count]));
        _ends[_count + 1] = end;
        Volatile.Write(ref _slots[slot], ++_count);
        return (uint)_count - 1;
    }

    /// <summary>The token's id, or null if it is unknown.</summary>
    public uint? Find(ReadOnlySpan<char> token)
    {
        SlotOf(token, Volatile.Read(ref _slots), out int found);
        return found > 0 ? (uint)found - 1 : null;
    }

    private static void Grow<T>(ref T[] array, int lengthMin)
    {
        var larger = new T[Math.Max(lengthMin, 2 * array.Length)];
        array.CopyTo(larger, 0);
        Volatile.Write(ref array, larger);
    }

    /// <summary>Linear probing: returns the token's slot or the first free one.</summary>
    /// <param name="found">The slot's value as read. The writer may fill a free slot afterwards.</param>
    private int SlotOf(ReadOnlySpan<char> token, int[] slots, out int found)
    {
        // The runtime randomizes this hash, which prevents hash flooding.
        for (int slot = string.GetHashCode(token) & (slots.Length - 1); ; slot = (slot + 1) & (slots.Length - 1))
        {
            found = Volatile.Read(ref slots[slot]);
            if (found == 0 || TokenAt(found - 1).SequenceEqual(token)) return slot;
        }
    }

    internal ReadOnlySpan<char> TokenAt(int id)
    {
        int[] ends = Volatile.Read(ref _ends);
        return Volatile.Read(ref _characters).AsSpan(ends[id]..ends[id + 1]);
    }

    private int[] Rehash()
    {
        var larger = new int[2 * _slots.Length];
        for (int id = 0; id < _count; id++) larger[SlotOf(TokenAt(id), larger, out _)] = id + 1;
        return larger;
    }
}
