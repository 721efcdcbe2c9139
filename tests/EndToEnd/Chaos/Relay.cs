using System.Net;
using System.Net.Sockets;

namespace MiniMilvus.EndToEnd.Chaos;

/// <summary>
/// Forwards TCP connections to a loopback port. While it is cut, nothing passes and nothing is closed, as when packets are dropped.
/// Afterwards the pending data arrives late, as TCP would retransmit it. Unlike in a real partition, connecting still succeeds.
/// </summary>
internal sealed class Relay : IDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly TcpListener _listener;
    private readonly IPEndPoint _target;
    private readonly Lock _lock = new();
    private volatile TaskCompletionSource? _healed;
    private int _cuts;

    /// <param name="listen">By default, a free port on 127.0.0.1.</param>
    public Relay(int targetPort, IPEndPoint? listen = null)
    {
        _target = new IPEndPoint(IPAddress.Loopback, targetPort);
        _listener = new TcpListener(listen ?? new IPEndPoint(IPAddress.Loopback, 0));
        _listener.Start();
        Address = _listener.LocalEndpoint.ToString()!;
        _ = AcceptAsync();
    }

    /// <summary>HOST:PORT.</summary>
    public string Address { get; }

    /// <summary>Added to each HTTP/1.1 request.</summary>
    public TimeSpan Latency { get; init; }

    /// <summary>Cuts may overlap; each needs its own <see cref="Heal"/>.</summary>
    public void Cut()
    {
        lock (_lock)
        {
            _cuts++;
            _healed ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        }
    }

    public void Heal()
    {
        lock (_lock)
        {
            if (--_cuts == 0)
            {
                _healed!.SetResult();
                _healed = null;
            }
        }
    }

    public void Dispose()
    {
        _stop.Cancel();
        _listener.Dispose();
    }

    private async Task AcceptAsync()
    {
        while (true)
        {
            _ = ServeAsync(await _listener.AcceptSocketAsync(_stop.Token));
        }
    }

    private async Task ServeAsync(Socket accepted)
    {
        using var near = accepted;
        using var far = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        near.NoDelay = true;
        await WhenOpenAsync();
        try
        {
            await far.ConnectAsync(_target, _stop.Token);
        }
        catch (SocketException)
        {
            near.LingerState = new LingerOption(enable: true, seconds: 0); // A reset is the closest to "connection refused".
            return;
        }

        await Task.WhenAny(ForwardAsync(near, far), ForwardAsync(far, near));
    }

    /// <summary>Ends when either side has closed the connection, but not during a cut.</summary>
    private async Task ForwardAsync(Socket from, Socket to)
    {
        var buffer = new byte[16 << 10];
        try
        {
            while (await from.ReceiveAsync(buffer, _stop.Token) is > 0 and var received)
            {
                await Task.Delay(buffer.AsSpan(0, received).IndexOf(" HTTP/1.1\r\n"u8) < 0 ? TimeSpan.Zero : Latency);
                await WhenOpenAsync();
                await to.SendAsync(buffer.AsMemory(0, received), _stop.Token);
            }
        }
        finally
        {
            await WhenOpenAsync();
        }
    }

    private Task WhenOpenAsync() => _healed?.Task.WaitAsync(_stop.Token) ?? Task.CompletedTask;
}
