using MiniMilvus.Core;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;

namespace MiniMilvus.StreamingNode.Append;

/// <summary>
/// Applies backpressure when the log backlog or process memory nears its limit (Q8). Appends are delayed proportionally above the low
/// watermark and rejected above the high one, until segments are flushed. Collections that did not cause the overload
/// are exempt, within a reserve (Q17).
/// </summary>
internal sealed class BacklogThrottle(
    PChannel channel, BacklogGauge gauge, MemoryBudget memory, StreamingNodeOptions options, TimeProvider time)
{
    /// <summary>The reserve of each log, as a fraction of the backlog limit or of the memory, whichever is smaller.</summary>
    private const int ReserveDivisor = 64;

    private readonly Watermarks _watermarks = Watermarks.Of(options.BacklogBytesMax, options.BacklogSlowFrom);
    private long _delayed;
    private long _rejected;

    /// <summary>The bytes that were exempted since the last time without an overload.</summary>
    private long _exempted;

    public long Delayed => Interlocked.Read(ref _delayed);

    public long Rejected => Interlocked.Read(ref _rejected);

    public double Pressure => _watermarks.PressureAt(gauge.Bytes);

    /// <summary>The shards that cannot flush and have used up their share. Their part of the log no longer counts as backlog.</summary>
    public IReadOnlySet<VChannel> Blocked { get; private set; } = new HashSet<VChannel>();

    /// <summary>Why all inserts are rejected, or null.</summary>
    public string? Overload =>
        gauge.Bytes > _watermarks.High ? "too much of the log is not flushed" : memory.Pressure >= 1 ? "memory is full" : null;

    /// <summary>Shared by the logs of a node, because they share its memory.</summary>
    public WriteShares Shares { get; set; } = new();

    public Func<VChannel, bool> CannotFlush { get; set; } = _ => false;

    public void UpdateBlocked(IEnumerable<VChannel> shards) => Blocked = shards.Where(IsBlocked).ToHashSet();

    public ValueTask DelayIfNeededAsync(AppendRequest request, CancellationToken ct)
    {
        var memoryPressure = memory.Pressure;
        if (memoryPressure > 0)
        {
            memory.AskForRelief();
        }

        var delay = options.BacklogDelayMax * Math.Max(Pressure, memoryPressure);
        if (delay == TimeSpan.Zero || gauge.Bytes > _watermarks.High || memoryPressure >= 1 || IsLight(request))
        {
            return default; // Rejections are not delayed.
        }

        Interlocked.Increment(ref _delayed);
        return new(Task.Delay(delay, time, ct));
    }

    /// <summary>Counts a request that has entered the log.</summary>
    public void Count(AppendRequest request) => Shares.Add(request.Channel.Collection, request.Bytes);

    public void ThrowIfOverloaded(AppendRequest request)
    {
        var shard = request.Channel;
        if (IsBlocked(shard))
        {
            Interlocked.Increment(ref _rejected);
            throw MiniMilvusException.Unavailable(
                ErrorReason.RateLimited, $"{shard} accepts no writes until its rows can be flushed; `minimilvus doctor` shows the error");
        }

        var (found, isMemoryFull) = (gauge.Bytes, memory.Pressure >= 1);
        if (found <= _watermarks.High && !isMemoryFull)
        {
            _exempted = 0;
            return;
        }

        if (_exempted + request.Bytes <= Math.Min(_watermarks.High, memory.BytesMax) / ReserveDivisor && IsLight(request))
        {
            _exempted += request.Bytes;
            return;
        }

        if (found > _watermarks.High)
        {
            Interlocked.Increment(ref _rejected);
            throw MiniMilvusException.Unavailable(ErrorReason.RateLimited,
                $"pchannel {channel}: expected at most {_watermarks.High} unflushed bytes in its log, found {found}; "
                + "retry after they have been flushed (Q8)");
        }

        if (request.AddsRows)
        {
            Interlocked.Increment(ref _rejected);
            throw MiniMilvusException.Unavailable(ErrorReason.RateLimited,
                $"pchannel {channel}: expected free memory for new rows, found {memory.UsedBytes >> 20} MiB of {memory.BytesMax >> 20} "
                + "MiB in use or a memory budget exhausted; retry after segments have been flushed, or delete rows");
        }
    }

    private bool IsLight(AppendRequest request) => Shares.IsLight(request.Channel.Collection, request.Bytes);

    /// <summary>A shard whose flush is failing is blocked as soon as it would slow the others.</summary>
    private bool IsBlocked(VChannel shard) => CannotFlush(shard) && (Blocked.Contains(shard) || Pressure > 0 || memory.Pressure > 0);
}
