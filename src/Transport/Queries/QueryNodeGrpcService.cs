using Google.Protobuf;
using Grpc.Core;
using MiniMilvus.Contracts.Internal.Query;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Transport;

/// <summary>Serves a query node to proxies in other processes, and its graphs to data nodes.</summary>
internal sealed class QueryNodeGrpcService(IQueryNode node, IGrowingGraphs graphs, CatalogView catalog, IObjectStore objects)
    : QueryNodeService.QueryNodeServiceBase
{
    public override Task<SearchResponse> Search(Contracts.Internal.Query.SearchRequest request, ServerCallContext context) =>
        RpcErrors.ServeAsync(async () =>
            QueryWire.ToWire(await node.SearchAsync(QueryWire.FromWire(request), context.CancellationToken)));

    public override Task<RetrieveResponse> Retrieve(Contracts.Internal.Query.RetrieveRequest request, ServerCallContext context) =>
        RpcErrors.ServeAsync(async () =>
            QueryWire.ToWire(await node.RetrieveAsync(QueryWire.FromWire(request), context.CancellationToken)));

    public override Task<SearchResponse> SearchWhere(Contracts.Internal.Query.SearchRequest request, ServerCallContext context) =>
        Search(request, context);

    public override Task<RetrieveResponse> RetrieveWhere(Contracts.Internal.Query.RetrieveRequest request, ServerCallContext context) =>
        Retrieve(request, context);

    public override Task<ReachResponse> Reach(ReachRequest request, ServerCallContext context) => RpcErrors.ServeAsync(async () =>
        new ReachResponse
        {
            Reached = (await node.ReachAsync(new CollectionId(request.Collection), [.. request.Channels.Select(c => new VChannel(c))],
                new Timestamp(request.Guarantee), context.CancellationToken)).Value,
        });

    public override Task<GetLoadStatusResponse> GetLoadStatus(GetLoadStatusRequest request, ServerCallContext context) =>
        RpcErrors.ServeAsync(async () =>
            QueryWire.ToWire(await node.GetLoadStatusAsync(new CollectionId(request.Collection), context.CancellationToken)));

    public override Task<HasLeaseMarkerResponse> HasLeaseMarker(HasLeaseMarkerRequest request, ServerCallContext context) =>
        RpcErrors.ServeAsync(async () => new HasLeaseMarkerResponse
        {
            Exists = await objects.HeadAsync(CatalogKeys.Lease(request.Id), context.CancellationToken) is not null,
        });

    public override Task<ExportGraphResponse> ExportGraph(ExportGraphRequest request, ServerCallContext context) =>
        RpcErrors.ServeAsync(async () =>
        {
            var (view, id) = (catalog.Current, new CollectionId(request.Collection));
            return view.FindSegment(id, new SegmentId(request.Segment)) is { } segment
                && view.FindCollection(id)?.AllIndexes().FirstOrDefault(i => i.Id == request.Index) is { } index
                && await graphs.ExportAsync(segment, index, context.CancellationToken) is { } graph
                    ? new ExportGraphResponse
                    {
                        Rows = graph.Rows, Checksum = graph.Checksum, Links = UnsafeByteOperations.UnsafeWrap(graph.Links),
                    }
                    : new ExportGraphResponse();
        });
}
