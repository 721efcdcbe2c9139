using System.Collections.Concurrent;
using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Texts;
using MiniMilvus.Core.Time;
using MiniMilvus.Index;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Filters;
using MiniMilvus.Index.Postings;
using MiniMilvus.Index.Values;
using MiniMilvus.Index.Vectors;
using MiniMilvus.QueryNode.Channels;
using MiniMilvus.QueryNode.Postings;
using MiniMilvus.Segments;

namespace MiniMilvus.QueryNode.Segments;

/// <summary>Consecutive rows of a segment that are stored in one vector source.</summary>
/// <param name="Index">A graph over a prefix of the source, or null; rows above its count are scanned.</param>
/// <param name="FirstRow">The segment row at which the source starts.</param>
/// <param name="Rows">How many of the source's rows a snapshot sees.</param>
internal readonly record struct VectorPart(VectorSource Source, VectorIndex? Index, int FirstRow, int Rows);

/// <summary>Columns of consecutive rows of a segment.</summary>
internal readonly record struct RowRun(ImmutableArray<Column> Columns, int FirstRow, int Rows)
{
    /// <summary>The field's column, or null if the rows were written before the field was added.</summary>
    public Column? Find(FieldId field)
    {
        foreach (var column in Columns)
        {
            if (column.Field == field)
            {
                return column;
            }
        }

        return null;
    }
}

/// <summary>
/// A segment in memory as reads see it, growing or sealed: rows with ticks and a delete mask. A row is visible at T iff
/// insert tick ≤ T &lt; delete tick. Reads never block; changes come from the shard, under its lock.
/// </summary>
internal abstract class Segment(SegmentId id, PartitionId partition) : IFilterSource
{
    private readonly ConcurrentDictionary<FieldId, PresentRows> _present = [];

    public SegmentId Id { get; } = id;
    public PartitionId Partition { get; } = partition;
    public DeleteMask Deletes { get; private protected set; } = new();

    /// <summary>The in-memory inverted indexes. Set before the segment is published.</summary>
    public SegmentPostings Postings { get; set; } = SegmentPostings.None;

    public abstract bool IsGrowing { get; }
    public abstract bool IsIndexed { get; }
    public abstract int Rows { get; }
    public abstract long Bytes { get; }

    /// <summary>
    /// Takes a reference for a read that found the segment in a snapshot; false when the segment has been freed meanwhile. The read calls
    /// <see cref="Release"/> once.
    /// </summary>
    public abstract bool TryAcquire();

    public abstract void Release();

    public abstract Timestamp TickOf(int row);

    public abstract PrimaryKey KeyOf(int row);

    public abstract RowRun RunOf(int row);

    /// <summary>Like <see cref="RunOf"/>, for a few scattered rows: the disk reads no pages ahead.</summary>
    public virtual RowRun PointRunOf(int row) => RunOf(row);

    /// <summary>The length of a row prefix that contains every row inserted at or before T.</summary>
    public abstract int RowsAt(Timestamp at);

    /// <summary>The rows below RowsAt(T) that were inserted at or before T. Null means all.</summary>
    public virtual BitSet? InsertedAt(Timestamp at) => null;

    /// <summary>
    /// Appends a key's rows that were inserted before <paramref name="insertedBefore"/> and are not deleted at
    /// <paramref name="notDeletedAt"/>, newest first. A delete also removes all older rows of its key, so the lookup stops at the first
    /// deleted row and its cost does not grow with the key's history.
    /// </summary>
    public abstract void FindKey(EncodedKey key, Timestamp insertedBefore, Timestamp notDeletedAt, List<int> rows);

    public abstract void MarkKeys(Column keys, BitSet rows, CancellationToken ct);

    public void MarkKeys(FieldId key, KeyBounds bounds, BitSet rows, CancellationToken ct)
    {
        foreach (var run in Runs(rows.Length))
        {
            ct.ThrowIfCancellationRequested();
            var keys = run.Find(key)!;
            foreach (var row in bounds.Narrow(KeyOrderOf(run.FirstRow, keys), keys).Span)
            {
                if (row < run.Rows)
                {
                    rows.Set(run.FirstRow + row);
                }
            }
        }
    }

    /// <summary>The rows of a run in key order, relative to its first row. They may include later rows of its key column.</summary>
    public abstract ReadOnlyMemory<int> KeyOrderOf(int firstRow, Column keys);

    /// <summary>Enumerates the first <paramref name="rows"/> rows in order, as runs of consecutive rows that are stored together.</summary>
    public abstract IEnumerable<RowRun> Runs(int rows);

