using MiniMilvus.Core;

namespace MiniMilvus.StreamingNode.Reading;

/// <summary>
/// The progress of a log reader: every entry below <see cref="Next"/> has been processed. Only one thread updates the cursor. Moving to
/// another log segment is not atomic, so other threads may briefly see an earlier position, such as the start of either segment.
/// </summary>
internal sealed class ReadCursor : IDisposable
{
    private readonly ICollection<ReadCursor> _registry;
    private long _segment;
    private long _entry;

    public ReadCursor(PChannel channel, LogPosition from, ICollection<ReadCursor> registry)
    {
        (Channel, _segment, _entry, _registry) = (channel, from.Segment, from.Entry, registry);
        lock (registry)
        {
            registry.Add(this);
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
