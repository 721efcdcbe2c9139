using Google.Protobuf;
using Grpc.Core;
using MiniMilvus.Contracts.Internal.Query;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Transport;

/// <summary>Serves a query node to proxies in other processes, and its graphs to data nodes.</summary>
internal sealed class QueryNodeGrpcService(
    IQueryNode node, IGrowingGraphs graphs, CatalogView catalog, IObjectStore objects, IStationSink stations, TimeProvider time)
    : QueryNodeService.QueryNodeServiceBase
{
    /// <summary>A proxy routinely cancels shorter waits for the log, when it no longer needs them.</summary>
    private static readonly TimeSpan s_reportedWaitMin = TimeSpan.FromMilliseconds(100);

    public override Task<SearchResponse> Search(Contracts.Internal.Query.SearchRequest request, ServerCallContext context) => ReadAsync(
        "Shard search", request.Collection, async ct => QueryWire.ToWire(await node.SearchAsync(QueryWire.FromWire(request), ct)),
        static (response, times) => response.Times = times, TimeSpan.Zero, context.CancellationToken);

    public override Task<RetrieveResponse> Retrieve(Contracts.Internal.Query.RetrieveRequest request, ServerCallContext context) =>
        ReadAsync(
            "Shard query", request.Collection, async ct => QueryWire.ToWire(await node.RetrieveAsync(QueryWire.FromWire(request), ct)),
            static (response, times) => response.Times = times, TimeSpan.Zero, context.CancellationToken);

    public override Task<ReachResponse> Reach(ReachRequest request, ServerCallContext context) => ReadAsync(
        "Shard wait", request.Collection, async ct => new ReachResponse
        {
            Reached = (await node.ReachAsync(new CollectionId(request.Collection), [.. request.Channels.Select(c => new VChannel(c))],
                new Timestamp(request.Guarantee), ct)).Value,
        }, static (response, times) => response.Times = times, s_reportedWaitMin, context.CancellationToken);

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

    /// <summary>Profiles this node's part of a read. It is also reported here, because a cancelled call carries no reply.</summary>
    private async Task<T> ReadAsync<T>(string operation, long collection, Func<CancellationToken, ValueTask<T>> read,
        Action<T, Contracts.Internal.Query.ReadTimes> setTimes, TimeSpan reportedMin, CancellationToken ct)
    {
        var profile = ReadProfile.Begin(time);
        try
        {
            var response = await read(ct);
            setTimes(response, ReadTimesWire.ToWire(Finish(error: null)));
            return response;
        }
        catch (MiniMilvusException e)
        {
            var failure = RpcErrors.ToRpc(e);
            ReadTimesWire.AddTo(failure.Trailers, Finish(e));
            throw failure;
        }
        catch (OperationCanceledException e)
        {
            Finish(e);
            throw;
        }

        Core.Query.ReadTimes Finish(Exception? error)
        {
            var times = profile.Measure();
            if (times.Total >= reportedMin)
            {
                var record = catalog.Current.FindCollection(new CollectionId(collection));
                stations.Finish(new FinishedRead(operation, record, FinishedRead.OutcomeOf(error, ct), times));
            }

            return times;
        }
    }
}
