using System.Collections.Concurrent;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage;
using MiniMilvus.Woodpecker.LogStore;

namespace MiniMilvus.Transport;

/// <summary>
/// Appends of all logs to one log store, through a connection that carries nothing else. Blocks go from where they are into the socket;
/// what comes while the socket is busy goes with the next call to it. A connection that breaks fails what is on its way.
/// </summary>
internal sealed class AppendConnection : IDisposable
{
    private readonly Lock _lock = new();
    private readonly ConcurrentDictionary<long, TaskCompletionSource> _waiting = new();
    private readonly Socket _socket;
    private readonly Stream _stream;

    /// <summary>With TLS, joins small parts into one record. Without it, the socket gathers them.</summary>
    private readonly BufferedStream? _encrypted;
    private List<ArraySegment<byte>> _queued = [];
    private List<ArraySegment<byte>> _spare = [];
    private long _calls;
    private long _answers;
    private bool _isSending;
    private volatile MiniMilvusException? _failure;

    private AppendConnection(Socket socket, Stream stream)
    {
        (_socket, _stream, _encrypted) = (socket, stream, stream is NetworkStream ? null : new BufferedStream(stream, 16 * 1024));
        _ = ReceiveAsync();
    }

    public bool IsBroken => _failure is not null;

    /// <param name="ticket">Which the store has given to this process.</param>
    public static async Task<AppendConnection> OpenAsync(
        string host, int port, ReadOnlyMemory<byte> ticket, IRoleTls? tls, CancellationToken ct, int? rolePort = null)
    {
        var socket = await PeerDialer.Default.ConnectAsync(new(host, port), ct, rolePort);
        try
        {
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
            var stream = tls is null ? new NetworkStream(socket) : await tls.ConnectAsync(new NetworkStream(socket), ct);
            await stream.WriteAsync(ticket, ct);
            return new(socket, stream);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <param name="hasMore">The rest of the group comes behind it.</param>
    public async ValueTask AppendAsync(
        ReplicaId replica, long epoch, long offset, ReadOnlyMemory<byte> blocks, bool hasMore, CancellationToken ct)
    {
        var (call, heard) = (Interlocked.Increment(ref _calls), Interlocked.Read(ref _answers));
        var answer = new TaskCompletionSource(); // what follows an answer is short, and runs where it was read
        _waiting[call] = answer;
        try
        {
            Send(AppendFrame.Encode(call, replica, epoch, offset, hasMore, blocks.Length), blocks);
            if (_failure is { } failure)
            {
                throw failure; // perhaps before the answer was waited for
            }

            await using var givenUp = ct.UnsafeRegister(static (a, token) => ((TaskCompletionSource)a!).TrySetCanceled(token), answer);
            await answer.Task;
        }
        catch (OperationCanceledException) when (Interlocked.Read(ref _answers) == heard)
        {
            Break("the store stopped responding", null); // what is queued behind would wait as long
            throw;
        }
        finally
        {
            _waiting.TryRemove(call, out _);
        }
    }

    public void Dispose() => Break("closed by this process", null);

    private void Send(byte[] header, ReadOnlyMemory<byte> blocks)
    {
        lock (_lock)
        {
            _queued.Add(header);
            _queued.Add(MemoryMarshal.TryGetArray(blocks, out var array) ? array : blocks.ToArray());
            if (_isSending)
            {
                return;
            }

            _isSending = true;
        }

        _ = SendQueuedAsync();
    }

    private async Task SendQueuedAsync()
    {
        try
        {
            while (TakeQueued() is { } parts)
            {
                await (_encrypted is null ? _socket.SendAsync(parts) : WriteAsync(_encrypted, parts));
            }
        }
        catch (Exception e) when (e is SocketException or IOException or ObjectDisposedException or NotSupportedException)
        {
            Break(e.Message, e);
        }
    }

    private static async Task WriteAsync(Stream stream, List<ArraySegment<byte>> parts)
    {
        foreach (var part in parts)
        {
            await stream.WriteAsync(part);
        }

        await stream.FlushAsync();
    }

    private List<ArraySegment<byte>>? TakeQueued()
    {
        lock (_lock)
        {
            _spare.Clear();
            (_queued, _spare) = (_spare, _queued);
            _isSending = _spare.Count > 0;
            return _isSending ? _spare : null;
        }
    }

    private async Task ReceiveAsync()
    {
        var (buffer, filled) = (new byte[16 * 1024], 0);
        try
        {
            while (await _stream.ReadAsync(buffer.AsMemory(filled)) is > 0 and var received)
            {
                filled += received;
                var at = 0;
                for (; AppendAnswer.TryRead(buffer.AsSpan(at, filled - at), out var answer, out var length); at += length)
                {
                    Complete(answer);
                }

                buffer.AsSpan(at, filled - at).CopyTo(buffer);
                filled -= at;
            }

            Break("closed by the store", null);
        }
        catch (Exception e) when (e is SocketException or IOException or ObjectDisposedException)
        {
            Break(e.Message, e);
        }
    }

    private void Complete(AppendAnswer answer)
    {
        Interlocked.Increment(ref _answers);
        if (!_waiting.TryGetValue(answer.Call, out var waiting))
        {
            return; // given up
        }

        if (answer.Failure is { } failure)
        {
            waiting.TrySetException(failure);
        }
        else
        {
            waiting.TrySetResult();
        }
    }

    private void Break(string why, Exception? inner)
    {
        _failure ??= MiniMilvusException.Unavailable($"the connection to the log store was lost: {why}", inner);
        _socket.Dispose();
        _stream.Dispose();
        foreach (var waiting in _waiting.Values)
        {
            waiting.TrySetException(_failure);
        }
    }
}
