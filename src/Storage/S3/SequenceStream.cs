using System.Buffers;

namespace MiniMilvus.Storage.S3;

/// <summary>
/// The body of a put. The SDK reads it twice, to sign it and to send it, so <see cref="ReadOnlySequenceStream"/>, which cannot seek, does
/// not serve.
/// </summary>
internal sealed class SequenceStream(ReadOnlySequence<byte> content) : Stream
{
    /// <summary>A cancelled request may still be reading when the caller disposes the stream and frees the content.</summary>
    private readonly Lock _gate = new();

    private SequencePosition _at = content.Start;
    private long _position;
    private bool _ended;

    public Action<int>? OnRead { get; init; }

    public override bool CanRead => true;

    public override bool CanSeek => true;

    public override bool CanWrite => false;

    public override long Length => content.Length;

    public override long Position
    {
        get => _position;
        set
        {
            ArgumentOutOfRangeException.ThrowIfNegative(value);
            ArgumentOutOfRangeException.ThrowIfGreaterThan(value, content.Length);
            _at = content.GetPosition(value);
            _position = value;
        }
    }

    public override int Read(Span<byte> buffer)
    {
        using var scope = _gate.EnterScope();
        ObjectDisposedException.ThrowIf(_ended, this);
        var take = (int)Math.Min(buffer.Length, content.Length - _position);
        var end = content.GetPosition(take, _at);
        content.Slice(_at, end).CopyTo(buffer);
        (_at, _position) = (end, _position + take);
        OnRead?.Invoke(take);
        return take;
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        cancellationToken.IsCancellationRequested ? ValueTask.FromCanceled<int>(cancellationToken) : new(Read(buffer.Span));

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override long Seek(long offset, SeekOrigin origin) => Position = origin switch
    {
        SeekOrigin.Begin => offset,
        SeekOrigin.Current => _position + offset,
        _ => content.Length + offset,
    };

    public override void Flush()
    {
        // Nothing is ever written.
    }

    protected override void Dispose(bool disposing)
    {
        using var scope = _gate.EnterScope();
        _ended = true;
        base.Dispose(disposing);
    }

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();
}
