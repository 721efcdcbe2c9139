using MiniMilvus.DataNode.Flush;

namespace MiniMilvus.DataNode.Channels;

/// <summary>
/// Decides when to request a seal because of age, idleness, memory or retained log (S3). The streaming node enforces the size limit. A null
/// reason means that the segment may keep growing.
/// </summary>
internal sealed class SealPolicy(DataNodeOptions options, TimeProvider time)
{
    public string? Reason(WriteBuffer buffer, long logBytes, long now) =>
        time.GetElapsedTime(buffer.CreatedAt, now) >= options.SealAgeMax ? "age"
        : options.SealIdle > TimeSpan.Zero && time.GetElapsedTime(buffer.LastRowAt, now) >= options.SealIdle ? "idle"
        : logBytes - buffer.LogBytesAtStart >= options.SealBacklogBytes ? "blocks log truncation"
        : buffer.IsEvicted ? "memory"
        : null;

    /// <summary>The time until <see cref="Reason"/> may change without new messages.</summary>
    public TimeSpan Until(WriteBuffer buffer, long now)
    {
        var age = options.SealAgeMax - time.GetElapsedTime(buffer.CreatedAt, now);
        var idle = options.SealIdle > TimeSpan.Zero ? options.SealIdle - time.GetElapsedTime(buffer.LastRowAt, now) : age;
        var left = idle < age ? idle : age;
        return left > TimeSpan.Zero ? left : options.SealRequestInterval; // Due already: ask again after a while.
    }
}
