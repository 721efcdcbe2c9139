using System.Threading.Channels;
using MiniMilvus.Core;

namespace MiniMilvus.LiveView.Events;

/// <summary>
/// One who watches. Frames wait for it in a bounded queue and never the other way round: a slow viewer misses some, and when it has read
/// what it had it is told how many events it has missed and shown everything anew.
/// </summary>
internal sealed class Viewer(Action<Viewer> leave) : IDisposable
{
    private readonly Channel<Frame> _frames =
        Channel.CreateBounded<Frame>(new BoundedChannelOptions(Bounds.QueuedFrames) { SingleReader = true, SingleWriter = true });

    private bool _needsSnapshot = true;
    private long _lost;

    /// <summary>The collection to which its page is narrowed.</summary>
    public CollectionId? Selected { get; init; }

    public IAsyncEnumerable<Frame> ReadAsync(CancellationToken ct) => _frames.Reader.ReadAllAsync(ct);

    /// <param name="frame">What has changed; null when nothing has.</param>
    public void Offer(Frame? frame, Lazy<Frame> snapshot)
    {
        if (_needsSnapshot && _frames.Reader.Count == 0)
        {
            if (_lost > 0)
            {
                _frames.Writer.TryWrite(Frame.Lost(_lost + (frame?.Events ?? 0)));
            }

            (_needsSnapshot, _lost) = (!_frames.Writer.TryWrite(snapshot.Value), 0);
        }
        else if (frame is { } changed && (_needsSnapshot || !_frames.Writer.TryWrite(changed)))
        {
            _needsSnapshot = true;
            _lost += changed.Events;
        }
    }

    /// <summary>Ends its stream: the server stops.</summary>
    public void End() => _frames.Writer.TryComplete();

    public void Dispose() => leave(this);
}
