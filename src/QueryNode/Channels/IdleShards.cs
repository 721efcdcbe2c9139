using MiniMilvus.Core;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;

namespace MiniMilvus.QueryNode.Channels;

/// <summary>
/// Lets the idle shards of a pchannel share one log reader. One shard reads the log and advances the tSafe of the others, which are
/// suspended. A suspended shard resumes reading when a message arrives for it. Without sharing, every message and tick would wake every
/// shard, so the cost of a search would grow with the number of collections.
/// </summary>
/// <param name="shardsMin">Sharing starts at this many shards, because separate readers have slightly lower latency.</param>
internal sealed class IdleShards(ReaderPositions positions, int shardsMin)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<VChannel, (SafeTime SafeTime, TaskCompletionSource<LogPosition> Resume)> _waiting = [];
    private int _shardCount;
    private volatile string? _sharedReader;

    /// <summary>The timestamp that the shared reader has reached.</summary>
    private Timestamp _readerTick;

    /// <summary>A read from this position includes every message after <see cref="_readerTick"/>.</summary>
    private LogPosition _resumePosition;

    public void Enter()
    {
        lock (_gate)
        {
            _shardCount++;
        }
    }

    public void Leave(VChannel shard)
    {
        lock (_gate)
        {
            _shardCount--;
            _waiting.Remove(shard);
            if (_sharedReader == shard.Name)
            {
                PromoteWaitingShard();
            }
        }
    }

    /// <summary>Tries to suspend a shard that has applied everything up to its tSafe.</summary>
    /// <param name="from">A read from this position includes everything after the shard's tSafe.</param>
    /// <returns>
    /// A task that completes with the resume position when the shard must read again. Null if it must keep reading: it is the shared
    /// reader, it is behind that reader, or there are too few shards.
    /// </returns>
    public Task<LogPosition>? TrySuspend(VChannel shard, SafeTime safeTime, LogPosition from)
    {
        lock (_gate)
        {
            if (_shardCount < shardsMin || _sharedReader == shard.Name)
            {
                return null;
            }

            if (_sharedReader is null)
            {
                (_sharedReader, _readerTick, _resumePosition) = (shard.Name, safeTime.Value, from);
                return null;
            }

            if (_readerTick > safeTime.Value)
            {
                return null;
            }

            var resume = new TaskCompletionSource<LogPosition>(TaskCreationOptions.RunContinuationsAsynchronously);
            _waiting.Add(shard, (safeTime, resume));
            return resume.Task;
        }
    }

    /// <summary>Forwards an event from the shared reader to the waiting shards. Call it before applying the event.</summary>
    public void Forward(VChannel reader, LogEvent next)
    {
        if (_sharedReader != reader.Name)
        {
            return;
        }

        lock (_gate)
        {
            if (_sharedReader != reader.Name)
            {
                return;
            }

            if (next.Message is { } message)
            {
                _resumePosition = message.ResumePosition;
                if (message.Channel == reader)
                {
                    PromoteWaitingShard(); // Applying the message may be slow, and must not delay the waiting shards.
                    return;
                }

                if (message.Channel is { } shard && _waiting.TryGetValue(shard, out var idle) && message.CommitTick > idle.SafeTime.Value)
                {
                    _waiting.Remove(shard);
                    idle.Resume.SetResult(_resumePosition);
                }
            }

            _readerTick = Timestamp.Later(_readerTick, next.Reached);
            foreach (var (shard, (safeTime, _)) in _waiting)
            {
                safeTime.AdvanceTo(next.Reached);
                if (next.Message is not null)
                {
                    positions.Consumed(shard, _resumePosition);
                }
            }
        }
    }

    /// <summary>Makes a waiting shard the shared reader, starting at the current position.</summary>
    private void PromoteWaitingShard()
    {
        _sharedReader = null;
        foreach (var (shard, (_, resume)) in _waiting)
        {
            _sharedReader = shard.Name;
            _waiting.Remove(shard);
            resume.SetResult(_resumePosition);
            return;
        }
    }
}
