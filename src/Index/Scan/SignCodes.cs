using System.Collections.Concurrent;
using MiniMilvus.Core.Memory;
using MiniMilvus.Index.Quantized;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Scan;

/// <summary>The <see cref="SignBlock"/>s of a source's unindexed rows. Any thread may encode a block, and none waits for another.</summary>
internal sealed class SignCodes(VectorSource source)
{
    private readonly ConcurrentDictionary<int, SignBlock?> _blocks = []; // Null while the block is being encoded.
    private bool _isFreed;

    public RandomRotation Rotation => field ??= new((source.Space.Dimension + 63) / 64 * 64, seed: 1);

    /// <summary>Charged for each block. It must be set before the first one is encoded.</summary>
    public Reservation? Memory { get; set; }

    public long Bytes => _blocks.Sum(block => block.Value?.Bytes ?? 0);

    /// <summary>Returns the block of a row, and encodes it if needed. Null if it is incomplete, being encoded, or freed.</summary>
    public SignBlock? BlockOf(int row)
    {
        int index = row / SignBlock.Rows;
        if (!_blocks.TryGetValue(index, out SignBlock? block) && index < source.Count / SignBlock.Rows && _blocks.TryAdd(index, null))
        {
            if (Volatile.Read(ref _isFreed)) return null; // Checked after TryAdd, so that a concurrent Free cannot miss the block.
            block = new SignBlock(source, index * SignBlock.Rows, Rotation, _blocks.GetValueOrDefault(index - 1));
            Memory?.Add(block.Bytes);
            if (!_blocks.TryUpdate(index, block, null)) Free(block);
        }

        return block;
    }

    /// <summary>The number of rows in a range that already have codes.</summary>
    public int CountIn(int first, int end)
    {
        int count = 0;
        for (int start = first / SignBlock.Rows * SignBlock.Rows; start < end; start += SignBlock.Rows)
        {
            if (_blocks.ContainsKey(start / SignBlock.Rows)) count += Math.Min(end, start + SignBlock.Rows) - Math.Max(first, start);
        }

        return count;
    }

    /// <summary>Frees the blocks that an index of the first rows covers entirely.</summary>
    public void FreeBelow(int indexedRows)
    {
        foreach ((int index, _) in _blocks)
        {
            if (index < indexedRows / SignBlock.Rows && _blocks.TryRemove(index, out SignBlock? block)) Free(block);
        }
    }

    /// <summary>Frees all blocks and encodes no more. Running scans continue with exact distances.</summary>
    public void Free()
    {
        Interlocked.Exchange(ref _isFreed, true);
        FreeBelow(int.MaxValue);
    }

    private void Free(SignBlock? block)
    {
        if (block is null) return;
        block.Groups.Dispose();
        Memory?.Add(-block.Bytes);
    }
}
