using System.Threading.Channels;
using Grpc.Core;

namespace MiniMilvus.Embedded;

/// <summary>The responses of a streaming call. It buffers one, so a handler waits for a slow reader as under HTTP/2 flow control.</summary>
internal sealed class InProcessStream<T>(Func<T, T> copy, CancellationToken ct) : IServerStreamWriter<T>, IAsyncStreamReader<T>
{
    private readonly Channel<T> _responses = Channel.CreateBounded<T>(1);

    public WriteOptions? WriteOptions { get; set; }

    public T Current { get; private set; } = default!;

    public Task WriteAsync(T message) => WriteAsync(message, CancellationToken.None);

    public async Task WriteAsync(T message, CancellationToken cancellationToken)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, cancellationToken);
        await _responses.Writer.WriteAsync(copy(message), either.Token).ConfigureAwait(false);
    }

    public async Task<bool> MoveNext(CancellationToken cancellationToken)
    {
        if (!await _responses.Reader.WaitToReadAsync(cancellationToken).ConfigureAwait(false))
        {
            return false;
        }

        Current = await _responses.Reader.ReadAsync(cancellationToken).ConfigureAwait(false);
        return true;
    }

    /// <summary>Ends the stream when the handler returns. The reader gets the handler's exception after the buffered response.</summary>
    public async Task CompleteAfterAsync(Task handler)
    {
        try
        {
            await handler.ConfigureAwait(false);
            _responses.Writer.Complete();
        }
        catch (Exception e)
        {
            _responses.Writer.Complete(e);
        }
    }
}
