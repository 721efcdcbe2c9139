using Google.Protobuf;
using Grpc.Core;
using MiniMilvus.Contracts.Internal.LogStore;
using MiniMilvus.Woodpecker.LogStore;

namespace MiniMilvus.Transport;

/// <summary>A log store in another process.</summary>
internal sealed class RemoteLogStore(CallInvoker invoker, string address, string id, TimeProvider time, IRoleTls? tls)
    : ILogStore, IDisposable
{
    private readonly AppendRoute _appends = new(
        address[..address.LastIndexOf(':')].Trim('[', ']'), id, new LogStoreService.LogStoreServiceClient(invoker), time, tls,
        int.TryParse(address.Split(':')[^1], out var port) ? port : null);

    private readonly LogStoreService.LogStoreServiceClient _client = new(invoker);

    public async ValueTask CreateAsync(ReplicaId replica, long epoch, CancellationToken ct) =>
        await RpcErrors.CallAsync(_client.CreateAsync(Of(replica, epoch), cancellationToken: ct), ct);

    public async ValueTask AppendAsync(ReplicaId replica, long epoch, long offset, ReadOnlyMemory<byte> blocks, CancellationToken ct) =>
        await _appends.AppendAsync(replica, epoch, offset, blocks, hasMore: false, ct);

    public async ValueTask AppendBeginningAsync(
        ReplicaId replica, long epoch, long offset, ReadOnlyMemory<byte> blocks, CancellationToken ct) =>
        await _appends.AppendAsync(replica, epoch, offset, blocks, hasMore: true, ct);

    public async ValueTask<ReplicaEnd> FenceAsync(ReplicaId replica, long epoch, CancellationToken ct)
    {
        var end = await RpcErrors.CallAsync(_client.FenceAsync(Of(replica, epoch), cancellationToken: ct), ct);
        return new ReplicaEnd(end.Entries, end.Offset);
    }

    public async ValueTask FinishAsync(ReplicaId replica, long epoch, long offset, ReadOnlyMemory<byte> footer, CancellationToken ct) =>
        await RpcErrors.CallAsync(_client.FinishAsync(Of(replica, epoch, offset, footer), cancellationToken: ct), ct);

    public async ValueTask<ReplicaBytes> ReadAsync(ReplicaId replica, long offset, int bytesMax, CancellationToken ct)
    {
        var request = new ReadRequest { Store = id, Log = replica.Log, Segment = replica.Segment, Offset = offset, BytesMax = bytesMax };
        var found = await RpcErrors.CallAsync(_client.ReadAsync(request, cancellationToken: ct), ct);
        return new ReplicaBytes(found.Bytes.Memory, found.End);
    }

    public async ValueTask<ReplicaEnd> LocateAsync(ReplicaId replica, long entry, CancellationToken ct)
    {
        var request = new LocateRequest { Store = id, Log = replica.Log, Segment = replica.Segment, Entry = entry };
        var boundary = await RpcErrors.CallAsync(_client.LocateAsync(request, cancellationToken: ct), ct);
        return new ReplicaEnd(boundary.Entries, boundary.Offset);
    }

    public async ValueTask RemoveAsync(ReplicaId replica, CancellationToken ct) =>
        await RpcErrors.CallAsync(_client.RemoveAsync(Of(replica, 0), cancellationToken: ct), ct);

    public async ValueTask RemoveBelowAsync(string log, long segment, CancellationToken ct) =>
        await RpcErrors.CallAsync(_client.RemoveBelowAsync(Of(new ReplicaId(log, segment), 0), cancellationToken: ct), ct);

    public void Dispose() => _appends.Dispose();

    private ReplicaRequest Of(ReplicaId replica, long epoch) =>
        new() { Store = id, Log = replica.Log, Segment = replica.Segment, Epoch = epoch };

    private AppendRequest Of(ReplicaId replica, long epoch, long offset, ReadOnlyMemory<byte> blocks) => new()
    {
        Store = id, Log = replica.Log, Segment = replica.Segment, Epoch = epoch, Offset = offset,
        Blocks = UnsafeByteOperations.UnsafeWrap(blocks),
    };
}
