using System.Collections.Concurrent;

namespace MiniMilvus.DataNode.Planning;

/// <summary>
/// Suspends work after a failure, which leaves the counts unchanged and would otherwise be repeated at once. Segments are identified by
/// their manifest path, which a repair changes. Work on the whole shard has an empty path.
/// </summary>
internal sealed class JobBackoff(TimeSpan initialDelay, TimeProvider time)
{
    /// <summary>Identifies counting and compaction. Other work has the id of its index or request.</summary>
    public const long Rewrite = long.MinValue;

    private const int FactorMax = 64;

    private readonly ConcurrentDictionary<(string Manifest, long Work), Entry> _entries = [];

    public bool IsEmpty => _entries.IsEmpty;

    /// <summary>The remaining time of each suspension.</summary>
    public IEnumerable<TimeSpan> Remaining => _entries.Values.Select(RemainingOf).Where(r => r > TimeSpan.Zero);

    /// <summary>The error of a failed compaction or, if <paramref name="isRewrite"/> is false, of another job. Null if none.</summary>
    public string? FindError(bool isRewrite) =>
        _entries.Where(e => (e.Key.Work == Rewrite) == isRewrite).Select(e => e.Value.Error).Max(StringComparer.Ordinal);

    public bool Allows(string manifest, long work) => !_entries.TryGetValue((manifest, work), out var e) || RemainingOf(e) <= TimeSpan.Zero;

    /// <returns>The delay, which doubles with each failure.</returns>
    public TimeSpan Postpone(string manifest, long work, string? error = null)
    {
        var previous = _entries.GetValueOrDefault((manifest, work)).Delay;
        var delay = previous == TimeSpan.Zero ? initialDelay : previous < FactorMax * initialDelay ? 2 * previous : previous;
        _entries[(manifest, work)] = new(time.GetTimestamp(), delay, error);
        return delay;
    }

    public void Reset(string manifest, long work) => _entries.TryRemove((manifest, work), out _);

    public void GiveUp(string manifest, long work, string error) =>
        _entries[(manifest, work)] = new(time.GetTimestamp(), TimeSpan.MaxValue, error);

    /// <summary>The work whose suspension has ended.</summary>
    public List<(string Manifest, long Work)> Ended => [.. _entries.Keys.Where(key => Allows(key.Manifest, key.Work))];

    public void Retain(Func<string, long, bool> isNeeded)
    {
        foreach (var key in _entries.Keys.Where(key => !isNeeded(key.Manifest, key.Work)))
        {
            _entries.TryRemove(key, out _);
        }
    }

    private TimeSpan RemainingOf(Entry entry) => entry.Delay - time.GetElapsedTime(entry.Since);

    private readonly record struct Entry(long Since, TimeSpan Delay, string? Error);
}
