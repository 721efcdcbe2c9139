using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.RegularExpressions;

namespace MiniMilvus.Tests;

/// <summary>A loopback HTTP proxy in front of an S3 server. It serves one request per connection, and treats bytes as Latin-1.</summary>
public sealed class FaultyGateway : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly Lock _lock = new();
    private readonly int _storePort;
    private Func<string, GatewayFault?> _choose = _ => null;
    private int _stalled;

    public FaultyGateway(int storePort)
    {
        _storePort = storePort;
        _listener.Start();
        Address = $"http://{_listener.LocalEndpoint}";
        _ = AcceptAsync();
    }

    public string Address { get; }

    /// <summary>Makes the server look like a store that sends no request IDs.</summary>
    public bool HidesRequestIds { get; init; }

    /// <summary>Whether a client is still connected to a reply that will never end.</summary>
    public bool IsStalling => Volatile.Read(ref _stalled) > 0;

    /// <param name="choose">Called under a lock with each request line. Null forwards the request.</param>
    public void Inject(Func<string, GatewayFault?> choose) => Volatile.Write(ref _choose, choose);

    public void Dispose() => _listener.Dispose();

    private async Task AcceptAsync()
    {
        while (true)
        {
            _ = ServeAsync(await _listener.AcceptTcpClientAsync());
        }
    }

    private async Task ServeAsync(TcpClient accepted)
    {
        using var client = accepted;
        client.NoDelay = true;
        using var reader = new StreamReader(client.GetStream(), Encoding.Latin1);
        var head = new List<string>();
        while (await reader.ReadLineAsync() is { Length: > 0 } line)
        {
            head.Add(line);
        }

        if (head.Remove("Expect: 100-continue"))
        {
            await SendAsync(client, "HTTP/1.1 100 Continue\r\n\r\n");
        }

        var length = head.Find(line => line.StartsWith("Content-Length:", StringComparison.Ordinal))?.Split(':')[1] ?? "0";
        var body = new char[int.Parse(length, CultureInfo.InvariantCulture)];
        _ = body.Length == 0 ? 0 : await reader.ReadBlockAsync(body);
        GatewayFault? fault;
        lock (_lock)
        {
            fault = _choose(head[0]);
        }

        var reply = fault is { Forwards: false } ? "" : await ForwardAsync([.. head, "Connection: close", "", new string(body)]);
        reply = fault?.Reply(reply).Replace("{self}", Address, StringComparison.Ordinal) ?? reply;
        await (fault?.Drip is { } drip ? StallAsync(client, reply, drip, closed: reader.ReadToEndAsync()) : SendAsync(client, reply));
    }

    private async Task<string> ForwardAsync(string[] request)
    {
        using var store = new TcpClient(AddressFamily.InterNetwork) { NoDelay = true };
        await store.ConnectAsync(IPAddress.Loopback, _storePort);
        await SendAsync(store, string.Join("\r\n", request));
        using var received = new MemoryStream();
        try
        {
            await store.GetStream().CopyToAsync(received);
        }
        catch (IOException) when (received.Length > 0)
        {
            // MinIO rejects a conditional put without reading its body, and its close then resets the connection after the reply.
        }

        var reply = Encoding.Latin1.GetString(received.ToArray());
        return HidesRequestIds ? Regex.Replace(reply, "X-Amz-Request-Id: .*\n", "") : reply;
    }

    private async ValueTask StallAsync(TcpClient client, string start, string drip, Task closed)
    {
        Interlocked.Increment(ref _stalled);
        try
        {
            await SendAsync(client, start);
            while (await Task.WhenAny(closed, Task.Delay(5)) != closed)
            {
                await SendAsync(client, drip);
            }
        }
        finally
        {
            Interlocked.Decrement(ref _stalled);
        }
    }

    private static ValueTask SendAsync(TcpClient to, string text) => to.GetStream().WriteAsync(Encoding.Latin1.GetBytes(text));
}
