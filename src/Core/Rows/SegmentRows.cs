using System.Numerics;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Core.Rows;

/// <summary>Consecutive rows of a segment that are stored together.</summary>
internal sealed record RowBlock(RowBatch Rows, int FirstRow)
{
    public int End => FirstRow + Rows.Count;
}

/// <summary>
/// The rows of an unflushed segment, copied from their messages into column blocks. Blocks double in size up to a limit, regardless of the
/// messages, so the cost of a read does not depend on how the rows were batched:
/// <code>
/// messages  [a][b][c d e f g h i][j][k]
/// blocks    [a  b][c d][e f g h][i j k _ _ _ _ _]
/// </code>
/// A row never moves or changes, so readers need no lock. Vectors, text and JSON are in native memory, which disposal frees.
/// </summary>
internal sealed class SegmentRows : IDisposable
{
    public const int ChunkBytesMax = 4 << 20;

    /// <summary>The first block is small, because a node may have thousands of nearly empty segments.</summary>
    private const int FirstBlockRows = 64, FirstChunkBytes = 16 << 10;

    /// <summary>The row limit keeps scalar columns out of the large object heap.</summary>
    private const int BlockRowsMax = 4096;

    private readonly Lock _gate = new();
    private readonly List<IDisposable> _chunks = [];
    private ColumnBlock[] _open = [];
    private RowBlock[] _blocks = [];
    private long[] _ticks = [];
    private int _count, _openStart, _openEnd, _layoutStart;

    /// <summary>The rows so far and their commit ticks. An append may replace the last block with a longer view of its memory.</summary>
    public (RowBlock[] Blocks, ReadOnlyMemory<long> Ticks) Read()
    {
        lock (_gate)
        {
            return (_blocks, _ticks.AsMemory(0, _count));
        }
    }

    /// <summary>Stores the rows of a message, unless another reader of the same log already has.</summary>
    /// <param name="firstRow">The number of rows in the segment's earlier messages.</param>
    public void Append(RowBatch rows, Timestamp tick, int firstRow)
    {
        lock (_gate)
        {
            if (rows.Count > 0 && firstRow != _count && (firstRow > _count || _ticks[firstRow] != (long)tick.Value))
            {
                throw MiniMilvusException.Internal($"row {firstRow} at tick {tick} does not match the {_count} rows read before (T4)");
            }

            var end = firstRow + rows.Count;
            if (end > _ticks.Length)
            {
                Array.Resize(ref _ticks, Math.Max(end, 2 * _ticks.Length));
            }

            while (_count < end)
            {
                OpenBlockFor(rows);
                var (from, at, count) = (_count - firstRow, _count - _openStart, Math.Min(end, _openEnd) - _count);
                var columns = new RowBatch(
                    rows.PrimaryKeyColumn.Field, [.. _open.Select(c => c.Write(at, rows.Find(c.Field)!, from, count))]);
                if (at == 0)
                {
                    _blocks = [.. _blocks, new RowBlock(columns, _openStart)];
                }
                else
                {
                    Volatile.Write(ref _blocks[^1], new RowBlock(columns, _openStart));
                }

                _ticks.AsSpan(_count, count).Fill((long)tick.Value);
                _count += count;
            }
        }
    }

    public void Dispose()
    {
        _chunks.ForEach(chunk => chunk.Dispose());
        (_open, _blocks) = ([], []);
    }

    private void OpenBlockFor(RowBatch rows)
    {
        // The layout changes in a log that still has narrow vectors as floats, from before cluster version 2.
        if (rows.Columns.Length != _open.Length || !Array.TrueForAll(_open, c => c.Accepts(rows.Find(c.Field))))
        {
            _layoutStart = _openEnd = _count;
        }

        if (_count == _openEnd)
        {
            var rowBytes = rows.Columns.Max(c => c.EncodedDim > 0 ? c.ValueBytes / c.Count : 1);
            var capacity = Math.Clamp(_count - _layoutStart, RowsIn(FirstChunkBytes, FirstBlockRows), RowsIn(ChunkBytesMax, BlockRowsMax));
            _open = [.. rows.Columns.Select(c => c.NewBlock(capacity, _chunks))];
            (_openStart, _openEnd) = (_count, _count + capacity);

            // Powers of two keep blocks aligned to the words of a bitmap.
            int RowsIn(int bytes, int rowsMax) => Math.Min(rowsMax, 1 << BitOperations.Log2((ulong)(bytes / rowBytes)));
        }
    }
}
