using MiniMilvus.Core.Time;
using MiniMilvus.DataNode.Flush;

namespace MiniMilvus.DataNode.Channels;

/// <summary>
/// Decides when to request that a growing segment be sealed: when it is too old, is idle, blocks the truncation of too much log (S3), or
/// has been evicted from memory. The size limit is enforced by the streaming node instead.
/// </summary>
internal sealed class SealPolicy(DataNodeOptions options, TimeProvider time)
{
    private const int IdleSteps = 20;

    /// <summary>When rows of the log were last erased, or zero.</summary>
    public Timestamp ErasedAt { get; set; }

    /// <summary>Returns the reason to seal the segment, or null if it may keep growing.</summary>
    public string? SealReason(WriteBuffer buffer, long logBytes, long now) =>
        time.GetElapsedTime(buffer.CreatedAt, now) >= AgeMaxOf(buffer) ? "age"
        : UntilIdle(buffer, now) <= TimeSpan.Zero ? "idle"
        : logBytes - buffer.LogBytesAtStart >= options.SealBacklogBytes ? "blocks log truncation"
        : buffer.IsEvicted ? "memory"
        : null;

    /// <summary>The time until <see cref="SealReason"/> may change without new messages.</summary>
    public TimeSpan TimeUntilNextCheck(WriteBuffer buffer, long now)
    {
        var untilMaxAge = AgeMaxOf(buffer) - time.GetElapsedTime(buffer.CreatedAt, now);
        var untilIdle = UntilIdle(buffer, now);
        var remaining = untilIdle < untilMaxAge ? untilIdle : untilMaxAge;
        // If the seal is already due, check again when the request may be repeated.
        return remaining > TimeSpan.Zero ? remaining : options.SealRequestInterval;
    }

    /// <summary>
    /// A log segment is deleted whole, so a buffer that may begin in one with erased rows keeps them on disk. Such buffers are sealed as
    /// often as the log rolls over, and all are gone two rollovers after the erasure (D4).
    /// </summary>
    private TimeSpan AgeMaxOf(WriteBuffer buffer) =>
        options.LogSegmentAgeMax < options.SealAgeMax && ErasedAt > buffer.ResumeFrom.Tick.Minus(options.LogSegmentAgeMax)
            ? options.LogSegmentAgeMax
            : options.SealAgeMax;

    /// <summary>The deadline is rounded up, so that idle segments are sealed in batches that share their log and metadata writes.</summary>
    private TimeSpan UntilIdle(WriteBuffer buffer, long now)
    {
        if (options.SealIdle <= TimeSpan.Zero || options.SealIdle >= options.SealAgeMax)
        {
            return TimeSpan.MaxValue;
        }

        var (step, lastRowAt) = (Math.Max(1, options.SealIdle.Ticks / IdleSteps), time.GetElapsedTime(0, buffer.LastRowAt).Ticks);
        return options.SealIdle + new TimeSpan((step - (lastRowAt % step)) % step) - time.GetElapsedTime(buffer.LastRowAt, now);
    }
}
