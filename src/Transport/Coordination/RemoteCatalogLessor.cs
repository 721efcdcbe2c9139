using Grpc.Core;
using MiniMilvus.Contracts.Internal.Coordinator;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Transport;

/// <summary>The coordinator's catalog leases as seen from another process.</summary>
internal sealed class RemoteCatalogLessor(CallInvoker invoker) : ICatalogLessor
{
    private readonly CoordinatorService.CoordinatorServiceClient _client = new(invoker);

    public async ValueTask AcquireAsync(long id, string process, CancellationToken ct) =>
        await RpcErrors.CallAsync(_client.AcquireCatalogLeaseAsync(new() { Id = id, Process = process }, cancellationToken: ct), ct);

    public async ValueTask<long?> RenewAsync(long id, long confirmed, CancellationToken ct) =>
        await RpcErrors.CallAsync(_client.RenewCatalogLeaseAsync(new() { Id = id, Revision = confirmed }, cancellationToken: ct), ct)
            is { HasRevision: true } renewed ? renewed.Revision : null;

    public async ValueTask ReleaseAsync(long id, CancellationToken ct) =>
        await RpcErrors.CallAsync(_client.ReleaseCatalogLeaseAsync(new() { Id = id }, cancellationToken: ct), ct);

    public async ValueTask AwaitProxiesAsync(long revision, CancellationToken ct) =>
        await RpcErrors.CallAsync(_client.AwaitProxiesAsync(new() { Revision = revision }, cancellationToken: ct), ct);
}
