namespace MiniMilvus.Coordinator.Health;

/// <summary>
/// How long a node that lost its work must wait before it gets work again. The time doubles if the node fails again soon after its return,
/// so a flapping link causes ever fewer moves. The caller serializes access.
/// </summary>
internal sealed class Probation(TimeProvider time)
{
    private static readonly TimeSpan s_min = TimeSpan.FromSeconds(10), s_max = TimeSpan.FromMinutes(5), s_soon = TimeSpan.FromMinutes(1);
    private TimeSpan _length = s_min;
    private long? _since;

    public bool IsOver => _since is not { } since || time.GetElapsedTime(since) >= _length;

    public void Begin()
    {
        var isRelapse = _since is { } since && time.GetElapsedTime(since) < _length + s_soon;
        _length = !isRelapse ? s_min : _length * 2 < s_max ? _length * 2 : s_max;
        Restart();
    }

    /// <summary>Called while the fault lasts.</summary>
    public void Restart() => _since = time.GetTimestamp();
}
