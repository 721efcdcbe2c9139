using System.Runtime.CompilerServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Segments;
using MiniMilvus.Segments.Backups;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Maintenance.Backups;

/// <summary>
/// Merges segments, each sorted by tick, into batches for a restore. If a key occurs more than once, its newest row comes last. Segments
/// are open only while their ticks overlap, and share a fixed budget for the rows that they read ahead.
/// </summary>
internal sealed class TickOrder(
    IEnumerable<BackupSegment> segments, CollectionSchema schema, Func<BackupSegment, CancellationToken, ValueTask<SegmentReader>> open,
    long batchBytes) : IDisposable
{
    private const int ReadAheadBatches = 4;
    private readonly Queue<BackupSegment> _waiting = new(segments.OrderBy(s => s.MinTick));
    private readonly List<Cursor> _open = [];

    /// <summary>The tick of the last row that was read.</summary>
    public Timestamp LastTick { get; private set; }

    /// <summary>Returns null after the last row.</summary>
    public async ValueTask<Timestamp?> NextTickAsync(CancellationToken ct) => (await NextAsync(ct))?.Tick;

    /// <summary>Reads the remaining rows up to a tick, inclusive.</summary>
    public async IAsyncEnumerable<(PartitionId Partition, RowBatch Rows)> ReadUntilAsync(
        Timestamp last, [EnumeratorCancellation] CancellationToken ct)
    {
        var batches = new PartitionBatches(batchBytes);
        while (await NextAsync(ct) is { } first && first.Tick <= last)
        {
            var until = _open.Where(c => c != first).Select(c => c.Tick).Append(last)
                .Append(_waiting.TryPeek(out var next) ? next.MinTick : Timestamp.Max).Min();
            var ready = batches.Add(first.Partition, first.Take(until, batchBytes));
            LastTick = first.TakenTick;
            if (!await first.FillAsync(ct))
            {
                first.Dispose();
                _open.Remove(first);
            }

            foreach (var batch in ready)
            {
                yield return batch;
            }
        }

        foreach (var batch in batches.TakeRest())
        {
            yield return batch;
        }
    }

    public void Dispose() => _open.ForEach(c => c.Dispose());

    private async ValueTask<Cursor?> NextAsync(CancellationToken ct)
    {
        while (_waiting.TryPeek(out var next) && !_open.Exists(c => c.Tick < next.MinTick))
        {
            var overlapping = _open.Count + _waiting.TakeWhile(s => s.MinTick <= next.MaxTick).Count();
            var windowBytes = batchBytes / Math.Max(overlapping, ReadAheadBatches) * ReadAheadBatches;
            _open.Add(new Cursor(await open(_waiting.Dequeue(), ct), next.Partition.Whole, schema, windowBytes));
            await _open[^1].FillAsync(ct);
        }

        return _open.MinBy(c => c.Tick);
    }

    /// <summary>Reads a segment in windows of rows. A segment without block tables is one window, which is mapped.</summary>
    private sealed class Cursor(SegmentReader reader, PartitionId partition, CollectionSchema schema, long windowBytes) : IDisposable
    {
        private readonly List<FieldSchema> _added =
            [.. schema.Fields.Where(field => field.Function is null && reader.Manifest.Files.All(f => f.Field != field.Id))];

        /// <summary>Backups of releases before 0.9.0 contain function outputs, which the server computes again.</summary>
        private readonly List<SegmentFile> _files = [.. reader.Manifest.Files.Where(file => !schema.IsFunctionOutput(file.Field))];

        private readonly List<FileView> _views = [];
        private readonly List<Column> _columns = [];
        private List<BlockTable>? _tables;
        private ReadOnlyMemory<long> _ticks;
        private long? _addedBytes;
        private int _at, _end;

        public PartitionId Partition => partition;

        public Timestamp Tick => new((ulong)_ticks.Span[_at]);

        /// <summary>The tick of the last row of a <see cref="Take"/>, until the next window is read.</summary>
        public Timestamp TakenTick => new((ulong)_ticks.Span[_at - 1]);

        /// <summary>Reads the next window if this one is used up. Returns false at the end of the segment.</summary>
        public async ValueTask<bool> FillAsync(CancellationToken ct)
        {
            if (_at < _ticks.Length || _end == reader.Manifest.Rows)
            {
                return _at < _ticks.Length;
            }

            _tables ??= [.. _files.Where(BlockTable.Exists).Select(file => BlockTable.Open(file, reader.Manifest.Rows))];
            var (count, isMapped) = (reader.Manifest.Rows - _end, _tables.Count < _files.Count);
            while (!isMapped && count > 1 && _tables.Sum(table => table.BytesBetween(_end, _end + count - 1)) > windowBytes)
            {
                count /= 2;
            }

            int[] rows = isMapped ? [] : [.. Enumerable.Range(_end, count)];
            _columns.Clear();
            foreach (var field in _files.Select(file => file.Field))
            {
                var (column, view) = isMapped
                    ? await reader.ViewColumnAsync(field, ct)
                    : (await reader.ReadRowsAsync(field, rows, ct), default(FileView));
                _views.AddRange(view is null ? [] : [view]);
                _columns.Add(column);
            }

            var ticks = (ScalarColumn<long>)_columns.Single(column => column.Field == FieldId.Timestamp);
            _columns.Remove(ticks);
            (_ticks, _at, _end) = (ticks.Values, 0, _end + count);
            return true;
        }

        /// <summary>A copy of the next rows up to a tick, inclusive, with all fields but function outputs. At least one row.</summary>
        public RowBatch Take(Timestamp until, long bytes)
        {
            // A null vector takes as much space as any other, so added fields can be much larger than the stored row.
            _addedBytes ??= _added.Sum(field => ColumnTypes.Of(field).NewDefault(field, 1).EncodedBytesAt(0));
            var taken = new List<int>();
            do
            {
                bytes -= _addedBytes.Value + _columns.Sum(column => column.EncodedBytesAt(_at));
                taken.Add(_at++);
            }
            while (bytes > 0 && _at < _ticks.Length && Tick <= until);

            var defaults = _added.Select(field => ColumnTypes.Of(field).NewDefault(field, taken.Count));
            return new RowBatch(reader.Manifest.PrimaryKey, [.. _columns.Select(column => column.Take([.. taken])), .. defaults]);
        }

        public void Dispose() => _views.ForEach(v => v.Dispose());
    }
}
