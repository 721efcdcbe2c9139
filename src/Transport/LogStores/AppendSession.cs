using System.Buffers;
using System.Net.Sockets;
using System.Text;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Woodpecker.LogStore;

namespace MiniMilvus.Transport;

/// <summary>
/// One client's appends at a log store, on a thread that does nothing else: a message is received whole, checked and written there. It is
/// flushed there too when nothing else has arrived; otherwise the thread turns to the next one meanwhile. Answers come when an append is
/// durable, in any order.
/// </summary>
/// <param name="stream">The socket's stream, which may be encrypted.</param>
internal sealed class AppendSession(Socket socket, Stream stream, ILogStore store)
{
    private readonly Lock _answering = new();
    private readonly MemoryQuota _inFlight = new(TransportLimits.RequestBytesMax);

    /// <summary>Until the client leaves, or the socket is closed.</summary>
    public void Run()
    {
        using var over = new CancellationTokenSource();
        var header = new byte[AppendFrame.Bytes];
        while (TryReceive(header) && AppendFrame.TryRead(header) is { } frame)
        {
            var bytes = ArrayPool<byte>.Shared.Rent(frame.NameBytes + frame.BlockBytes);
            if (!TryReceive(bytes.AsSpan(0, frame.NameBytes + frame.BlockBytes)))
            {
                break;
            }

            // Blocking this thread fills the client's socket, which is the backpressure.
            var memory = _inFlight.ReserveAsync(frame.BlockBytes, over.Token).AsTask().GetAwaiter().GetResult();

            // Above half of the quota, an append that waits for later messages could keep them out.
            var waitsForRest = frame.HasMore && _inFlight.Used <= _inFlight.BytesMax / 2;
            OwnThread.WaitFor(writes: true, flushes: !waitsForRest && !HasMore()); // what comes while it flushes shares the next flush
            _ = AppendAsync(frame, bytes, memory, waitsForRest, over.Token);
        }

        over.Cancel();
    }

    /// <summary>False when the connection has ended.</summary>
    public bool TryReceive(Span<byte> to)
    {
        try
        {
            while (to.Length > 0)
            {
                var received = stream.Read(to);
                if (received == 0)
                {
                    return false;
                }

                to = to[received..];
            }

            return true;
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            return false;
        }
    }

    private bool HasMore()
    {
        try
        {
            return socket.Available > 0;
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            return false;
        }
    }

    private async Task AppendAsync(AppendFrame frame, byte[] bytes, Reservation memory, bool waitsForRest, CancellationToken ct)
    {
        MiniMilvusException? failure = null;
        try
        {
            var replica = new ReplicaId(Encoding.UTF8.GetString(bytes, 0, frame.NameBytes), frame.Segment);
            var blocks = bytes.AsMemory(frame.NameBytes, frame.BlockBytes);
            await store.AppendAsync(
                replica, frame.Epoch, frame.Offset, blocks, waitsForRest, () => ArrayPool<byte>.Shared.Return(bytes), ct);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            failure = e as MiniMilvusException ?? MiniMilvusException.Internal($"log store: an append failed: {e.Message}", e);
        }
        catch (OperationCanceledException)
        {
            failure = MiniMilvusException.Unavailable("log store: the connection was closed");
        }

        memory.Dispose();
        Answer(new AppendAnswer(frame.Call, failure));
    }

    private void Answer(AppendAnswer answer)
    {
        try
        {
            lock (_answering)
            {
                stream.Write(answer.Encode());
            }
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            socket.Dispose(); // whoever has left needs no answer
        }
    }
}
