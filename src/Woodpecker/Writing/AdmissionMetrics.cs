using System.Diagnostics.Metrics;

namespace MiniMilvus.Woodpecker.Writing;

/// <summary>Backpressure metrics, for <c>/metrics</c>.</summary>
internal sealed class AdmissionMetrics : IDisposable
{
    private readonly Meter _meter = new("MiniMilvus.Woodpecker");
    private readonly Counter<long> _slowed;
    private readonly Counter<double> _slowedSeconds;
    private readonly Counter<long> _refused;

    public AdmissionMetrics(WriteAdmission admission)
    {
        _meter.CreateObservableGauge(
            "minimilvus_woodpecker_unacked_bytes", () => admission.UnackedBytes, "bytes", "Entries of all logs that are not durable yet");
        _meter.CreateObservableGauge("minimilvus_woodpecker_memory_pressure", () => admission.MemoryPressure, "",
            "Backpressure from memory: 0 = none, below 1 = throttled, 1 = rejected");
        _meter.CreateObservableGauge("minimilvus_woodpecker_disk_pressure", () => admission.DiskPressure, "",
            "Backpressure from disk space: 0 = none, below 1 = throttled, 1 = rejected");
        _slowed = _meter.CreateCounter<long>(
            "minimilvus_woodpecker_slowed_appends", "appends", "Appends delayed by memory or disk pressure");
        _slowedSeconds = _meter.CreateCounter<double>(
            "minimilvus_woodpecker_slowed_seconds", "seconds", "Total delay of appends under memory or disk pressure");
        _refused = _meter.CreateCounter<long>(
            "minimilvus_woodpecker_refused_appends", "appends", "Appends rejected for lack of memory or disk space");
    }

    public void Slowed(TimeSpan by)
    {
        _slowed.Add(1);
        _slowedSeconds.Add(by.TotalSeconds);
    }

    public void Refused(string why) => _refused.Add(1, new KeyValuePair<string, object?>("by", why));

    public void Dispose() => _meter.Dispose();
}
