using Grpc.Core;
using MiniMilvus.Contracts.Internal.Cluster;
using MiniMilvus.Core.Errors;
using MiniMilvus.LiveView.Cluster;
using MiniMilvus.Transport;

namespace MiniMilvus.Engine.ClusterView;

/// <summary>
/// Calls the cluster service of other processes, with short deadlines. A connection is closed when a call fails or when it has been idle
/// for a while, so that no pings or reconnection attempts continue after the last viewer has left.
/// </summary>
internal sealed class ClusterClient(Connections connections, TimeProvider time) : IClusterPeers
{
    private static readonly TimeSpan s_idleTimeout = TimeSpan.FromSeconds(10);
    private readonly Dictionary<string, (CallInvoker Connection, ITimer Idle)> _open = [];

    public TimeSpan ReportTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The leader may itself wait for a report.</summary>
    public TimeSpan DescribeTimeout { get; init; } = TimeSpan.FromSeconds(2.5);

    public async Task<ProcessReport> ReportAsync(string address) =>
        await CallAsync(address, ReportTimeout, (client, ct) => client.ReportAsync(new(), cancellationToken: ct));

    public async Task<ClusterSnapshot> DescribeAsync(string address) => ClusterSnapshot.Parse(
        (await CallAsync(address, DescribeTimeout, (client, ct) => client.DescribeAsync(new(), cancellationToken: ct))).Snapshot.Span);

    public Task<OpenShardsResponse> OpenShardsAsync(string address, OpenShardsRequest request) =>
        CallAsync(address, DescribeTimeout, (client, ct) => client.OpenShardsAsync(request, cancellationToken: ct));

    /// <summary>Errors: Unavailable if the peer does not answer within <see cref="ReportTimeout"/>.</summary>
    public Task PingAsync(string address) =>
        CallAsync(address, ReportTimeout, (client, ct) => client.PingAsync(new(), cancellationToken: ct));

    private async Task<T> CallAsync<T>(
        string address, TimeSpan timeout, Func<ClusterService.ClusterServiceClient, CancellationToken, AsyncUnaryCall<T>> call)
    {
        var connection = Connect(address);
        using var deadline = new CancellationTokenSource(timeout, time);
        try
        {
            return await RpcErrors.CallAsync(call(new(connection), deadline.Token), deadline.Token);
        }
        catch (MiniMilvusException e) when (e.InnerException is RpcException { StatusCode: StatusCode.Unimplemented })
        {
            throw MiniMilvusException.NotFound(
                ErrorReason.Unspecified, $"{address}: expected the role port of a server with a cluster view, found none");
        }
        catch (Exception e) when (e is MiniMilvusException or OperationCanceledException or ObjectDisposedException)
        {
            Close(address, connection);
            throw MiniMilvusException.Unavailable(
                (e.InnerException as RpcException)?.Status.Detail ?? $"server at {address}: no answer within {timeout.TotalSeconds} s", e);
        }
    }

    private CallInvoker Connect(string address)
    {
        lock (_open)
        {
            if (_open.TryGetValue(address, out var known))
            {
                known.Idle.Change(s_idleTimeout, Timeout.InfiniteTimeSpan);
                return known.Connection;
            }

            var connection = connections.Connect(address);
            _open[address] = (connection, time.CreateTimer(_ => Close(address, connection), null, s_idleTimeout, Timeout.InfiniteTimeSpan));
            return connection;
        }
    }

    private void Close(string address, CallInvoker connection)
    {
        lock (_open)
        {
            if (_open.TryGetValue(address, out var known) && known.Connection == connection)
            {
                known.Idle.Dispose();
                _open.Remove(address);
            }
        }

        connections.Close(connection);
    }
}
