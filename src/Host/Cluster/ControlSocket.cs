using System.Net.Sockets;
using System.Text.Json;
using System.Text.Json.Serialization;
using MiniMilvus.Core.Errors;
using MiniMilvus.LiveView.Cluster;
using MiniMilvus.Storage;

namespace MiniMilvus.Host.Cluster;

internal enum ControlVerb
{
    Status,
    Kill,
    Pause,
    Resume,
    Down,
    Inspect,
    Cut,
    Repair,
}

internal sealed record ControlRequest(ControlVerb Verb, string Node = "", string Peer = "", bool IsRefused = false);

/// <param name="Supervisor">Its <see cref="ProcessMark"/>.</param>
internal sealed record ControlReply(string Supervisor, NodeStatus[] Nodes, string? Error = null, ErrorKind Kind = default)
{
    public string? PageUrl { get; init; }

    public IReadOnlyList<LinkCut>? Cuts { get; init; }

    public ClusterSnapshot? Snapshot { get; init; }
}

[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(ControlRequest))]
[JsonSerializable(typeof(ControlReply))]
internal sealed partial class ControlJson : JsonSerializerContext;

/// <summary>
/// Controls a supervisor from another process, with one JSON request and reply per connection. Unlike a loopback port, a Unix domain
/// socket in a private directory is out of reach of other users and of web pages.
/// </summary>
internal sealed class ControlSocket : IAsyncDisposable
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(45);
    private readonly Socket _listener = NewSocket();
    private readonly CancellationTokenSource _closed = new();
    private readonly TaskCompletionSource _down = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Supervisor _supervisor;
    private readonly SupervisorView _view;
    private readonly string _pageUrl;
    private readonly Task _accepting;

    /// <summary>The caller holds the folder's lock, so an existing socket file was left by a crash.</summary>
    public ControlSocket(ClusterFolder folder, Supervisor supervisor, SupervisorView view, string pageUrl)
    {
        try
        {
            File.Delete(folder.SocketFile);
            _listener.Bind(folder.Socket());
            _listener.Listen();
        }
        catch (SocketException e)
        {
            throw MiniMilvusException.Invalid($"control socket {folder.SocketFile}: expected a file system with sockets: {e.Message}");
        }

        (_supervisor, _view, _pageUrl) = (supervisor, view, pageUrl);
        _accepting = AcceptAsync();
    }

    /// <summary>Completes when a client has asked to stop the cluster.</summary>
    public Task DownRequested => _down.Task;

    /// <summary>Errors: Unavailable if no supervisor answers; otherwise the supervisor's own.</summary>
    public static async Task<ControlReply> SendAsync(ClusterFolder folder, ControlRequest request, TimeProvider time, CancellationToken ct)
    {
        using var socket = NewSocket();
        ControlReply reply;
        try
        {
            await socket.ConnectAsync(folder.Socket(), ct);
            await using var stream = new NetworkStream(socket);
            await JsonSerializer.SerializeAsync(stream, request, ControlJson.Default.ControlRequest, ct);
            socket.Shutdown(SocketShutdown.Send);
            reply = (await JsonSerializer.DeserializeAsync(stream, ControlJson.Default.ControlReply, ct).AsTask()
                .WaitAsync(s_timeout, time, ct))!;
        }
        catch (SocketException e)
        {
            throw MiniMilvusException.Unavailable(e.SocketErrorCode == SocketError.AccessDenied
                ? $"the cluster in {folder.Data} belongs to another user"
                : $"no cluster is running in {folder.Data}; start one with `minimilvus cluster up`, or pass its --data");
        }
        catch (Exception e) when (e is IOException or JsonException or TimeoutException)
        {
            throw MiniMilvusException.Unavailable($"the supervisor of the cluster in {folder.Data} did not answer: {e.Message}");
        }

        return reply.Error is null ? reply : throw new MiniMilvusException(reply.Kind, ErrorReason.Unspecified, reply.Error);
    }

    public async ValueTask DisposeAsync()
    {
        _closed.Cancel();
        await Task.WhenAny(_accepting);
        _listener.Dispose();
        _closed.Dispose();
    }

    private static Socket NewSocket() => new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);

    private async Task AcceptAsync()
    {
        while (true)
        {
            _ = ServeAsync(await _listener.AcceptAsync(_closed.Token), _closed.Token);
        }
    }

    private async Task ServeAsync(Socket socket, CancellationToken ct)
    {
        ControlRequest? request = null;
        try
        {
            await using var stream = new NetworkStream(socket, ownsSocket: true);
            request = await JsonSerializer.DeserializeAsync(stream, ControlJson.Default.ControlRequest, ct) ?? throw new JsonException();
            await JsonSerializer.SerializeAsync(stream, await ExecuteAsync(request, ct), ControlJson.Default.ControlReply, ct);
        }
        catch (Exception e) when (e is IOException or JsonException or OperationCanceledException)
        {
            // The client sees a closed connection and reports that.
        }

        if (request?.Verb == ControlVerb.Down)
        {
            _down.TrySetResult();
        }
    }

    private async Task<ControlReply> ExecuteAsync(ControlRequest request, CancellationToken ct)
    {
        try
        {
            switch (request.Verb)
            {
                case ControlVerb.Kill:
                    await _supervisor.KillAsync(request.Node, ct);
                    break;
                case ControlVerb.Pause:
                    _supervisor.Pause(request.Node);
                    break;
                case ControlVerb.Resume:
                    _supervisor.Resume(request.Node);
                    break;
                case ControlVerb.Cut:
                    _supervisor.Cut(request.Node, request.Peer, request.IsRefused);
                    break;
                case ControlVerb.Repair:
                    _supervisor.Repair(request.Node, request.Peer);
                    break;
                case ControlVerb.Inspect:
                    return new(ProcessMark.Self, []) { Snapshot = await _view.ReadAsync(ct) };
            }

            var nodes = request.Verb == ControlVerb.Status ? await _supervisor.StatusAsync(ct) : [];
            return new(ProcessMark.Self, nodes) { PageUrl = _pageUrl, Cuts = _supervisor.Cuts };
        }
        catch (MiniMilvusException e)
        {
            return new(ProcessMark.Self, [], e.Message, e.Kind);
        }
    }
}
