using MiniMilvus.Contracts.Subscriptions;

namespace MiniMilvus.Proxy.Subscriptions.Events;

/// <summary>Combines the events that are ready into one response. The stream flushes before it waits, so this adds no delay.</summary>
/// <param name="isResumed">Reported in the first event.</param>
/// <param name="bytesMax">The size limit of a response.</param>
/// <param name="sizeOf">The size of an event in the subscriber's protocol. Null for gRPC.</param>
/// <param name="send">Receives a response, its size and the token of its last event.</param>
internal sealed class EventBatcher(
    bool isResumed, int bytesMax, Func<Event, int>? sizeOf, Func<SubscribeResponse, int, ResumeToken, CancellationToken, Task> send)
{
    private const int BatchBytes = 128 << 10;

    /// <summary>The tag and length of an event in its response.</summary>
    private const int FramingBytes = 6;

    private SubscribeResponse _batch = new();
    private ResumeToken? _last;
    private int _bytes;
    private bool _isFirst = true;

    /// <summary>How many times larger than in gRPC the last event with several rows was.</summary>
    private double _expansion = 1;

    /// <returns>False if the event is too large and has several rows, so that the caller must split it.</returns>
    public async ValueTask<bool> TryAddAsync(Event change, ResumeToken token, CancellationToken ct)
    {
        change.Token = token.Encode();
        if (_isFirst)
        {
            change.Resumed = isResumed;
        }

        // Text is measured by writing it, which is wasted on an event that is likely to be split.
        var canSplit = change.RowCount > 1;
        var grpcBytes = change.CalculateSize();
        if (canSplit && grpcBytes * _expansion > bytesMax)
        {
            return false;
        }

        var size = sizeOf?.Invoke(change) ?? grpcBytes;
        if (canSplit)
        {
            _expansion = (double)size / grpcBytes;
        }

        var bytes = size + FramingBytes;
        if (canSplit && bytes > bytesMax)
        {
            return false;
        }

        if (bytes > bytesMax - _bytes)
        {
            await FlushAsync(ct);
        }

        _batch.Events.Add(change);
        (_last, _bytes, _isFirst) = (token, _bytes + bytes, false);
        if (_bytes >= BatchBytes)
        {
            await FlushAsync(ct);
        }

        return true;
    }

    public async ValueTask FlushAsync(CancellationToken ct)
    {
        if (_last is { } last)
        {
            var batch = _batch;
            var bytes = _bytes;
            (_batch, _last, _bytes) = (new(), null, 0);
            await send(batch, bytes, last, ct);
        }
    }
}
