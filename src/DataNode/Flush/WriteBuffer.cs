using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;
using MiniMilvus.DataNode.Checkpoints;

namespace MiniMilvus.DataNode.Flush;

/// <summary>The rows of one message and the commit tick at which they become visible (S10).</summary>
internal readonly record struct BufferedRows(RowBatch Rows, Timestamp CommitTick);

/// <summary>
/// Station 15: holds the rows of one unflushed segment in log order, in blocks that a query node may share. An evicted buffer keeps
/// only the row count, and its rows are read from the log again when it is flushed.
/// </summary>
internal sealed class WriteBuffer(
    SegmentId segment,
    CollectionId collection,
    PartitionId partition,
    int schemaVersion,
    ResumePoint resumeFrom,
    long now,
    long logBytes,
    SharedRows shared,
    Reservation memory) : IDisposable
{
    private SharedRows.Lease? _lease;

    public SegmentId Segment { get; } = segment;
    public CollectionId Collection { get; } = collection;
    public PartitionId Partition { get; } = partition;
    public int SchemaVersion { get; } = schemaVersion;
    /// <summary>The checkpoint may not pass this while the segment is unflushed (S4).</summary>
    public ResumePoint ResumeFrom { get; } = resumeFrom;
    /// <summary>The number of bytes consumed from the pchannel when the segment was created.</summary>
    public long LogBytesAtStart { get; } = logBytes;
    public long CreatedAt { get; } = now;
    public long LastRowAt { get; private set; } = now;
    public long Rows { get; private set; }
    public long Bytes => memory.Bytes;
    /// <summary>The size of the rows, even if they are evicted.</summary>
    public long RowBytes { get; private set; }
    /// <summary>The position of the last message with rows. The Flush message may come much later.</summary>
    public LogPosition LastInsert { get; private set; }
    public bool IsEvicted { get; private set; }
    public bool IsSealed { get; private set; }
    /// <summary>Whether a seal has been requested for the shard since this segment was created.</summary>
    public bool IsSealRequested { get; set; }
    /// <summary>Whether its collection or partition was dropped, so that its rows will not be persisted.</summary>
    public bool IsDiscarded { get; private set; }
    /// <summary>The position of the segment's Flush message.</summary>
    public LogPosition End { get; private set; }

    public void Add(RowBatch rows, Timestamp commitTick, LogPosition position, long at)
    {
        if (!IsEvicted)
        {
            _lease ??= shared.Open(Segment, position);
            _lease.Rows.Append(rows, commitTick, (int)Rows);
            memory.Add(rows.Bytes);
        }

        Rows += rows.Count;
        RowBytes += rows.Bytes;
        (LastRowAt, LastInsert) = (at, position);
    }

    /// <summary>The rows of a sealed buffer that is neither empty nor evicted. They are valid until it is disposed.</summary>
    public ColumnAssembly Read()
    {
        var (blocks, ticks) = _lease!.Rows.Read();
        return new ColumnAssembly([.. blocks.Select(b => b.Rows)], ticks);
    }

    public void Seal(LogPosition end)
    {
        IsSealed = true;
        End = end;
    }

    public void Evict()
    {
        IsEvicted = true;
        Dispose();
    }

    public void Discard()
    {
        IsDiscarded = true;
        Dispose();
    }

    /// <summary>Releases the rows. The segment's metadata stays valid.</summary>
    public void Dispose()
    {
        _lease?.Dispose();
        memory.Dispose();
    }
}
