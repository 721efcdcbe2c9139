namespace MiniMilvus.Index.Postings;

/// <summary>
/// A hash table that assigns sequential ids to tokens. It uses flat arrays, so the GC has no per-token objects to trace. Readers may run
/// concurrently with one writer: the writer stores a token's characters before it publishes the token's slot, and replaces a resized array
/// atomically.
/// </summary>
public sealed class TokenNumbers
{
    private const int CharactersMax = 1 << 30;
    private int[] _slots = new int[1024]; // Token id + 1; 0 = free.
    private char[] _characters = new char[4096];
    private int[] _offsets = new int[512]; // Token i is _characters[_offsets[i].._offsets[i + 1]].
    private int _count;

    /// <summary>Whether the dictionary is at capacity.</summary>
    public bool IsFull => _offsets[_count] > CharactersMax / 2;

    public long Bytes => (4L * (Volatile.Read(ref _slots).Length + Volatile.Read(ref _offsets).Length))
        + (2L * Volatile.Read(ref _characters).Length);

    internal int Count => _count;

    /// <summary>Returns the token's id, assigning one if it is new.</summary>
    public uint Add(ReadOnlySpan<char> token)
    {
        if (2 * _count >= _slots.Length) Volatile.Write(ref _slots, Rehash());
        int slot = FindSlot(token, _slots, out int slotValue);
        if (slotValue > 0) return (uint)slotValue - 1;
        int end = _offsets[_count] + token.Length;
        if (end > _characters.Length) Grow(ref _characters, end);
        if (_count + 1 == _offsets.Length) Grow(ref _offsets, _count + 2);
        token.CopyTo(_characters.AsSpan(_offsets[_count]));
        _offsets[_count + 1] = end;
        Volatile.Write(ref _slots[slot], ++_count);
        return (uint)_count - 1;
    }

    /// <summary>The token's id, or null if it is unknown.</summary>
    public uint? Find(ReadOnlySpan<char> token)
    {
        FindSlot(token, Volatile.Read(ref _slots), out int slotValue);
        return slotValue > 0 ? (uint)slotValue - 1 : null;
    }

    private static void Grow<T>(ref T[] array, int lengthMin)
    {
        var larger = new T[Math.Max(lengthMin, 2 * array.Length)];
        array.CopyTo(larger, 0);
        Volatile.Write(ref array, larger);
    }

    /// <summary>Linear probing: returns the token's slot or the first free one.</summary>
    /// <param name="slotValue">
    /// The token's id + 1, or 0 if the slot was free. Use this instead of reading the slot again: the writer may have filled it since.
    /// </param>
    private int FindSlot(ReadOnlySpan<char> token, int[] slots, out int slotValue)
    {
        // The runtime randomizes this hash, which prevents hash flooding.
        for (int slot = string.GetHashCode(token) & (slots.Length - 1); ; slot = (slot + 1) & (slots.Length - 1))
        {
            slotValue = Volatile.Read(ref slots[slot]);
            if (slotValue == 0 || TokenAt(slotValue - 1).SequenceEqual(token)) return slot;
        }
    }

    internal ReadOnlySpan<char> TokenAt(int id)
    {
        int[] offsets = Volatile.Read(ref _offsets);
        return Volatile.Read(ref _characters).AsSpan(offsets[id]..offsets[id + 1]);
    }

    private int[] Rehash()
    {
        var larger = new int[2 * _slots.Length];
        for (int id = 0; id < _count; id++) larger[FindSlot(TokenAt(id), larger, out _)] = id + 1;
        return larger;
    }
}
