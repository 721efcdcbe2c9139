using System.Collections.Concurrent;
using MiniMilvus.Core;

namespace MiniMilvus.StreamingNode.Recovery;

/// <summary>
/// Capped exponential backoff for reopening a failed channel. Each attempt starts a new term, which requires metadata writes and fencing
/// the log, and failures such as a full disk tend to persist.
/// </summary>
internal sealed class ReopenBackoff
{
    public static readonly TimeSpan First = TimeSpan.FromMilliseconds(200);
    public static readonly TimeSpan Longest = TimeSpan.FromSeconds(5);
    private readonly ConcurrentDictionary<PChannel, TimeSpan> _nextDelay = new();

    /// <summary>The error of each channel that has not opened since it failed.</summary>
    public ConcurrentDictionary<PChannel, string> Errors { get; } = new();

    /// <summary>Returns how long to wait after a failure before reopening the channel.</summary>
    /// <param name="termDuration">
    /// How long the failed term lasted. A long duration resets the backoff: an attempt that was slow to fail, for example while waiting for
    /// log stores, needs little further delay.
    /// </param>
    public TimeSpan After(PChannel channel, TimeSpan termDuration)
    {
        var delay = termDuration < Longest / 2 && _nextDelay.TryGetValue(channel, out var next) ? next : First;
        _nextDelay[channel] = delay * 2 < Longest ? delay * 2 : Longest;
        return delay;
    }
}
