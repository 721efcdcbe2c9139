using MiniMilvus.Core.Time;
using MiniMilvus.Index.Bitmaps;

namespace MiniMilvus.QueryNode.Segments;

/// <summary>
/// A segment's deleted rows as (row, tick) pairs in tick order. A read uses the prefix up to its timestamp. Each row appears once, so
/// delete files and the log may overlap. The single writer holds the shard's lock. It first marks deletes, which makes them visible to key
/// lookups, and then publishes them to searches as a batch.
/// <code>
/// (row 7, tick 10) (row 2, tick 14) | (row 5, tick 19)    a read at 15 excludes rows 7 and 2
/// </code>
/// </summary>
internal sealed class DeleteMask
{
    private const int MarkedCapacityMax = 1024;

    private readonly DeleteTicks _firstDeleteTicks = new();
    private readonly List<(int Row, ulong Tick)> _marked = [];
    private State _state = new([], [], 0, new object());
    private Cached? _cached;

    /// <summary>The number of deleted rows, regardless of tick.</summary>
    public int Count => Volatile.Read(ref _state).Count;

    /// <summary>The tick of the latest published delete, or zero.</summary>
    public Timestamp Last =>
        Volatile.Read(ref _state) is { Count: > 0 } state ? new Timestamp(state.Ticks[state.Count - 1]) : Timestamp.Zero;

    public long Bytes => Volatile.Read(ref _state).Bytes + _firstDeleteTicks.Bytes;

    /// <summary>Records a delete, in any order. A row's earliest delete wins.</summary>
    public void Mark(int row, Timestamp tick)
    {
        if (_firstDeleteTicks.TryLower(row, tick))
        {
            _marked.Add((row, tick.Value));
        }
    }

    /// <summary>Atomically makes the marked deletes visible to searches.</summary>
    public void Publish()
    {
        if (_marked.Count == 0)
        {
            return;
        }

        // Keep only the earliest delete of each row.
        _marked.RemoveAll(m => _firstDeleteTicks.Of(m.Row).Value != m.Tick);
        _marked.Sort(static (a, b) => a.Tick.CompareTo(b.Tick));
        var state = _state;
        var isOutOfOrder = state.Count > 0 && state.Ticks[state.Count - 1] > _marked[0].Tick;
        Volatile.Write(ref _state, isOutOfOrder ? Merge(state, _marked) : Append(state, _marked));
        _marked.Clear();
        if (_marked.Capacity > MarkedCapacityMax)
        {
            _marked.Capacity = MarkedCapacityMax;
        }
    }

    /// <summary>
    /// Removes the rows that are deleted at <paramref name="at"/> from a bitmap of the first <paramref name="limit"/> rows. A null bitmap,
    /// as argument or result, stands for all rows.
    /// </summary>
    public BitSet? Exclude(BitSet? allowed, int limit, Timestamp at)
    {
        var state = Volatile.Read(ref _state);
        var count = state.CountAt(at.Value);
        if (count == 0)
        {
            return allowed;
        }

        var kept = LiveRowsAfter(state, count, limit);
        return allowed is null ? kept : allowed.And(kept);
    }

    /// <summary>
    /// The rows that remain after the first <paramref name="count"/> deletes. Reuses the cached bitmap if it covers a prefix of them.
    /// </summary>
    private BitSet LiveRowsAfter(State state, int count, int limit)
    {
        var last = Volatile.Read(ref _cached);
        var canReuse = last is not null && last.Generation == state.Generation && last.Count <= count && last.Kept.Length <= limit
            && (last.CoversAllDeletes || last.Kept.Length == limit);
        if (canReuse && last!.Count == count && last.Kept.Length == limit)
        {
            return last.Kept;
        }

        var kept = canReuse ? last!.Kept.Extend(limit, true) : new BitSet(limit, true);
        var coversAllDeletes = !canReuse || last!.CoversAllDeletes;
        for (var i = canReuse ? last!.Count : 0; i < count; i++)
        {
            if (state.Rows[i] < limit)
            {
                kept.Set(state.Rows[i], false);
            }
            else
            {
                coversAllDeletes = false;
            }
        }

        Volatile.Write(ref _cached, new Cached(state.Generation, count, kept, coversAllDeletes));
        return kept;
    }

    public bool IsDeleted(int row, Timestamp at) => _firstDeleteTicks.Of(row) is var tick && tick != Timestamp.Zero && tick <= at;

    private static State Append(State state, List<(int Row, ulong Tick)> added)
    {
        var (rows, ticks, count) = (state.Rows, state.Ticks, state.Count);
        if (rows.Length < count + added.Count)
        {
            var capacity = Math.Max(count + added.Count, rows.Length * 2);
            Array.Resize(ref rows, capacity);
            Array.Resize(ref ticks, capacity);
        }

        foreach (var delete in added)
        {
            // Readers of the old state never look past its count.
            rows[count] = delete.Row;
            ticks[count++] = delete.Tick;
        }

        return new State(rows, ticks, count, state.Generation);
    }

    // Merges into new arrays, because readers may be using the old ones.
    private State Merge(State state, List<(int Row, ulong Tick)> added)
    {
        var (rows, ticks, count) = (new int[state.Count + added.Count], new ulong[state.Count + added.Count], 0);
        var next = 0;
        for (var i = 0; i <= state.Count; i++)
        {
            for (; next < added.Count && (i == state.Count || added[next].Tick < state.Ticks[i]); next++)
            {
                (rows[count], ticks[count]) = (added[next].Row, added[next].Tick);
                count++;
            }

            // Skip an entry that an earlier delete of the same row has superseded.
            if (i < state.Count && _firstDeleteTicks.Of(state.Rows[i]).Value == state.Ticks[i])
            {
                (rows[count], ticks[count]) = (state.Rows[i], state.Ticks[i]);
                count++;
            }
        }

        return new State(rows, ticks, count, new object());
    }

    /// <param name="generation">A token that appends preserve and merges replace. A cached bitmap is valid only for its generation.</param>
    private sealed class State(int[] rows, ulong[] ticks, int count, object generation)
    {
        public object Generation => generation;
        public int[] Rows => rows;
        public ulong[] Ticks => ticks;
        public int Count => count;
        public long Bytes => 12L * rows.Length;

        /// <summary>The number of entries with a tick at or below the given one.</summary>
        public int CountAt(ulong tick)
        {
            if (count == 0 || ticks[count - 1] <= tick)
            {
                return count;
            }

            int low = 0, high = count;
            while (low < high)
            {
                var middle = (low + high) >>> 1;
                (low, high) = ticks[middle] <= tick ? (middle + 1, high) : (low, middle);
            }

            return low;
        }
    }

    /// <param name="CoversAllDeletes">Whether all the deleted rows were within the bitmap's length.</param>
    private sealed record Cached(object Generation, int Count, BitSet Kept, bool CoversAllDeletes);
}
