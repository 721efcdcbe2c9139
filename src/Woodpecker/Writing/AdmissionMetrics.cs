using System.Diagnostics.Metrics;
using MiniMilvus.Woodpecker.Reading;

namespace MiniMilvus.Woodpecker.Writing;

/// <summary>Backpressure metrics, for <c>/metrics</c>.</summary>
internal sealed class AdmissionMetrics : IDisposable
{
    private readonly Meter _meter = new("MiniMilvus.Woodpecker");
    private readonly Counter<long> _throttled;
    private readonly Counter<double> _throttledSeconds;
    private readonly Counter<long> _rejected;

    public AdmissionMetrics(WriteAdmission admission, LocalLogs logs)
    {
        _meter.CreateObservableGauge(
            "minimilvus_woodpecker_unacked_bytes", () => admission.UnackedBytes, "bytes", "Entries of all logs that are not durable yet");
        _meter.CreateObservableGauge("minimilvus_woodpecker_memory_pressure", () => admission.MemoryPressure, "",
            "Backpressure from memory: 0 = none, below 1 = throttled, 1 = rejected");
        _meter.CreateObservableGauge("minimilvus_woodpecker_disk_pressure", () => admission.DiskPressure, "",
            "Backpressure from disk space: 0 = none, below 1 = throttled, 1 = rejected");
        _meter.CreateObservableGauge("minimilvus_woodpecker_flush_budget", () => FlushBudgets(logs), "flushes",
            "Flushes to object storage that a log may start without waiting for the flush interval");
        _throttled = _meter.CreateCounter<long>(
            "minimilvus_woodpecker_slowed_appends", "appends", "Appends delayed by memory or disk pressure");
        _throttledSeconds = _meter.CreateCounter<double>(
            "minimilvus_woodpecker_slowed_seconds", "seconds", "Total delay of appends under memory or disk pressure");
        _rejected = _meter.CreateCounter<long>(
            "minimilvus_woodpecker_refused_appends", "appends", "Appends rejected for lack of memory or disk space");
    }

    public void RecordThrottled(TimeSpan delay)
    {
        _throttled.Add(1);
        _throttledSeconds.Add(delay.TotalSeconds);
    }

    public void RecordRejected(string resource) => _rejected.Add(1, new KeyValuePair<string, object?>("by", resource));

    public void Dispose() => _meter.Dispose();

    private static IEnumerable<Measurement<long>> FlushBudgets(LocalLogs logs)
    {
        foreach (var writer in logs.Writers)
        {
            if (!writer.Stopped.IsCompleted && writer.FlushBudget is { } remaining)
            {
                yield return new(remaining, new KeyValuePair<string, object?>("log", writer.Log));
            }
        }
    }
}