    /// <summary>The rows that have a vector in a nullable field, or null if all do. The bitmap is shared: do not modify it.</summary>
    public BitSet? PresentRows(FieldId field, int rows) => _present.GetOrAdd(field, static f => new PresentRows(f)).Of(this, rows);

    /// <summary>The postings of a sparse vector field from the segment's index file, or null if none are loaded.</summary>
    public virtual ImmutableArray<PackedPostings>? StoredPostings(FieldId field) => null;

    /// <summary>The postings of a text field from the segment's index file, or null if none are loaded.</summary>
    public virtual TextPostings? StoredText(FieldId field) => null;

    /// <summary>Looks up a text query (<see cref="Index.Filters.FindWords"/>). The caller holds a reference to the segment.</summary>
    public BitSet? FindWords(FieldId field, TextQuery query, CancellationToken ct)
    {
        if (StoredText(field) is not { } stored)
        {
            return (Postings.Find(field) as FieldPostings)?.FindWords(query, ct);
        }

        var found = stored.Find(query, ct);
        if (query.HasOrder && stored.Positions is null)
        {
            foreach (var row in found)
            {
                ct.ThrowIfCancellationRequested();
                var run = RunOf(row);
                found.Set(row, run.Find(field) is StringColumn texts && query.IsMatch(texts.At(row - run.FirstRow)));
            }
        }

        return found;
    }

    public PhraseSearch? OpenPhrase(FieldId field, TextQuery query) =>
        StoredText(field) is { } stored ? stored.OpenPhrase(query) : (Postings.Find(field) as FieldPostings)?.OpenPhrase(query);

    public ValueBlock[] BlocksOf(IndexedValue key) => Postings.Find(key)?.ValueBlocks ?? [];

    public (ImmutableArray<Column> Columns, int FirstRow, int Rows) ColumnsOf(int row)
    {
        var run = RunOf(row);
        return (run.Columns, run.FirstRow, run.Rows);
    }

    public ImmutableArray<Column> PointColumnsOf(int row) => PointRunOf(row).Columns;

    /// <summary>Appends the vector sources and indexes that a search of the first <paramref name="rows"/> rows must read.</summary>
    public abstract void AddVectors(FieldId field, MetricType metric, int rows, List<VectorPart> to);

    /// <summary>Applies one delete message to the rows inserted before a cutoff, which is usually its own tick (S6).</summary>
    public void Delete(Column keys, Timestamp tick, Timestamp before)
    {
        if (EmptyFrom <= tick)
        {
            return;
        }

        var found = new List<int>();
        foreach (var i in Candidates(keys))
        {
            Delete(EncodedKey.Of(keys, i), tick, before, found);
        }

        Deletes.Publish();
    }

    /// <summary>Applies the delete messages that concern this segment's partition.</summary>
    public void Delete(ReadOnlySpan<LoggedDelete> deletes, CancellationToken ct)
    {
        foreach (var delete in deletes)
        {
            ct.ThrowIfCancellationRequested();
            if (delete.Partition.Covers(Partition))
            {
                Delete(delete.Keys, delete.Tick, delete.Before);
            }
        }
    }

    /// <summary>Applies the deletes of a file that concern this segment, in one step.</summary>
    public void Delete(DeleteBatch batch, CancellationToken ct)
    {
        if (EmptyFrom <= batch.MinTick)
        {
            return;
        }

        var found = new List<int>();
        foreach (var i in Candidates(batch.Keys))
        {
            ct.ThrowIfCancellationRequested();
            if (new PartitionId(batch.Partitions.Span[i]).Covers(Partition))
            {
                Delete(EncodedKey.Of(batch.Keys, i), batch.TickOf(i), batch.BeforeOf(i), found);
            }
        }

        Deletes.Publish();
    }

    /// <summary>The tick at which the last row was deleted, or Max while a row is left.</summary>
    public Timestamp EmptyFrom => Deletes.Count == Rows ? Deletes.Last : Timestamp.Max;

    public LoadedSegment Describe() =>
        new(Id, Partition, IsGrowing, Rows, Bytes + Deletes.Bytes + Postings.Fields.Sum(f => f.Bytes), IsIndexed);

    /// <summary>The rows of a key column that may be in the segment.</summary>
    protected virtual IEnumerable<int> Candidates(Column keys) => Enumerable.Range(0, keys.Count);

    private void Delete(EncodedKey key, Timestamp tick, Timestamp before, List<int> found)
    {
        found.Clear();
        FindKey(key, before, tick, found);
        foreach (var row in found)
        {
            Deletes.Mark(row, tick);
        }
    }
}
