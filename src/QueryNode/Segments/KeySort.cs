using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using MiniMilvus.Core.Rows;

namespace MiniMilvus.QueryNode.Segments;

/// <summary>
/// Sorts rows by primary key, with a stable radix sort. Strings are sorted seven bytes at a time, each chunk packed into an integer with
/// its length. Only keys that tie need their next chunk, so a random key is read once instead of once per comparison.
/// <code>
/// "doc-17"       d o c - 1 7 0 │ 6
/// "doc-170/a"    d o c - 1 7 0 │ 8      8 means that more bytes follow
/// </code>
/// </summary>
internal static class KeySort
{
    private const int ChunkBytes = 7, InsertionSortRowsMax = 48;

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static void Sort(Column keys, Span<int> rows)
    {
        var entries = GC.AllocateUninitializedArray<Entry>(rows.Length);
        var numbers = keys is ScalarColumn<long> column ? column.Values.Span : default;
        for (var i = 0; i < rows.Length; i++)
        {
            entries[i] = new Entry(
                numbers.IsEmpty ? ChunkOf(keys.BytesAt(rows[i]).Span) : (ulong)(numbers[rows[i]] ^ long.MinValue), rows[i]);
        }

        var spare = GC.AllocateUninitializedArray<Entry>(rows.Length);
        SortChunks(entries, spare);
        if (numbers.IsEmpty)
        {
            SortTies(keys, entries, spare);
        }

        for (var i = 0; i < rows.Length; i++)
        {
            rows[i] = entries[i].Row;
        }
    }

    // Not recursive, because keys may share a prefix of 64 KiB.
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static void SortTies(Column keys, Span<Entry> entries, Span<Entry> spare)
    {
        var sorted = new Stack<(int First, int End, int Bytes)>();
        sorted.Push((0, entries.Length, ChunkBytes));
        while (sorted.TryPop(out var range))
        {
            for (int first = range.First, end = first; first < range.End; first = end)
            {
                while (end < range.End && entries[end].Chunk == entries[first].Chunk)
                {
                    end++;
                }

                if (end - first == 1 || (byte)entries[first].Chunk <= ChunkBytes)
                {
                    continue;
                }

                foreach (ref var entry in entries[first..end])
                {
                    entry = new Entry(ChunkOf(keys.BytesAt(entry.Row).Span[range.Bytes..]), entry.Row);
                }

                SortChunks(entries[first..end], spare);
                sorted.Push((first, end, range.Bytes + ChunkBytes));
            }
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong ChunkOf(ReadOnlySpan<byte> text)
    {
        if (text.Length > ChunkBytes)
        {
            return (BinaryPrimitives.ReadUInt64BigEndian(text) & ~0xFFUL) | (ChunkBytes + 1);
        }

        var chunk = (ulong)text.Length;
        for (var i = 0; i < text.Length; i++)
        {
            chunk |= (ulong)text[i] << (8 * (ChunkBytes - i));
        }

        return chunk;
    }

    /// <summary>Distributes the entries by eight bits, from the highest in which they differ, and then sorts each bucket.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static void SortChunks(Span<Entry> entries, Span<Entry> spare)
    {
        var (differing, isSorted) = (0UL, true);
        for (var i = 1; i < entries.Length; i++)
        {
            differing |= entries[i - 1].Chunk ^ entries[i].Chunk;
            isSorted &= entries[i - 1].Chunk <= entries[i].Chunk;
        }

        if (isSorted || entries.Length <= InsertionSortRowsMax)
        {
            InsertionSort(entries);
            return;
        }

        var shift = Math.Max(0, BitOperations.Log2(differing) - 7);
        Span<int> next = stackalloc int[256];
        next.Clear();
        foreach (var entry in entries)
        {
            next[(byte)(entry.Chunk >> shift)]++;
        }

        for (int bucket = 0, first = 0; bucket < next.Length; bucket++)
        {
            (next[bucket], first) = (first, first + next[bucket]);
        }

        entries.CopyTo(spare);
        foreach (var entry in spare[..entries.Length])
        {
            entries[next[(byte)(entry.Chunk >> shift)]++] = entry;
        }

        for (int bucket = 0, first = 0; bucket < next.Length; first = next[bucket++])
        {
            if (next[bucket] - first > 1)
            {
                SortChunks(entries[first..next[bucket]], spare);
            }
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static void InsertionSort(Span<Entry> entries)
    {
        for (var i = 1; i < entries.Length; i++)
        {
            var (entry, at) = (entries[i], i);
            for (; at > 0 && entries[at - 1].Chunk > entry.Chunk; at--)
            {
                entries[at] = entries[at - 1];
            }

            entries[at] = entry;
        }
    }

    [StructLayout(LayoutKind.Sequential, Pack = 4)]
    private readonly record struct Entry(ulong Chunk, int Row);
}
