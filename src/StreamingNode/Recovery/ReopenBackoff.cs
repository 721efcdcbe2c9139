using System.Collections.Concurrent;
using MiniMilvus.Core;

namespace MiniMilvus.StreamingNode.Recovery;

/// <summary>
/// Capped exponential backoff for reopening a failed channel. Each term costs metadata writes and a fence, and failures such as a full disk
/// tend to persist.
/// </summary>
internal sealed class ReopenBackoff
{
    public static readonly TimeSpan First = TimeSpan.FromMilliseconds(200);
    public static readonly TimeSpan Longest = TimeSpan.FromSeconds(5);
    private readonly ConcurrentDictionary<PChannel, TimeSpan> _next = new();

    /// <param name="owned">
    /// How long the failed term lasted. A long term, such as a wait for log stores, resets the backoff to speed up recovery.
    /// </param>
    public TimeSpan After(PChannel channel, TimeSpan owned)
    {
        var delay = owned < Longest / 2 && _next.TryGetValue(channel, out var next) ? next : First;
        _next[channel] = delay * 2 < Longest ? delay * 2 : Longest;
        return delay;
    }
}
