using MiniMilvus.Core;

namespace MiniMilvus.StreamingNode.Reading;

/// <summary>
/// A reader's progress: its consumer has processed everything below <see cref="Next"/>. One thread updates it. During a move to another log
/// segment, other threads may briefly see the start of the old or the new segment.
/// </summary>
internal sealed class ReadCursor : IDisposable
{
    private readonly ICollection<ReadCursor> _registry;
    private long _segment;
    private long _entry;

    public ReadCursor(PChannel channel, LogPosition from, ICollection<ReadCursor> among)
    {
        (Channel, _segment, _entry, _registry) = (channel, from.Segment, from.Entry, among);
        lock (among)
        {
            among.Add(this);
        }
    }

    public PChannel Channel { get; }

    public LogPosition Next => new(Volatile.Read(ref _segment), Volatile.Read(ref _entry));

    public void MoveTo(LogPosition next)
    {
        if (next.Segment != _segment)
        {
            Volatile.Write(ref _entry, 0);
            Volatile.Write(ref _segment, next.Segment);
        }

        Volatile.Write(ref _entry, next.Entry);
    }

    public void Dispose()
    {
        lock (_registry)
        {
            _registry.Remove(this);
        }
    }
}
