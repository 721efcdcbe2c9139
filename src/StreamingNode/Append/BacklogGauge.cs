using System.Collections.Immutable;
using MiniMilvus.Core;

namespace MiniMilvus.StreamingNode.Append;

/// <summary>
/// Counts the backlog: the log bytes above the lowest checkpoint (Q8). To save memory, consecutive entries are grouped into steps, and each
/// step is released as a whole. The step size is 1/32 of the backlog limit or 4 MiB, whichever is smaller.
/// </summary>
internal sealed class BacklogGauge(long bytesMax)
{
    private readonly long _stepBytes = Math.Min(4L << 20, bytesMax / 32);

    private readonly Lock _lock = new();
    private readonly Queue<(LogPosition End, long Bytes)> _steps = new();
    private LogPosition _currentStepEnd;
    private long _currentStepBytes;
    private long _total;
    private long _added;

    public long Bytes => Interlocked.Read(ref _total);

    /// <summary>The total bytes ever added, including those released since.</summary>
    public long AddedBytes => Interlocked.Read(ref _added);

    public void Add(LogPosition position, long bytes)
    {
        lock (_lock)
        {
            _total += bytes;
            _added += bytes;
            _currentStepBytes += bytes;
            _currentStepEnd = position;
            if (_currentStepBytes >= _stepBytes)
            {
                _steps.Enqueue((position, _currentStepBytes));
                _currentStepBytes = 0;
            }
        }
    }

    /// <summary>
    /// Returns the last position and size of each step, oldest first. Passing them to <see cref="Add"/> rebuilds the gauge.
    /// </summary>
    public ImmutableArray<(LogPosition End, long Bytes)> Steps()
    {
        lock (_lock)
        {
            return [.. _steps, (_currentStepEnd, _currentStepBytes)];
        }
    }

    /// <summary>Releases the bytes below a position that every consumer has persisted.</summary>
    /// <param name="transferTo">If not null, the released bytes are added to this gauge.</param>
    public void Release(LogPosition below, BacklogGauge? transferTo = null)
    {
        lock (_lock)
        {
            while (_steps.TryPeek(out var step) && step.End < below)
            {
                _total -= step.Bytes;
                _steps.Dequeue();
                transferTo?.Add(step.End, step.Bytes);
            }

            if (_steps.Count == 0 && _currentStepEnd < below)
            {
                transferTo?.Add(_currentStepEnd, _currentStepBytes);
                _total -= _currentStepBytes;
                _currentStepBytes = 0;
            }
        }
    }
}
