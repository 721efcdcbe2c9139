namespace MiniMilvus.Core.Events;

/// <summary>Where stations report to. When <see cref="IsEnabled"/> is false an emission costs one branch.</summary>
public interface IStationSink
{
    bool IsEnabled { get; }

    /// <summary>Takes the event and returns at once: the caller may be the only writer of a log.</summary>
    void Emit(in StationEvent value);

    /// <summary>Called at the end of every read, on its own call and whatever <see cref="IsEnabled"/> says.</summary>
    void Finish(in FinishedRead read)
    {
    }
}
