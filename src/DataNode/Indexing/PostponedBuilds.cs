using System.Collections.Concurrent;
using MiniMilvus.Core;

namespace MiniMilvus.DataNode.Indexing;

/// <summary>
/// Delays index builds that ran out of memory, which usually frees up once a write burst is flushed. The backoff is exponential, because
/// each failed attempt costs a full garbage collection.
/// </summary>
internal sealed class PostponedBuilds(TimeSpan pauseFirst, TimeProvider time)
{
    private const int BackoffFactorMax = 64;

    private readonly ConcurrentDictionary<(SegmentId Segment, long Index), (long Since, TimeSpan Pause)> _builds = [];

    /// <returns>The delay before the next attempt.</returns>
    public TimeSpan Add(MissingIndex build)
    {
        var pause = _builds.TryGetValue(KeyOf(build), out var before) ? 2 * before.Pause : pauseFirst;
        pause = pause < BackoffFactorMax * pauseFirst ? pause : BackoffFactorMax * pauseFirst;
        _builds[KeyOf(build)] = (time.GetTimestamp(), pause);
        return pause;
    }

    /// <summary>Removes the postponed builds from the list, and forgets those that are no longer in it.</summary>
    /// <returns>The time until the next one is due, or null if none is postponed.</returns>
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
            .Where(b => b.Left.TotalMilliseconds >= 1).ToDictionary(); // A shorter delay returns at once.
        missing.RemoveAll(m => waiting.ContainsKey(KeyOf(m)));
        return waiting.Count == 0 ? null : waiting.Values.Min();
    }

    private static (SegmentId, long) KeyOf(MissingIndex build) => (build.Segment.Id, build.Index.Id);
}
