using System.Collections.Concurrent;
using MiniMilvus.Core;

namespace MiniMilvus.DataNode.Indexing;

/// <summary>
/// Delays the retry of index builds that ran out of memory. Memory usually becomes available once a burst of writes has been flushed. The
/// backoff is exponential, because each failed attempt causes a full .NET garbage collection.
/// </summary>
internal sealed class PostponedBuilds(TimeSpan initialDelay, TimeProvider time)
{
    private const int BackoffFactorMax = 64;

    private readonly ConcurrentDictionary<(SegmentId Segment, long Index), (long Since, TimeSpan Delay)> _builds = [];

    /// <returns>The delay before the next attempt.</returns>
    public TimeSpan Add(MissingIndex build)
    {
        var delay = _builds.TryGetValue(KeyOf(build), out var previous) ? 2 * previous.Delay : initialDelay;
        delay = delay < BackoffFactorMax * initialDelay ? delay : BackoffFactorMax * initialDelay;
        _builds[KeyOf(build)] = (time.GetTimestamp(), delay);
        return delay;
    }

    /// <summary>
    /// Removes the builds whose delay has not elapsed from <paramref name="missing"/>. Also discards the backoff state of indexes that are
    /// no longer missing.
    /// </summary>
    /// <returns>The time until the next postponed build is due, or null if none is postponed.</returns>
    public TimeSpan? RemovePostponedFrom(List<MissingIndex> missing)
    {
        if (_builds.IsEmpty)
        {
            return null;
        }

        foreach (var obsolete in _builds.Keys.Except(missing.Select(KeyOf)))
        {
            _builds.TryRemove(obsolete, out _);
        }

        var waiting = _builds.Select(b => (b.Key, Remaining: b.Value.Delay - time.GetElapsedTime(b.Value.Since)))
            // Less than 1 ms counts as due, because Task.Delay would round it to zero.
            .Where(b => b.Remaining.TotalMilliseconds >= 1).ToDictionary();
        missing.RemoveAll(m => waiting.ContainsKey(KeyOf(m)));
        return waiting.Count == 0 ? null : waiting.Values.Min();
    }

    private static (SegmentId, long) KeyOf(MissingIndex build) => (build.Segment.Id, build.Index.Id);
}
