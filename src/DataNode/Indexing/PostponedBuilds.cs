using System.Collections.Concurrent;
using MiniMilvus.Core;

namespace MiniMilvus.DataNode.Indexing;

/// <summary>
/// Builds that found no memory. It mostly comes back when a burst of writes has been flushed; where it does not, each try costs a full
/// garbage collection, so the pauses double.
/// </summary>
internal sealed class PostponedBuilds(TimeSpan pauseFirst, TimeProvider time)
{
    private const int PausesMax = 64;

    private readonly ConcurrentDictionary<(SegmentId Segment, long Index), (long Since, TimeSpan Pause)> _builds = [];

    /// <returns>How long it waits.</returns>
    public TimeSpan Add(MissingIndex build)
    {
        var pause = _builds.TryGetValue(KeyOf(build), out var before) ? 2 * before.Pause : pauseFirst;
        pause = pause < PausesMax * pauseFirst ? pause : PausesMax * pauseFirst;
        _builds[KeyOf(build)] = (time.GetTimestamp(), pause);
        return pause;
    }

    /// <summary>Takes out those that wait, and forgets those that are not missing any more.</summary>
    /// <returns>When the first of them is due; null if none waits.</returns>
    public TimeSpan? TakeOutOf(List<MissingIndex> missing)
    {
        if (_builds.IsEmpty)
        {
            return null;
        }

        foreach (var gone in _builds.Keys.Except(missing.Select(KeyOf)))
        {
            _builds.TryRemove(gone, out _);
        }

        var waiting = _builds.Select(b => (b.Key, Left: b.Value.Pause - time.GetElapsedTime(b.Value.Since)))
            .Where(b => b.Left.TotalMilliseconds >= 1).ToDictionary(); // A shorter delay is none.
        missing.RemoveAll(m => waiting.ContainsKey(KeyOf(m)));
        return waiting.Count == 0 ? null : waiting.Values.Min();
    }

    private static (SegmentId, long) KeyOf(MissingIndex build) => (build.Segment.Id, build.Index.Id);
}
