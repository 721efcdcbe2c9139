using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Search;

/// <summary>
/// The segments of one read, wherever they are stored. <see cref="ReadView"/> serves those in memory, and <see cref="Cold.ColdRead"/> adds
/// the others. Each method handles all segments together, so that resident segments can share a top-k threshold and cold segments can share
/// round trips to the bucket.
/// </summary>
internal interface ISegmentSource : IDisposable
{
    /// <summary>
    /// Passes each segment to the callback once, in a view that is valid only during that call. Calls may run concurrently.
    /// </summary>
    /// <param name="keys">If given, segments that cannot contain any of these keys may be skipped.</param>
    Task VisitAsync(ImmutableArray<PrimaryKey>? keys, Func<ReadView, CancellationToken, Task> visit, CancellationToken ct);

    /// <summary>Counts the visible rows, from the catalog where possible and otherwise with <paramref name="count"/>.</summary>
    Task<long> CountAsync(ImmutableArray<PrimaryKey>? keys, Func<ReadView, CancellationToken, Task<long>> count, CancellationToken ct);

    /// <summary>Collects the corpus statistics of BM25, from postings in storage or with <paramref name="count"/>.</summary>
    /// <param name="count">Null if the statistics are known. The postings in storage are still read, to prepare their search.</param>
    Task CountTermsAsync(Bm25 bm25, Func<ReadView, CancellationToken, Task>? count, CancellationToken ct);

    /// <summary>Offers each segment's candidates to the collector, from an index in storage or with <paramref name="search"/>.</summary>
    Task SearchAsync(HitCollector hits, Func<ReadView, CancellationToken, Task> search, CancellationToken ct);

    /// <summary>Fetches the output fields of the final rows, and returns a function that locates each row's columns.</summary>
    Task<Func<FoundRow, RowRun>> FetchAsync(IReadOnlyList<FoundRow> rows, CancellationToken ct);
}

/// <summary>Identifies and orders a row without keeping its segment in memory.</summary>
/// <param name="Partition">Never a part.</param>
internal readonly record struct FoundRow(SegmentId Segment, int Row, PrimaryKey Key, Timestamp Tick, PartitionId Partition = default)
{
    public RowId Id => new(Key, Partition);

    /// <summary>
    /// Orders rows by insertion. The tick alone is not enough: the rows of one insert share a tick, and a restore combines many inserts
    /// into one.
    /// </summary>
    public (Timestamp, long, int) LogOrder => (Tick, Segment.Value, Row);

    public static FoundRow Of(Segment segment, int row) =>
        new(segment.Id, row, segment.KeyOf(row), segment.TickOf(row), segment.Partition.Whole);
}

/// <summary>The node-wide settings and resources that reads use.</summary>
internal sealed record ReadServices(
    QueryNodeOptions Options, IComputePool Pool, MessageRoom Messages, HnswScratchPool Scratch, BacklogScans Backlog);
