using MiniMilvus.Core;
using MiniMilvus.Core.Rows;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Postings;

/// <summary>
/// An in-memory index of a field: consecutive blocks from the segment's first row. Each step appends a block and merges small ones, so
/// there are few blocks and each row is sorted only a few times. A read uses the existing blocks and scans the remaining rows.
/// </summary>
/// <param name="rowsPerStep">Limits a step to tens of milliseconds.</param>
/// <param name="entriesMax">The most postings or values in a merged block.</param>
internal abstract class FieldIndex(FieldId indexedField, int rowsPerStep, int entriesMax)
{
    /// <summary>A growing segment is indexed when this many rows are waiting.</summary>
    public const int RowsMin = 1024;

    /// <summary>This many blocks are merged, unless the first is larger than the others together.</summary>
    private const int MergeFactor = 4;

    /// <summary>Every kind of block numbers its rows with 16 bits.</summary>
    private const int BlockRowsMax = 1 << 16;

    private Block[] _blocks = [];
    private int _isLocked;
    private volatile bool _isGivenUp;

    public FieldId Field => indexedField;

    /// <summary>The number of leading rows that are indexed.</summary>
    public int Rows => EndOf(Blocks);

    public virtual long Bytes => Blocks.Sum(b => b.Bytes);

    /// <summary>Whether the remaining rows will always be scanned.</summary>
    public bool IsGivenUp => _isGivenUp;

    protected Block[] Blocks => Volatile.Read(ref _blocks);

    public void GiveUp() => _isGivenUp = true;

    /// <summary>Once the segment has a stored index, the only remaining work is to free the blocks.</summary>
    public bool HasWork(Segment segment) => IsStored(segment)
        ? Rows > 0
        : !_isGivenUp && Volatile.Read(ref _isLocked) == 0 && segment.Rows - Rows >= (segment.IsGrowing ? RowsMin : 1);

    /// <summary>Indexes the next rows, unless another thread is doing so.</summary>
    public void Extend(Segment segment, CancellationToken ct)
    {
        if (Interlocked.Exchange(ref _isLocked, 1) != 0)
        {
            return;
        }

        try
        {
            var before = Blocks; // If they are cleared meanwhile, the step is discarded.
            Interlocked.CompareExchange(ref _blocks, IsStored(segment) ? [] : Append(segment, before, ct), before);
        }
        finally
        {
            Volatile.Write(ref _isLocked, 0);
        }
    }

    /// <summary>Frees the blocks. Running reads keep the ones that they have.</summary>
    public void Clear() => Volatile.Write(ref _blocks, []);

    protected static int EndOf(Block[] blocks) => blocks is [.., var last] ? last.End : 0;

    public virtual bool IsStored(Segment segment) => false;

    /// <summary>Builds the block that follows the given ones. It consumes at least one row, and stops early if the block is full.</summary>
    protected abstract Block Build(Block[] before, IEnumerable<Cell> rows);

    /// <summary>Builds one block from consecutive blocks, or from their rows.</summary>
    protected abstract Block Merge(Block[] blocks, IEnumerable<Cell> rows);

    private Block[] Append(Segment segment, Block[] blocks, CancellationToken ct)
    {
        var first = EndOf(blocks);
        if (first >= segment.Rows)
        {
            return blocks;
        }

        blocks = [.. blocks, Build(blocks, Read(segment, first, first + Math.Min(segment.Rows - first, rowsPerStep), ct))];
        while (blocks.Length >= MergeFactor && blocks[^MergeFactor..] is var last && ShouldMerge(last))
        {
            blocks = [.. blocks[..^MergeFactor], Merge(last, Read(segment, last[0].FirstRow, EndOf(last), ct))];
        }

        return blocks;
    }

    private bool ShouldMerge(Block[] blocks) =>
        blocks.Sum(b => b.Rows) is <= BlockRowsMax and var rows && 2 * blocks[0].Rows <= rows
        && blocks.Sum(b => (long)b.Entries) <= entriesMax;

    private IEnumerable<Cell> Read(Segment segment, int row, int end, CancellationToken ct)
    {
        while (row < end)
        {
            ct.ThrowIfCancellationRequested();
            var run = segment.RunOf(row);
            var column = run.Find(Field);
            for (var runEnd = Math.Min(end, run.FirstRow + run.Rows); row < runEnd; row++)
            {
                yield return new Cell(column, row - run.FirstRow);
            }
        }
    }

    /// <summary>A row of a column. The column is null if the row is older than the field.</summary>
    protected readonly record struct Cell(Column? Column, int Row);

    protected abstract record Block(int FirstRow, int Rows, int Entries, long Bytes)
    {
        public int End => FirstRow + Rows;
    }
}
