using System.Net.Sockets;
using MiniMilvus.Core.Concurrency;

namespace MiniMilvus.Rag.Server;

/// <summary>A server that others have started and may stop: whether it listens is all that can be told of it.</summary>
internal sealed class FoundServer : IDatabaseServer, IAsyncDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);
    /// <summary>A refusal comes at once; a connection is noticed late while the models load on all cores.</summary>
    private static readonly TimeSpan ProbeTime = TimeSpan.FromSeconds(10);

    private readonly string _host;
    private readonly int _port;
    private readonly CancellationTokenSource _stop = new();
    private readonly AsyncSignal _changed = new();
    private readonly Task _watching;
    private ServerState _state;

    public FoundServer(string host, int port, ServerState state)
    {
        (_host, _port, _state) = (host, port, state);
        _watching = WatchAsync();
    }

    public ServerState State => Volatile.Read(ref _state);

    public Task Changed => _changed.Next;

    public static async Task<bool> IsListeningAsync(string host, int port, CancellationToken ct)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(ct);
        limit.CancelAfter(ProbeTime);
        using var socket = new TcpClient();
        try
        {
            await socket.ConnectAsync(host, port, limit.Token);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            return false;
        }
    }

    public Task KillAsync(CancellationToken ct) => throw new InvalidOperationException(State.KillRefusal);

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _watching;
        _stop.Dispose();
    }

    private async Task WatchAsync()
    {
        try
        {
            while (true)
            {
                await Task.Delay(Interval, _stop.Token);
                var isUp = await IsListeningAsync(_host, _port, _stop.Token);
                if (isUp != State.IsUp)
                {
                    Volatile.Write(ref _state, State with { IsUp = isUp });
                    _changed.Pulse();
                }
            }
        }
        catch (OperationCanceledException)
        {
            // Disposed.
        }
    }
}
