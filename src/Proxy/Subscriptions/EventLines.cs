using System.Buffers;
using System.IO.Pipelines;
using MiniMilvus.Contracts.Subscriptions;

namespace MiniMilvus.Proxy.Subscriptions;

/// <summary>
/// The JSON lines of one stream. An event is measured before it is sent, and only writing its line gives the size, so the line is kept
/// until then, in pooled memory.
/// </summary>
internal sealed class EventLines(bool takesInt64) : IDisposable
{
    private const int SegmentBytes = 64 << 10;

    private readonly Pipe _lines = new(new PipeOptions(pauseWriterThreshold: 0, minimumSegmentSize: SegmentBytes));
    private readonly Queue<(Event Change, int Bytes)> _measured = new();

    /// <summary>Returns the bytes of the event's line. The event must not change afterwards.</summary>
    public int Measure(Event change)
    {
        var before = _lines.Writer.UnflushedBytes;
        SubscriptionText.WriteLine(_lines.Writer, change, takesInt64);
        var bytes = (int)(_lines.Writer.UnflushedBytes - before);
        _measured.Enqueue((change, bytes));
        return bytes;
    }

    /// <summary>Writes the line of a measured event. Drops the lines before it, whose events were too large and have been split.</summary>
    public async ValueTask WriteAsync(Event change, IBufferWriter<byte> to, CancellationToken ct)
    {
        var dropped = 0L;
        while (!ReferenceEquals(_measured.Peek().Change, change))
        {
            dropped += _measured.Dequeue().Bytes;
        }

        await _lines.Writer.FlushAsync(ct);
        var line = (await _lines.Reader.ReadAsync(ct)).Buffer.Slice(dropped, _measured.Dequeue().Bytes);
        foreach (var piece in line)
        {
            to.Write(piece.Span);
        }

        _lines.Reader.AdvanceTo(line.End);
    }

    public void Dispose()
    {
        _lines.Writer.Complete();
        _lines.Reader.Complete();
    }
}
