namespace MiniMilvus.QueryNode.Growing;

/// <summary>
/// An open-addressing hash table from Int64 key to newest row. Flat arrays leave the garbage collector nothing to trace. It allows one
/// writer and concurrent readers: a slot's key is written before its row, and a resized table is published atomically.
/// </summary>
internal sealed class NumberRows
{
    private const int Free = 0;
    private Table _table = new(256);
    private int _count;

    /// <summary>Sets the row of a key. Returns its previous row, or −1.</summary>
    public int Replace(long key, int row)
    {
        if (2 * _count >= _table.Keys.Length)
        {
            Volatile.Write(ref _table, _table.Doubled());
        }

        var (keys, rows) = (_table.Keys, _table.Rows);
        var slot = _table.SlotOf(key);
        var previousRow = rows[slot] - 1;
        keys[slot] = key;
        Volatile.Write(ref rows[slot], row + 1);
        _count += previousRow < 0 ? 1 : 0;
        return previousRow;
    }

    /// <summary>The row of a key, or −1.</summary>
    public int Find(long key)
    {
        var table = Volatile.Read(ref _table);
        for (var slot = table.HomeSlotOf(key); ; slot = table.Next(slot))
        {
            var row = Volatile.Read(ref table.Rows[slot]); // Read once: another key may take a free slot concurrently.
            if (row == Free || table.Keys[slot] == key)
            {
                return row - 1;
            }
        }
    }

    private sealed class Table(int size)
    {
        public long[] Keys { get; } = new long[size];

        /// <summary>The row number plus one, or 0 for a free slot.</summary>
        public int[] Rows { get; } = new int[size];

        /// <summary>The first slot to probe. The multiplier is 2^64 divided by the golden ratio (Fibonacci hashing).</summary>
        public int HomeSlotOf(long key) => (int)(((ulong)key * 0x9E3779B97F4A7C15UL) >> 32) & (size - 1);

        public int Next(int slot) => (slot + 1) & (size - 1);

        /// <summary>The key's slot, or the free slot for it. Only the writer may call this.</summary>
        public int SlotOf(long key)
        {
            var slot = HomeSlotOf(key);
            while (Rows[slot] != Free && Keys[slot] != key)
            {
                slot = Next(slot);
            }

            return slot;
        }

        public Table Doubled()
        {
            var larger = new Table(2 * size);
            for (var i = 0; i < size; i++)
            {
                if (Rows[i] != Free)
                {
                    var slot = larger.SlotOf(Keys[i]);
                    (larger.Keys[slot], larger.Rows[slot]) = (Keys[i], Rows[i]);
                }
            }

            return larger;
        }
    }
}
