using MiniMilvus.Core.Events;

namespace MiniMilvus.Engine.Telemetry;

/// <summary>Two that hear the stations, each when it wants to.</summary>
internal sealed class BothSinks(IStationSink one, IStationSink other) : IStationSink
{
    public bool IsEnabled => one.IsEnabled || other.IsEnabled;

    public void Emit(in StationEvent value)
    {
        if (one.IsEnabled)
        {
            one.Emit(value);
        }

        if (other.IsEnabled)
        {
            other.Emit(value);
        }
    }

    public void Finish(in FinishedRead read)
    {
        one.Finish(read);
        other.Finish(read);
    }
}
