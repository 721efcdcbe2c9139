using System.Globalization;

namespace MiniMilvus.Engine.Lifecycle;

internal sealed record StageTime(string Name, TimeSpan Duration);

/// <summary>The stages of a start or a stop, in the order in which they ran.</summary>
internal sealed class StageTimes(IReadOnlyList<StageTime> stages)
{
    public static readonly StageTimes None = new([]);

    public IReadOnlyList<StageTime> Stages => stages;

    public TimeSpan Total => TimeSpan.FromTicks(stages.Sum(stage => stage.Duration.Ticks));

    public StageTimes Append(string name, TimeSpan duration) => new([.. stages, new(name, duration)]);

    /// <summary>Puts the rest of the process's age before the stages, as <c>launch</c>.</summary>
    public StageTimes AfterLaunch(TimeSpan processAge) =>
        new([new("launch", processAge > Total ? processAge - Total : TimeSpan.Zero), .. stages]);

    /// <summary>For example, <c>25.5 ms: launch=20.0 resolve=1.5 open=4.0</c>.</summary>
    public override string ToString() =>
        $"{Milliseconds(Total)} ms: {string.Join(' ', stages.Select(stage => $"{stage.Name}={Milliseconds(stage.Duration)}"))}";

    private static string Milliseconds(TimeSpan duration) => duration.TotalMilliseconds.ToString("0.0", CultureInfo.InvariantCulture);
}
