using Grpc.Core;
using MiniMilvus.Contracts.Internal.Coordinator;
using MiniMilvus.Core;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Transport;

/// <summary>
/// A node's session with a remote coordinator: one long-lived call, and a heartbeat every second. If the connection breaks or the
/// coordinator restarts, the node reconnects under the same id and keeps its channels and shards.
/// </summary>
internal sealed class CoordinatorSession
{
    private static readonly TimeSpan s_reconnectPauseMin = TimeSpan.FromMilliseconds(100);

    private readonly CoordinatorService.CoordinatorServiceClient _client;
    private readonly RegisterRequest _node;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly AsyncGate _gate = new();
    private readonly Dictionary<PChannel, LogPosition> _positions = [];

    private CoordinatorSession(
        CoordinatorService.CoordinatorServiceClient client, RegisterRequest node, TimeProvider time, ILogger logger) =>
        (_client, _node, _time, _logger) = (client, node, time, logger);

    public long Node => _node.NodeId;

    /// <param name="node">The registration request. Its node id is assigned here.</param>
    /// <param name="lost">Called once if the session cannot be resumed, for example because another process has replaced the node.</param>
    /// <param name="ct">Ends the session.</param>
    public static async ValueTask<CoordinatorSession> BeginAsync(CoordinatorService.CoordinatorServiceClient client, RegisterRequest node,
        TimeProvider time, Action<Exception> lost, ILogger logger, CancellationToken ct)
    {
        var session = new CoordinatorSession(client, node, time, logger);
        var connection = await session.ConnectAsync(ct);
        node.NodeId = connection.ResponseStream.Current.NodeId;
        _ = session.KeepAsync(connection, lost, ct);
        return session;
    }

    /// <summary>Reports how far the node has read a log. The position is reported again after each reconnect.</summary>
    public async ValueTask ReportAsync(PChannel channel, LogPosition position, CancellationToken ct)
    {
        using var turn = await _gate.EnterAsync(ct);
        _positions[channel] = position;
        await SendAsync(channel, position, ct);
    }

    private async Task KeepAsync(AsyncServerStreamingCall<RegisterResponse>? connection, Action<Exception> lost, CancellationToken ct)
    {
        var backoff = new Backoff(_time, s_reconnectPauseMin, TransportLimits.ReconnectPause);
        while (true)
        {
            try
            {
                using (connection ??= await ResumeAsync(ct))
                {
                    backoff.Reset();
                    using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
                    var ended = await Task.WhenAny(ReadToEndAsync(connection, stop.Token), SendHeartbeatsAsync(stop.Token));
                    stop.Cancel();
                    await ended;
                }

                throw MiniMilvusException.Unavailable("the coordinator ended the session");
            }
            catch (OperationCanceledException) when (ct.IsCancellationRequested)
            {
                return; // The role is shutting down.
            }
            catch (MiniMilvusException e) when (e.IsRetriable)
            {
                if (connection is not null)
                {
                    Log.CoordinatorLost(_logger, _node.Role, Node, e.Message);
                }

                connection = null;
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.NotFound)
            {
                lost(MiniMilvusException.Unavailable($"{e.Message}; its roles must restart", e)); // As after an outage.
                return;
            }
            catch (MiniMilvusException e)
            {
                lost(e);
                return;
            }

            await backoff.WaitAsync(ct)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }
    }

    private static async Task ReadToEndAsync(AsyncServerStreamingCall<RegisterResponse> connection, CancellationToken ct)
    {
        while (await RemoteStream.MoveNextAsync(connection.ResponseStream, ct))
        {
        }
    }

    /// <summary>Returns when the coordinator replies that the session has ended.</summary>
    private async Task SendHeartbeatsAsync(CancellationToken ct)
    {
        while (await IsAliveAsync(ct))
        {
            await Task.Delay(TransportLimits.HeartbeatInterval, _time, ct);
        }
    }

    private async Task<bool> IsAliveAsync(CancellationToken ct)
    {
        try
        {
            var request = new HeartbeatRequest { NodeId = Node };
            return (await RpcErrors.CallAsync(_client.HeartbeatAsync(request, cancellationToken: ct), ct)).HasSession;
        }
        catch (MiniMilvusException)
        {
            return true; // A broken connection ends the session's own call too.
        }
    }

    /// <summary>Reconnects and resends the reader positions, which the coordinator deletes when a session ends.</summary>
    private async ValueTask<AsyncServerStreamingCall<RegisterResponse>> ResumeAsync(CancellationToken ct)
    {
        var connection = await ConnectAsync(ct);
        try
        {
            using var turn = await _gate.EnterAsync(ct);
            foreach (var (channel, position) in _positions)
            {
                await SendAsync(channel, position, ct);
            }
        }
        catch
        {
            connection.Dispose();
            throw;
        }

        Log.CoordinatorFound(_logger, _node.Role, Node);
        return connection;
    }

    private async ValueTask<AsyncServerStreamingCall<RegisterResponse>> ConnectAsync(CancellationToken ct)
    {
        var connection = _client.Register(_node, cancellationToken: ct);
        try
        {
            return await RemoteStream.MoveNextAsync(connection.ResponseStream, ct)
                ? connection
                : throw MiniMilvusException.Unavailable("the coordinator closed the session before it began");
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    private async ValueTask SendAsync(PChannel channel, LogPosition position, CancellationToken ct)
    {
        var request = new ReportReaderPositionRequest
        {
            NodeId = Node, Channel = channel.Name, Position = new Position { Segment = position.Segment, Entry = position.Entry },
        };
        await RpcErrors.CallAsync(_client.ReportReaderPositionAsync(request, cancellationToken: ct), ct);
    }
}
