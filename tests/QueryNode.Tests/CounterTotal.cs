using System.Diagnostics.Metrics;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>Sums what is added to one counter from now on.</summary>
internal sealed class CounterTotal : IDisposable
{
    private readonly MeterListener _listener = new();
    private long _value;

    public CounterTotal(Counter<long> counter)
    {
        _listener.SetMeasurementEventCallback<long>((_, count, _, _) => Interlocked.Add(ref _value, count));
        _listener.EnableMeasurementEvents(counter);
    }

    public long Value => Interlocked.Read(ref _value);

    public void Dispose() => _listener.Dispose();
}
