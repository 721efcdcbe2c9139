using System.Diagnostics.Metrics;
using MiniMilvus.Core;
using MiniMilvus.Core.Memory;

namespace MiniMilvus.DataNode;

/// <summary>Counters and gauges of the data node, named after the equivalent Milvus metrics where those exist.</summary>
internal sealed class Metrics : IDisposable
{
    private readonly Meter _meter = new("MiniMilvus.DataNode");
    private readonly Counter<long> _consumedRows;
    private readonly Counter<long> _flushRequests;
    private readonly Counter<long> _flushedRows;
    private readonly Counter<long> _flushedBytes;
    private readonly Counter<long> _graphInsertions;
    private readonly Counter<long> _evictions;
    private readonly Counter<long> _garbageFiles;
    private readonly Histogram<double> _saveLatency;
    private readonly Histogram<double> _buildLatency;
    private readonly Histogram<double> _checkpointLag;
    private readonly Histogram<double> _compactionLatency;
    private readonly Counter<long> _compactedSegments;
    private readonly Counter<long> _compactedRows;
    private readonly Counter<long> _compactedBytes;
    private readonly Counter<long> _purgedRows;
    private long _bufferedRows;

    public Metrics(MemoryQuota budget)
    {
        _consumedRows = _meter.CreateCounter<long>("milvus_datanode_msg_rows_count", "rows", "Rows and deletes consumed from the log");
        _flushRequests = _meter.CreateCounter<long>(
            "milvus_datanode_flush_req_count", "segments", "Segment flushes requested by the log");
        _flushedRows = _meter.CreateCounter<long>("milvus_datanode_flushed_data_rows", "rows", "Rows and deletes in committed files");
        _flushedBytes = _meter.CreateCounter<long>("milvus_datanode_flushed_data_size", "bytes", "Bytes of committed files");
        _graphInsertions = _meter.CreateCounter<long>(
            "minimilvus_datanode_graph_insertions", "rows", "Rows whose graph links could not be reused or repaired");
        _evictions = _meter.CreateCounter<long>(
            "milvus_datanode_buffer_evictions", "buffers", "Growing buffers evicted to stay within the budget");
        _saveLatency = _meter.CreateHistogram<double>("milvus_datanode_save_latency", "ms", "Time from upload start to commit");
        _buildLatency = _meter.CreateHistogram<double>(
            "milvus_datanode_build_index_latency", "ms", "Time from reading the vectors to committing the index");
        _garbageFiles = _meter.CreateCounter<long>("minimilvus_datanode_garbage_files", "files", "Unreferenced files deleted");
        _checkpointLag = _meter.CreateHistogram<double>(
            "milvus_datanode_checkpoint_lag", "ms", "Lag of the committed checkpoint behind the consumed position");
        _compactionLatency = _meter.CreateHistogram<double>(
            "milvus_datanode_compaction_latency", "ms", "Time from planning a compaction to committing it");
        _compactedSegments = _meter.CreateCounter<long>(
            "minimilvus_datanode_compacted_segments", "segments", "Segments that were compacted into another");
        _compactedRows = _meter.CreateCounter<long>("minimilvus_datanode_compacted_rows", "rows", "Rows in the outputs of compactions");
        _compactedBytes = _meter.CreateCounter<long>("milvus_datanode_write_data_size", "bytes", "Bytes of the outputs of compactions");
        _purgedRows = _meter.CreateCounter<long>("minimilvus_datanode_purged_rows", "rows", "Deleted rows purged by compaction");
        _meter.CreateObservableGauge("milvus_datanode_buffer_bytes", () => budget.Used, "bytes", "Rows and deletes held in memory");
        _meter.CreateObservableGauge(
            "milvus_datanode_buffer_rows", () => Interlocked.Read(ref _bufferedRows), "rows", "Rows held for growing and sealed segments");
    }

    public void ObserveChannels(Func<int> count) => _meter.CreateObservableGauge(
        "minimilvus_datanode_channels", count, "logs", "Logs (pchannels) held by this data node");

    public void Consumed(string kind, long rows) => _consumedRows.Add(rows, new KeyValuePair<string, object?>("msg_type", kind));

    public void Buffered(long rows) => Interlocked.Add(ref _bufferedRows, rows);

    public void FlushRequested() => _flushRequests.Add(1);

    public void Collected(long files) => _garbageFiles.Add(files);

    public void InsertedIntoGraph(long rows) => _graphInsertions.Add(rows);

    public void Evicted() => _evictions.Add(1);

    public void Flushed(string kind, long rows, long bytes, TimeSpan elapsed)
    {
        var tag = new KeyValuePair<string, object?>("msg_type", kind);
        _flushedRows.Add(rows, tag);
        _flushedBytes.Add(bytes, tag);
        _saveLatency.Record(elapsed.TotalMilliseconds, tag);
    }

    public void IndexBuilt(TimeSpan elapsed) => _buildLatency.Record(elapsed.TotalMilliseconds);

    public void Compacted(int segments, long rows, long purged, long bytes, TimeSpan elapsed)
    {
        _compactedSegments.Add(segments);
        _compactedRows.Add(rows);
        _compactedBytes.Add(bytes);
        _purgedRows.Add(purged);
        _compactionLatency.Record(elapsed.TotalMilliseconds);
    }

    public void CheckpointLag(PChannel channel, long milliseconds) =>
        _checkpointLag.Record(milliseconds, new KeyValuePair<string, object?>("channel_name", channel.Name));

    public void Dispose() => _meter.Dispose();
}
