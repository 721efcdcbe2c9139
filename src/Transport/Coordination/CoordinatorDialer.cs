using System.Net;
using System.Net.Sockets;
using Grpc.Core;
using MiniMilvus.Contracts.Internal.Coordinator;
using MiniMilvus.Storage;

namespace MiniMilvus.Transport;

/// <summary>Opens connections to the coordinators, of which only the active one listens.</summary>
/// <remarks>
/// During a failover none listens. A failed gRPC call costs a millisecond of CPU, so fast retries by every caller would starve a standby on
/// the same machine. Instead, the calls queue behind one connection attempt, which polls the ports. This also replaces gRPC's own
/// connection management, which would redial a standby forever and reject calls during its backoff.
/// </remarks>
/// <param name="addresses">HOST:PORT of each coordinator, optionally with a scheme, separated by commas.</param>
internal sealed class CoordinatorDialer(string addresses, TimeProvider time)
{
    private static readonly TimeSpan s_pauseMin = TimeSpan.FromMilliseconds(25);
    private static readonly TimeSpan s_waitMax = TimeSpan.FromMilliseconds(500);

    /// <summary>When all ports were first found closed; 0 while one is open.</summary>
    private long _closedSince;

    /// <summary>Whether the coordinator at an address is the active one. Only the holder of the lease grants timestamps (T8).</summary>
    public static async Task<bool> IsActiveAsync(CallInvoker coordinator, TimeProvider time)
    {
        using var limit = new CancellationTokenSource(TransportLimits.CoordinatorProbeTimeout, time);
        try
        {
            using var call = new CoordinatorService.CoordinatorServiceClient(coordinator)
                .AllocateTimestampsAsync(new AllocateTimestampsRequest { Count = 1 }, cancellationToken: limit.Token);
            await call.ResponseAsync;
            return true;
        }
        catch (Exception e) when (e is RpcException or ObjectDisposedException)
        {
            return false;
        }
    }

    /// <summary>Fails as soon as another coordinator listens instead, or after half a second in which none does.</summary>
    public async ValueTask<Stream> ConnectAsync(DnsEndPoint target, CancellationToken ct)
    {
        for (var began = time.GetTimestamp(); ;)
        {
            var (socket, error) = await DialAsync(target, TransportLimits.CoordinatorConnectTimeout, ct);
            if (socket is not null)
            {
                _closedSince = 0;
                return new NetworkStream(socket, ownsSocket: true);
            }

            if (error != SocketError.ConnectionRefused || time.GetElapsedTime(began) >= s_waitMax || await OtherListensAsync(target, ct))
            {
                throw error == SocketError.TimedOut
                    ? new TimeoutException($"no connection within {TransportLimits.CoordinatorConnectTimeout.TotalSeconds} s")
                    : new SocketException((int)error);
            }

            // The pause grows with the outage, and so adds at most an eighth to it.
            Interlocked.CompareExchange(ref _closedSince, began, 0);
            var pause = Math.Clamp(time.GetElapsedTime(_closedSince).Ticks / 8, s_pauseMin.Ticks, s_waitMax.Ticks);
            await Task.Delay(TimeSpan.FromTicks(pause), time, ct);
        }
    }

    private async Task<bool> OtherListensAsync(DnsEndPoint target, CancellationToken ct)
    {
        var others = addresses.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            .Select(a => new Uri(a.Contains("://", StringComparison.Ordinal) ? a : $"http://{a}"))
            .Select(a => new DnsEndPoint(a.IdnHost, a.Port)).Where(a => !a.Equals(target));
        foreach (var other in others)
        {
            if ((await DialAsync(other, s_waitMax, ct)).Socket is { } socket)
            {
                _closedSince = 0;
                socket.Dispose();
                return true;
            }
        }

        return false;
    }

    private async Task<(Socket? Socket, SocketError Error)> DialAsync(DnsEndPoint target, TimeSpan timeout, CancellationToken ct)
    {
        using var limit = new CancellationTokenSource(timeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, limit.Token);
        try
        {
            return await PeerDialer.Default.TryConnectAsync(target, either.Token);
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            return (null, SocketError.TimedOut);
        }
    }
}
