using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Google.Protobuf;
using Grpc.Core;
using MiniMilvus.Contracts.Internal.Coordinator;
using MiniMilvus.Coordinator;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Transport;

/// <summary>Serves the coordinator to roles in other processes.</summary>
internal sealed class CoordinatorGrpcService(CoordinatorRole coordinator, Func<ICatalogLessor> leases)
    : CoordinatorService.CoordinatorServiceBase
{
    public override Task<AllocateTimestampsResponse> AllocateTimestamps(AllocateTimestampsRequest request, ServerCallContext context) =>
        RpcErrors.ServeAsync(async () =>
            new AllocateTimestampsResponse { First = await FirstTimestampAsync(request, context.CancellationToken) });

    public override Task<AllocateBatchResponse> AllocateBatch(AllocateBatchRequest request, ServerCallContext context) =>
        RpcErrors.ServeAsync(async () =>
        {
            var response = new AllocateBatchResponse();
            foreach (var allocation in request.Allocations)
            {
                try
                {
                    response.Firsts.Add(allocation switch
                    {
                        { Timestamps: { } timestamps } => await FirstTimestampAsync(timestamps, context.CancellationToken),
                        { Ids: { } ids } => (ulong)await coordinator.AllocateIdsAsync(ids.Count, context.CancellationToken),
                        _ => AllocationBatcher.SendAlone,
                    });
                }
                catch (MiniMilvusException e) when (e.Kind is ErrorKind.Fenced or ErrorKind.Invalid)
                {
                    response.Firsts.Add(AllocationBatcher.SendAlone); // One stale term must not fail the other requests.
                }
            }

            return response;
        });

    public override Task<AllocateIdsResponse> AllocateIds(AllocateIdsRequest request, ServerCallContext context) =>
        RpcErrors.ServeAsync(async () =>
            new AllocateIdsResponse { First = await coordinator.AllocateIdsAsync(request.Count, context.CancellationToken) });

    public override Task<ExecuteResponse> Execute(ExecuteRequest request, ServerCallContext context) => RpcErrors.ServeAsync(async () =>
    {
        var command = Read(request.Command, CatalogJson.Default.DdlCommand);
        return new ExecuteResponse { Revision = await coordinator.ExecuteAsync(command, context.CancellationToken) };
    });

    public override Task<CommitResponse> Commit(CommitRequest request, ServerCallContext context) => RpcErrors.ServeAsync(async () =>
    {
        var commit = Read(request.Commit, CatalogJson.Default.SegmentCommit);
        await coordinator.CommitAsync(commit, context.CancellationToken);
        return new CommitResponse();
    });

    public override async Task Register(
        RegisterRequest request, IServerStreamWriter<RegisterResponse> responseStream, ServerCallContext context)
    {
        try
        {
            var node = request.NodeId;
            var labels = request.Labels.Count > 0 ? request.Labels.ToImmutableSortedDictionary() : null;
            if (node == 0)
            {
                node = await coordinator.RegisterAsync(request.Role, request.Address, labels, context.CancellationToken);
            }
            else
            {
                var session = new NodeSession(node, request.Role, request.Address) { Labels = labels, Protocol = ProtocolVersion.Current };
                await coordinator.ResumeAsync(session, context.CancellationToken);
            }

            await responseStream.WriteAsync(new RegisterResponse { NodeId = node });
            await Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, context.CancellationToken);
        }
        catch (MiniMilvusException e)
        {
            throw RpcErrors.ToRpc(e);
        }
    }

    public override Task<HeartbeatResponse> Heartbeat(HeartbeatRequest request, ServerCallContext context) =>
        RpcErrors.ServeAsync(async () =>
            new HeartbeatResponse { HasSession = await coordinator.HeartbeatAsync(request.NodeId, context.CancellationToken) });

    public override Task<AcquireDataChannelResponse> AcquireDataChannel(AcquireDataChannelRequest request, ServerCallContext context) =>
        RpcErrors.ServeAsync(async () =>
        {
            var term = await coordinator.AcquireDataChannelAsync(request.NodeId, new PChannel(request.Channel), context.CancellationToken);
            return new AcquireDataChannelResponse { Term = term.Value };
        });

    public override Task<ReportReaderPositionResponse> ReportReaderPosition(
        ReportReaderPositionRequest request, ServerCallContext context) => RpcErrors.ServeAsync(async () =>
        {
            var position = request.Position ?? throw MiniMilvusException.Invalid("expected a position, found none");
            await coordinator.ReportReaderPositionAsync(request.NodeId, new PChannel(request.Channel),
                new LogPosition(position.Segment, position.Entry), context.CancellationToken);
            return new ReportReaderPositionResponse();
        });

    public override Task<CatalogLeaseResponse> AcquireCatalogLease(CatalogLeaseRequest request, ServerCallContext context) =>
        RpcErrors.ServeAsync(async () =>
        {
            await leases().AcquireAsync(request.Id, request.Process, context.CancellationToken);
            return new CatalogLeaseResponse();
        });

    public override Task<CatalogLeaseResponse> RenewCatalogLease(CatalogLeaseRequest request, ServerCallContext context) =>
        RpcErrors.ServeAsync(async () => await leases().RenewAsync(request.Id, request.Revision, context.CancellationToken) is { } required
            ? new CatalogLeaseResponse { Revision = required }
            : new CatalogLeaseResponse());

    public override Task<CatalogLeaseResponse> ReleaseCatalogLease(CatalogLeaseRequest request, ServerCallContext context) =>
        RpcErrors.ServeAsync(async () =>
        {
            await leases().ReleaseAsync(request.Id, context.CancellationToken);
            return new CatalogLeaseResponse();
        });

    public override Task<CatalogLeaseResponse> AwaitProxies(CatalogLeaseRequest request, ServerCallContext context) =>
        RpcErrors.ServeAsync(async () =>
        {
            await leases().AwaitProxiesAsync(request.Revision, context.CancellationToken);
            return new CatalogLeaseResponse();
        });

    private async ValueTask<ulong> FirstTimestampAsync(AllocateTimestampsRequest request, CancellationToken ct) =>
        (request.Channel.Length == 0
            ? await coordinator.AllocateTimestampsAsync(request.Count, ct)
            : await coordinator.AllocateTicksAsync(new PChannel(request.Channel), new Term(request.Term), request.Count, ct)).First.Value;

    private static T Read<T>(ByteString json, JsonTypeInfo<T> type)
        where T : class
    {
        try
        {
            return JsonSerializer.Deserialize(json.Span, type)
                ?? throw MiniMilvusException.Invalid($"expected a {typeof(T).Name}, found null");
        }
        catch (Exception e) when (e is JsonException or NotSupportedException)
        {
            throw MiniMilvusException.Invalid($"expected a {typeof(T).Name} as JSON: {e.Message}");
        }
    }
}
