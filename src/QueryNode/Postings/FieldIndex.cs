using MiniMilvus.Core;
using MiniMilvus.Core.Rows;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Postings;

/// <summary>
/// An in-memory index of a field, made of blocks that cover consecutive row ranges from the segment's first row. Each indexing step appends
/// a block and merges small ones, so there are few blocks and each row is sorted only a few times. A read uses the existing blocks and
/// scans the remaining rows.
/// </summary>
/// <param name="rowsPerStep">The maximum number of rows per step, chosen so that a step takes tens of milliseconds.</param>
/// <param name="entriesMax">The most postings or values in a merged block.</param>
internal abstract class FieldIndex(FieldId indexedField, int rowsPerStep, int entriesMax)
{
    /// <summary>A growing segment is indexed when this many rows are unindexed.</summary>
    public const int RowsMin = 1024;

    /// <summary>
    /// The number of trailing blocks merged at a time. They are not merged if the first has more rows than the others combined.
    /// </summary>
    private const int MergeFactor = 4;

    /// <summary>The maximum number of rows in a block, because row offsets within a block have 16 bits.</summary>
    private const int BlockRowsMax = 1 << 16;

    private Block[] _blocks = [];
    private int _isLocked;
    private volatile bool _isAbandoned;

    public FieldId Field => indexedField;

    /// <summary>The number of leading rows that are indexed.</summary>
    public int Rows => EndOf(Blocks);

    public virtual long Bytes => Blocks.Sum(b => b.Bytes);

    /// <summary>Whether indexing has stopped permanently, so that the remaining rows will always be scanned.</summary>
    public bool IsAbandoned => _isAbandoned;

    protected virtual bool HasContent => Rows > 0;

    protected virtual int UnindexedRowsMax => RowsMin;

    protected Block[] Blocks => Volatile.Read(ref _blocks);

    public void Abandon() => _isAbandoned = true;

    /// <summary>
    /// Whether a step is due: to index new rows, or to free the blocks once the segment has loaded an index file for the field.
    /// </summary>
    public virtual bool HasWork(Segment segment) => IsStored(segment)
        ? HasContent
        : !_isAbandoned && Volatile.Read(ref _isLocked) == 0 && segment.Rows - Rows >= (segment.IsGrowing ? UnindexedRowsMax : 1);

    /// <summary>Indexes the next rows, unless another thread is doing so. Returns false in that case.</summary>
    public bool Extend(Segment segment, CancellationToken ct)
    {
        if (Interlocked.Exchange(ref _isLocked, 1) != 0)
        {
            return false;
        }

        try
        {
            if (IsStored(segment))
            {
                Clear();
                return true;
            }

            var before = Blocks; // If Clear() runs concurrently, the result of this step is discarded.
            Interlocked.CompareExchange(ref _blocks, Append(segment, before, ct), before);
            return true;
        }
        finally
        {
            Volatile.Write(ref _isLocked, 0);
        }
    }

    /// <summary>Frees the blocks. Running reads keep the ones that they have.</summary>
    public virtual void Clear() => Volatile.Write(ref _blocks, []);

    protected static int EndOf(Block[] blocks) => blocks is [.., var last] ? last.End : 0;

    /// <summary>Whether the segment has loaded an index file that replaces this in-memory index.</summary>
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

    protected IEnumerable<Cell> Read(Segment segment, int row, int end, CancellationToken ct)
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

    /// <summary>One value of a column. The column is null if the row was written before the field was added.</summary>
    protected readonly record struct Cell(Column? Column, int Row);

    protected abstract record Block(int FirstRow, int Rows, int Entries, long Bytes)
    {
        public int End => FirstRow + Rows;
    }
}
