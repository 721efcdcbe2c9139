using System.Net.Sockets;
using System.Security.Authentication;
using Google.Protobuf;
using Grpc.Core;
using MiniMilvus.Contracts.Internal.LogStore;
using MiniMilvus.Woodpecker.LogStore;

namespace MiniMilvus.Transport;

/// <summary>
/// How appends reach one log store: through a connection of their own, which costs a fraction of HTTP/2, or through a gRPC stream while the
/// store names no port for it, or that port cannot be reached from this machine.
/// </summary>
/// <param name="host">Of the store.</param>
/// <param name="rolePort">The port in the store's address, which identifies it to the relay of <c>cluster up</c>.</param>
internal sealed class AppendRoute(
    string host, string id, LogStoreService.LogStoreServiceClient client, TimeProvider time, IRoleTls? tls = null, int? rolePort = null)
    : IDisposable
{
    /// <summary>How often the connection is tried while appends go through the stream.</summary>
    public static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan s_openTimeMax = TimeSpan.FromSeconds(2);
    private readonly Lock _lock = new();
    private readonly LogStoreAppends _stream = new(client);
    private Task<AppendConnection?>? _connection;
    private Task<AppendConnection?>? _retry;
    private long _triedAt;

    public async ValueTask AppendAsync(
        ReplicaId replica, long epoch, long offset, ReadOnlyMemory<byte> blocks, bool hasMore, CancellationToken ct)
    {
        if (await FindConnection().WaitAsync(ct) is { } open)
        {
            await open.AppendAsync(replica, epoch, offset, blocks, hasMore, ct);
            return;
        }

        var request = new AppendRequest
        {
            Store = id, Log = replica.Log, Segment = replica.Segment, Epoch = epoch, Offset = offset,
            Blocks = UnsafeByteOperations.UnsafeWrap(blocks),
        };
        await _stream.AppendAsync(request, ct);
    }

    public void Dispose()
    {
        foreach (var connection in new[] { _connection, _retry })
        {
            if (connection is { IsCompletedSuccessfully: true, Result: { } open })
            {
                open.Dispose();
            }
        }
    }

    /// <summary>Null as its result: the stream is the way for now.</summary>
    private Task<AppendConnection?> FindConnection()
    {
        lock (_lock)
        {
            if (_retry is { IsCompleted: true } retried)
            {
                _connection = retried is { IsCompletedSuccessfully: true, Result: not null } ? retried : _connection;
                _retry = null;
            }

            if (_connection is { IsCompletedSuccessfully: true, Result: null })
            {
                if (_retry is null && time.GetElapsedTime(_triedAt) >= RetryInterval)
                {
                    (_retry, _triedAt) = (ConnectAsync(), time.GetTimestamp()); // beside the appends, none of which waits for it
                }
            }
            else if (_connection is not ({ IsCompleted: false } or { IsCompletedSuccessfully: true, Result.IsBroken: false }))
            {
                (_connection, _triedAt) = (ConnectAsync(), time.GetTimestamp());
            }

            return _connection;
        }
    }

    private async Task<AppendConnection?> ConnectAsync()
    {
        using var limit = new CancellationTokenSource(s_openTimeMax, time);
        OpenAppendsResponse opened;
        try
        {
            opened = await client.OpenAppendsAsync(new OpenAppendsRequest { Store = id }, cancellationToken: limit.Token);
        }
        catch (RpcException e)
        {
            throw RpcErrors.FromRpc(e);
        }

        if (opened.Port == 0)
        {
            return null;
        }

        try
        {
            return await AppendConnection.OpenAsync(host, opened.Port, opened.Ticket.Memory, tls, limit.Token, rolePort);
        }
        catch (Exception e) when (e is SocketException or IOException or AuthenticationException or OperationCanceledException)
        {
            return null;
        }
    }
}
