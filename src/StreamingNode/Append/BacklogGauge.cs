using System.Collections.Immutable;
using MiniMilvus.Core;

namespace MiniMilvus.StreamingNode.Append;

/// <summary>Counts the log bytes above the lowest checkpoint (Q8), in steps of 1/32 of the limit, at most 4 MiB.</summary>
internal sealed class BacklogGauge(long bytesMax)
{
    private readonly long _stepBytes = Math.Min(4L << 20, bytesMax / 32);

    private readonly Lock _lock = new();
    private readonly Queue<(LogPosition End, long Bytes)> _steps = new();
    private LogPosition _openEnd;
    private long _open;
    private long _total;
    private long _added;

    public long Bytes => Interlocked.Read(ref _total);

    /// <summary>Includes the bytes that have been released.</summary>
    public long AddedBytes => Interlocked.Read(ref _added);

    public void Add(LogPosition position, long bytes)
    {
        lock (_lock)
        {
            _total += bytes;
            _added += bytes;
            _open += bytes;
            _openEnd = position;
            if (_open >= _stepBytes)
            {
                _steps.Enqueue((position, _open));
                _open = 0;
            }
        }
    }

    /// <summary>Passing these to <see cref="Add"/> restores the gauge.</summary>
    public ImmutableArray<(LogPosition End, long Bytes)> Steps()
    {
        lock (_lock)
        {
            return [.. _steps, (_openEnd, _open)];
        }
    }

    /// <summary>Releases the bytes below a position that every consumer has persisted.</summary>
    /// <param name="next">Receives the released bytes.</param>
    public void Release(LogPosition below, BacklogGauge? next = null)
    {
        lock (_lock)
        {
            while (_steps.TryPeek(out var step) && step.End < below)
            {
                _total -= step.Bytes;
                _steps.Dequeue();
                next?.Add(step.End, step.Bytes);
            }

            if (_steps.Count == 0 && _openEnd < below)
            {
                next?.Add(_openEnd, _open);
                _total -= _open;
                _open = 0;
            }
        }
    }
}
