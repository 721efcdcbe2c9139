using System.Diagnostics.Metrics;

namespace MiniMilvus.Woodpecker.GarbageCollection;

/// <summary>The log garbage collector's backlog and progress, for <c>/metrics</c>.</summary>
internal sealed class GcMetrics : IDisposable
{
    private readonly Meter _meter = new("MiniMilvus.Woodpecker");
    private readonly Counter<long> _segments;
    private readonly Counter<long> _bytes;
    private readonly Counter<long> _orphans;
    private readonly Counter<long> _failures;

    public GcMetrics(GcBacklog backlog)
    {
        _meter.CreateObservableGauge("minimilvus_woodpecker_gc_backlog_segments", () => backlog.Sum().Segments, "segments",
            "Log segments truncated and not collected");
        _meter.CreateObservableGauge("minimilvus_woodpecker_gc_backlog_bytes", () => backlog.Sum().Bytes, "bytes",
            "Bytes of log segments truncated and not collected");
        _meter.CreateObservableGauge("minimilvus_woodpecker_gc_backlog_oldest_seconds", () => backlog.Sum().Oldest.TotalSeconds, "seconds",
            "Time since the oldest uncollected log segment was truncated");
        _meter.CreateObservableGauge("minimilvus_woodpecker_gc_failed_logs", () => (long)backlog.Sum().Failed, "logs",
            "Logs whose last garbage collection failed; see the server log");
        _segments = _meter.CreateCounter<long>("minimilvus_woodpecker_gc_segments", "segments", "Log segments collected");
        _bytes = _meter.CreateCounter<long>("minimilvus_woodpecker_gc_bytes", "bytes", "Bytes of log segments collected");
        _orphans = _meter.CreateCounter<long>("minimilvus_woodpecker_gc_orphans", "segments", "Collected segments without metadata");
        _failures = _meter.CreateCounter<long>("minimilvus_woodpecker_gc_failures", "visits", "Failed garbage collection passes");
    }

    public void Collected(GcResult result)
    {
        _segments.Add(1);
        _bytes.Add(result.Bytes);
        _orphans.Add(result.IsOrphan ? 1 : 0);
    }

    public void Failed() => _failures.Add(1);

    public void Dispose() => _meter.Dispose();
}
