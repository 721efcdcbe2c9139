namespace MiniMilvus.Engine.Lifecycle;

/// <summary>Times the stages of a <see cref="Server"/>, and keeps the steps that undo them.</summary>
internal sealed class Stages(TimeProvider time)
{
    private readonly Stack<(string Name, Func<Task> Run)> _stops = new();
    private long _began = time.GetTimestamp();

    public StageTimes Started { get; private set; } = StageTimes.None;

    public StageTimes Stopped { get; private set; } = StageTimes.None;

    /// <summary>Ends a stage of the start. The next one begins now.</summary>
    public void Finish(string name)
    {
        var now = time.GetTimestamp();
        Started = Started.Append(name, time.GetElapsedTime(_began, now));
        _began = now;
    }

    /// <summary>Call it before a stage that can fail halfway, so that the step also undoes a part of the stage.</summary>
    public void OnStop(string name, Func<Task> stop) => _stops.Push((name, stop));

    /// <summary>Runs the steps, the last added first. One that fails does not skip the others, which release locks and ports.</summary>
    public async Task StopAsync()
    {
        if (!_stops.TryPop(out var stop))
        {
            return;
        }

        var began = time.GetTimestamp();
        try
        {
            await stop.Run();
        }
        finally
        {
            Stopped = Stopped.Append(stop.Name, time.GetElapsedTime(began));
            await StopAsync();
        }
    }
}
