using MiniMilvus.Core;

namespace MiniMilvus.Woodpecker.Backends;

/// <summary>Reads a segment's blocks in order. A NotYet or Bad result does not advance the reader, so it can be retried.</summary>
internal interface ISegmentReader : IAsyncDisposable
{
    /// <summary>Passes on the caller's confirmed position before a read, so the reader can tell when its own is stale.</summary>
    void SetConfirmed(LogPosition confirmed)
    {
    }

    /// <summary>Reads the next block. It is <see cref="BlockReadKind.Skipped"/> if it ends before <paramref name="fromEntry"/>.</summary>
    ValueTask<BlockRead> NextAsync(long fromEntry, CancellationToken ct);

    /// <summary>Frees the buffers of completed prefetches, which will not be needed soon.</summary>
    void ReleaseReadAhead()
    {
    }

    /// <summary>The highest confirmed position recorded in the current or any later block; Beginning if there is none.</summary>
    ValueTask<LogPosition> FindConfirmedAheadAsync(CancellationToken ct);

    /// <summary>
    /// When the current block is missing, returns the highest confirmed position recorded in later blocks, or Beginning. Returns null if
    /// written blocks may not be visible yet, so that a gap does not prove data loss.
    /// </summary>
    ValueTask<LogPosition?> FindConfirmedBehindAsync(CancellationToken ct) => new((LogPosition?)null);
}
