using System.Net;
using System.Net.Sockets;
using System.Text;

namespace MiniMilvus.Tests;

/// <summary>
/// Forwards TCP connections to a loopback port. While it is cut, nothing passes and nothing is closed, as when packets are dropped.
/// Afterwards the pending data arrives late, as TCP would retransmit it. Unlike in a real partition, connecting still succeeds.
/// </summary>
public sealed class Relay : IDisposable
{
    private readonly TcpListener _listener;
    private readonly IPEndPoint _target;
    private readonly Lock _lock = new();
    private volatile TaskCompletionSource? _healed;
    private volatile CancellationTokenSource _connections = new();
    private volatile Outage? _outage;
    private volatile bool _dropsReplies;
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

    public string Url => $"http://{Address}";

    /// <summary>Receives the request line and the headers of each HTTP/1.1 GET.</summary>
    public Action<string>? OnGet { get; init; }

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

    /// <summary>Starts an outage of all connections partway through the next reply to a matching GET, and completes then.</summary>
    /// <param name="trigger">A part of the path or of a header.</param>
    /// <param name="stalls">Whether the outage is a cut. Otherwise connections are closed. Both last until <see cref="Heal"/>.</param>
    public Task FailDuringAsync(string trigger, bool stalls) =>
        (_outage = new(trigger, stalls, new(TaskCreationOptions.RunContinuationsAsynchronously))).Started.Task;

    public void Heal()
    {
        lock (_lock)
        {
            _outage = null;
            if (_cuts > 0 && --_cuts == 0)
            {
                _healed!.SetResult();
                _healed = null;
            }
        }
    }

    /// <summary>Requests still reach the server, but its replies are lost until <see cref="Break"/>.</summary>
    public void WithholdReplies() => _dropsReplies = true;

    /// <summary>Closes the current connections.</summary>
    public void Break()
    {
        lock (_lock)
        {
            _connections.Cancel();
            (_connections, _dropsReplies) = (new(), false);
        }
    }

    public void Dispose()
    {
        _listener.Dispose();
        _connections.Cancel();
    }

    private async Task AcceptAsync()
    {
        while (true)
        {
            var accepted = await _listener.AcceptSocketAsync();
            lock (_lock) // A client that reconnects during a break must get a working connection.
            {
                var ct = _connections.Token;
                _ = Task.Run(() => ServeAsync(accepted, ct));
            }
        }
    }

    private async Task ServeAsync(Socket accepted, CancellationToken ct)
    {
        using var near = accepted;
        using var far = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        near.NoDelay = true;
        await WhenOpenAsync();
        try
        {
            await far.ConnectAsync(_target, ct);
        }
        catch (SocketException)
        {
            near.LingerState = new LingerOption(enable: true, seconds: 0); // A reset is the closest to "connection refused".
            return;
        }

        var get = "";
        await Task.WhenAny(ForwardRequestsAsync(), ForwardRepliesAsync());
        await WhenOpenAsync(); // A close does not pass a cut either.

        async Task ForwardRequestsAsync()
        {
            var buffer = new byte[64 << 10];
            while (await near.ReceiveAsync(buffer, ct) is > 0 and var received)
            {
                await Task.Delay(buffer.AsSpan(0, received).IndexOf(" HTTP/1.1\r\n"u8) < 0 ? TimeSpan.Zero : Latency, ct);
                await WhenOpenAsync();

                // Requests are not pipelined, so each starts a new read.
                get = buffer.AsSpan(0, received).StartsWith("GET "u8) ? Encoding.ASCII.GetString(buffer, 0, received) : "";
                if (get.Length > 0)
                {
                    OnGet?.Invoke(get);
                }

                await far.SendAsync(buffer.AsMemory(0, received), ct);
            }
        }

        async Task ForwardRepliesAsync()
        {
            var buffer = new byte[64 << 10];
            while (await far.ReceiveAsync(buffer, ct) is > 0 and var received)
            {
                var sent = TryStartOutage(get) ? await near.SendAsync(buffer.AsMemory(0, received / 2), ct) : 0;
                await WhenOpenAsync();
                if (!_dropsReplies)
                {
                    await near.SendAsync(buffer.AsMemory(sent..received), ct);
                }
            }
        }

        Task WhenOpenAsync() => _outage is { Stalls: false, Started.Task.IsCompleted: true }
            ? throw new IOException("The outage closes this connection.")
            : _healed?.Task.WaitAsync(ct) ?? Task.CompletedTask;
    }

    private bool TryStartOutage(string get)
    {
        lock (_lock)
        {
            if (_outage is not { } outage || !get.Contains(outage.Trigger, StringComparison.Ordinal) || !outage.Started.TrySetResult())
            {
                return false;
            }

            if (outage.Stalls)
            {
                Cut();
            }

            return true;
        }
    }

    private sealed record Outage(string Trigger, bool Stalls, TaskCompletionSource Started);
}
