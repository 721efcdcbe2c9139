using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace MiniMilvus.EndToEnd;

/// <summary>Forwards connections to an S3 server on loopback, records reads of segment files, and can fail in the middle of one.</summary>
internal sealed class BucketProxy : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private volatile Outage? _outage;

    public BucketProxy(int port)
    {
        _listener.Start();
        _ = AcceptAsync(port);
    }

    public string Address => $"http://{_listener.LocalEndpoint}";

    /// <summary>The path of each GET of a segment file.</summary>
    public ConcurrentQueue<string> Reads { get; } = new();

    /// <summary>Starts an outage of all connections partway through the next response to a matching GET, and completes then.</summary>
    /// <param name="trigger">A part of the path or of a header.</param>
    /// <param name="stalls">Whether data is held until <see cref="Heal"/>. Otherwise connections are closed.</param>
    public Task FailDuringAsync(string trigger, bool stalls) => (_outage = new Outage(trigger, stalls)).Started.Task;

    public void Heal() => Interlocked.Exchange(ref _outage, null)?.Ended.SetResult();

    public void Dispose()
    {
        Heal();
        _listener.Dispose();
    }

    private async Task AcceptAsync(int port)
    {
        while (true)
        {
            _ = ServeAsync(await _listener.AcceptSocketAsync(), port);
        }
    }

    private async Task ServeAsync(Socket accepted, int port)
    {
        using var client = accepted;
        using var bucket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        client.NoDelay = true;
        await bucket.ConnectAsync(IPAddress.Loopback, port);
        var get = "";
        await Task.WhenAny(ForwardRequestsAsync(), ForwardResponsesAsync());

        async Task ForwardRequestsAsync()
        {
            var buffer = new byte[64 << 10];
            while (await client.ReceiveAsync(buffer) is > 0 and var received && await MayPassAsync())
            {
                // Requests are not pipelined, so each starts a new read.
                get = buffer.AsSpan().StartsWith("GET "u8) ? Encoding.ASCII.GetString(buffer, 0, received) : "";
                if (get.Split(' ', '?') is [_, var path, ..] && path.Contains("/segments/", StringComparison.Ordinal))
                {
                    Reads.Enqueue(path);
                }

                await bucket.SendAsync(buffer.AsMemory(0, received));
            }
        }

        async Task ForwardResponsesAsync()
        {
            var buffer = new byte[64 << 10];
            while (await bucket.ReceiveAsync(buffer) is > 0 and var received)
            {
                var sent = 0;
                if (_outage is { } outage && get.Contains(outage.Trigger, StringComparison.Ordinal))
                {
                    sent = await client.SendAsync(buffer.AsMemory(0, received / 2));
                    outage.Started.TrySetResult();
                }

                if (!await MayPassAsync())
                {
                    break;
                }

                await client.SendAsync(buffer.AsMemory(sent, received - sent));
            }
        }
    }

    private async Task<bool> MayPassAsync()
    {
        if (_outage is not { Started.Task.IsCompleted: true } outage)
        {
            return true;
        }

        await (outage.Stalls ? outage.Ended.Task : Task.CompletedTask);
        return outage.Stalls;
    }

    private sealed record Outage(string Trigger, bool Stalls)
    {
        public TaskCompletionSource Started { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Ended { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
