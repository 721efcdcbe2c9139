using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Google.Protobuf;

namespace MiniMilvus.EndToEnd;

/// <summary>Clients that never read their responses, or never finish their requests. Disposal disconnects them.</summary>
internal sealed class StalledClients(string address) : IAsyncDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler
    {
        UseProxy = false,
        EnableMultipleHttp2Connections = true,
        MaxResponseDrainSize = 0,
        ConnectCallback = ConnectAsync,
    })
    {
        Timeout = Timeout.InfiniteTimeSpan,
    };

    private readonly CancellationTokenSource _gone = new();
    private readonly List<Task<HttpResponseMessage>> _calls = [];

    /// <summary>Returns when each client has the beginning of a response, or has sent what it will send.</summary>
    public Task StartGrpcAsync(int count, string method, IMessage request, bool finishesRequest = true)
    {
        var body = new byte[5 + request.CalculateSize()];
        BinaryPrimitives.WriteInt32BigEndian(body.AsSpan(1), body.Length - 5);
        request.WriteTo(body.AsSpan(5));
        return StartAsync(count, method, HttpVersion.Version20, "application/grpc", body, finishesRequest);
    }

    /// <inheritdoc cref="StartGrpcAsync"/>
    public Task StartRestAsync(int count, string path, object request, bool finishesRequest = true) =>
        StartAsync(count, path, HttpVersion.Version11, "application/json", JsonSerializer.SerializeToUtf8Bytes(request), finishesRequest);

    public async ValueTask DisposeAsync()
    {
        await _gone.CancelAsync();
        foreach (var call in _calls)
        {
            await Task.WhenAny(call);
            if (call.IsCompletedSuccessfully)
            {
                (await call).Dispose();
            }
        }

        _http.Dispose();
        _gone.Dispose();
    }

    /// <summary>With a small buffer, so that the operating system does not hold the responses in the server's place.</summary>
    private static async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken ct)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = 64 << 10, NoDelay = true };
        await socket.ConnectAsync(context.DnsEndPoint, ct);
        return new NetworkStream(socket, ownsSocket: true);
    }

    private Task StartAsync(int count, string path, Version version, string type, byte[] body, bool finishesRequest)
    {
        var stalls = new List<Task>();
        for (var i = 0; i < count; i++)
        {
            var content = new Body(body, finishesRequest) { Headers = { ContentType = new(type) } };
            var request = new HttpRequestMessage(HttpMethod.Post, $"http://{address}/{path}")
            {
                Version = version,
                VersionPolicy = HttpVersionPolicy.RequestVersionExact,
                Content = content,
            };
            _calls.Add(_http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, _gone.Token));
            stalls.Add(Task.WhenAny(_calls[^1], content.Stalled.Task));
        }

        return Task.WhenAll(stalls).WaitAsync(TimeSpan.FromMinutes(3));
    }

    private sealed class Body(byte[] bytes, bool isFinished) : HttpContent
    {
        public TaskCompletionSource Stalled { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
            SerializeToStreamAsync(stream, context, CancellationToken.None);

        protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context, CancellationToken cancellationToken)
        {
            await stream.WriteAsync(bytes.AsMemory(0, isFinished ? bytes.Length : bytes.Length - 1), cancellationToken);
            if (!isFinished)
            {
                await stream.FlushAsync(cancellationToken);
                Stalled.SetResult();
                await Task.Delay(Timeout.InfiniteTimeSpan, cancellationToken);
            }
        }

        protected override bool TryComputeLength(out long length)
        {
            length = bytes.Length;
            return true;
        }
    }
}
