namespace MiniMilvus.Index.Postings;

/// <summary>
/// Numbers the tokens of texts in the order in which they come, in plain arrays, so that the garbage collector has no object a token to
/// follow. One writer, readers beside it: a token's characters are there before its slot is, and a table that has grown is published whole.
/// </summary>
public sealed class TokenNumbers
{
    private const int CharactersMax = 1 << 30;
    private int[] _slots = new int[1024]; // The number and one more; 0 = free.
    private char[] _characters = new char[4096];
    private int[] _ends = new int[512]; // Of the tokens in the characters, behind a 0.
    private int _count;

    /// <summary>No token more has room.</summary>
    public bool IsFull => _ends[_count] > CharactersMax / 2;

    public long Bytes => (4L * (Volatile.Read(ref _slots).Length + Volatile.Read(ref _ends).Length))
        + (2L * Volatile.Read(ref _characters).Length);

    internal int Count => _count;

    /// <summary>The number of a token, a new one if need be.</summary>
    public uint Add(ReadOnlySpan<char> token)
    {
        if (2 * _count >= _slots.Length) Volatile.Write(ref _slots, Doubled());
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

    /// <summary>Null when no text has it.</summary>
    public uint? Find(ReadOnlySpan<char> token)
    {
        SlotOf(token, Volatile.Read(ref _slots), out int found);
        return found > 0 ? (uint)found - 1 : null;
    }

    private static void Grow<T>(ref T[] array, int least)
    {
        var larger = new T[Math.Max(least, 2 * array.Length)];
        array.CopyTo(larger, 0);
        Volatile.Write(ref array, larger);
    }

    /// <summary>Where the token is, or would be.</summary>
    /// <param name="found">What the slot had when it was looked at: another token may take a free one meanwhile.</param>
    private int SlotOf(ReadOnlySpan<char> token, int[] slots, out int found)
    {
        // Seeded by the runtime: nobody can make texts whose tokens all meet in one place.
        for (int slot = string.GetHashCode(token) & (slots.Length - 1); ; slot = (slot + 1) & (slots.Length - 1))
        {
            found = Volatile.Read(ref slots[slot]);
            if (found == 0 || TokenAt(found - 1).SequenceEqual(token)) return slot;
        }
    }

    internal ReadOnlySpan<char> TokenAt(int number)
    {
        int[] ends = Volatile.Read(ref _ends);
        return Volatile.Read(ref _characters).AsSpan(ends[number]..ends[number + 1]);
    }

    private int[] Doubled()
    {
        var larger = new int[2 * _slots.Length];
        for (int number = 0; number < _count; number++) larger[SlotOf(TokenAt(number), larger, out _)] = number + 1;
        return larger;
    }
}
