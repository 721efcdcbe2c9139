using System.Diagnostics.Metrics;
using MiniMilvus.Core.Memory;
using MiniMilvus.QueryNode.Channels;
using MiniMilvus.QueryNode.Recall;

namespace MiniMilvus.QueryNode;

/// <summary>Metrics of the query node. Those that have an equivalent in Milvus use its name.</summary>
internal sealed class QueryNodeMetrics : IDisposable
{
    private const int RecallSeriesMax = 100;
    public const string MeterName = "MiniMilvus.QueryNode";
    private readonly Meter _meter = new(MeterName);
    private long _growingRows;
    private long _rowsWaitingForGraph;

    public QueryNodeMetrics()
    {
        Searches = _meter.CreateCounter<long>("milvus_querynode_sq_req_count", "{request}", "searches and queries executed");
        Distances = _meter.CreateCounter<long>("minimilvus_querynode_distances_computed", "{distance}", "distances computed by searches");
        GraphsBuilt = _meter.CreateCounter<long>("minimilvus_querynode_growing_graph_steps", "{step}", "graph indexing steps completed");
        GraphInsertions = _meter.CreateCounter<long>("minimilvus_querynode_graph_insertions", "{row}", "rows inserted into growing graphs");
        GraphInsertions.Add(0); // Makes the series visible before the first step.
        RowsConsumed = _meter.CreateCounter<long>("milvus_querynode_consumer_msg_count", "{row}", "rows consumed from the log");
        ColdReads = _meter.CreateCounter<long>("minimilvus_querynode_cold_reads", "{request}", "reads that included a cold segment");
        Evictions = _meter.CreateCounter<long>("minimilvus_querynode_evicted_segments", "{segment}", "segments evicted from memory");
        ShardsClosed = _meter.CreateCounter<long>("minimilvus_querynode_closed_shards", "{shard}", "idle shards that were closed");
        RowsScanned = _meter.CreateCounter<long>(
            "minimilvus_querynode_filter_scanned_rows", "{row}", "rows that filters scanned without an index, once per condition");
        RowsScanned.Add(0);
        WaitTime = _meter.CreateHistogram<double>(
            "milvus_querynode_sq_wait_tsafe_latency", "ms", "how long reads waited for tSafe to reach their guarantee timestamp");
        _meter.CreateObservableGauge(
            "minimilvus_querynode_growing_rows", () => Interlocked.Read(ref _growingRows), "{row}", "rows in growing segments");
        _meter.CreateObservableGauge("minimilvus_querynode_rows_waiting_for_graph", () => Interlocked.Read(ref _rowsWaitingForGraph),
            "{row}", "indexing backlog: rows that searches scan because they are not yet in a graph");
    }

    public Counter<long> Searches { get; }
    public Counter<long> Distances { get; }
    public Counter<long> GraphsBuilt { get; }
    public Counter<long> GraphInsertions { get; }
    public Counter<long> RowsConsumed { get; }
    public Counter<long> ColdReads { get; }
    public Counter<long> Evictions { get; }
    public Counter<long> ShardsClosed { get; }
    public Counter<long> RowsScanned { get; }
    public Histogram<double> WaitTime { get; }

    public long GrowingRows => Interlocked.Read(ref _growingRows);
    public long RowsWaitingForGraph => Interlocked.Read(ref _rowsWaitingForGraph);

    public void AddGrowingRows(long rows) => Interlocked.Add(ref _growingRows, rows);

    public void AddWaitingRows(long rows) => Interlocked.Add(ref _rowsWaitingForGraph, rows);

    public void ObserveGrowing(MemoryQuota budget) =>
        _meter.CreateObservableGauge("minimilvus_querynode_growing_bytes", () => budget.Used, "bytes",
            "memory used by growing segments and buffered deletes; limited by QueryNode:GrowingBytesMax");

    public void ObserveSegments(Func<IEnumerable<ShardSnapshot>> shards)
    {
        _meter.CreateObservableGauge(
            "minimilvus_querynode_open_shards", () => shards().LongCount(), "{shard}", "shards that follow their log");
        _meter.CreateObservableGauge("minimilvus_querynode_resident_segments", () => shards().Sum(s => (long)s.Sealed.Length),
            "{segment}", "flushed segments that are in memory or mapped");
        _meter.CreateObservableGauge("minimilvus_querynode_cold_segments", () => shards().Sum(s => (long)s.Cold.Length),
            "{segment}", "flushed segments that are read on demand");
        _meter.CreateObservableGauge(
            "minimilvus_querynode_deleted_rows", () => shards().SelectMany(s => s.Segments).Sum(s => (long)s.Deletes.Count),
            "{row}", "deleted rows not yet purged from growing and resident segments");
    }

    public void ObserveLag(Func<double> seconds) =>
        _meter.CreateObservableGauge(
            "milvus_querynode_tsafe_lag_seconds", seconds, "s", "how far the slowest shard's tSafe is behind the clock");

    public void ObserveRecall(Func<FieldRecall[]> report)
    {
        _meter.CreateObservableGauge("minimilvus_querynode_recall", () => Fields().Select(f => Of(f, f.Recall)),
            "", "mean recall of recently sampled queries, compared with an exact scan");
        _meter.CreateObservableGauge("minimilvus_querynode_recall_samples", () => Fields().Select(f => Of(f, f.Samples)),
            "{query}", "sampled queries in minimilvus_querynode_recall");

        IEnumerable<FieldRecall> Fields() => report().OrderByDescending(f => f.Samples).Take(RecallSeriesMax);

        static Measurement<double> Of(FieldRecall field, double value) =>
            new(value, new("collection_id", field.Collection), new("field_id", field.Field));
    }

    public void Dispose() => _meter.Dispose();
}
