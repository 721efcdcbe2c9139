using System.Collections.Immutable;
using Google.Protobuf;
using Grpc.Core;
using MiniMilvus.Contracts.Internal.Query;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Transport;

/// <summary>A query node in another process.</summary>
internal sealed class RemoteQueryNode(CallInvoker invoker) : IQueryNode, IGrowingGraphs
{
    private readonly QueryNodeService.QueryNodeServiceClient _client = new(invoker);

    /// <summary>Where results are reserved when they arrive, for the call that asked for them.</summary>
    public MessageRoom Room { get; init; } = MessageRoom.Unbounded;

    public async ValueTask<SearchResult> SearchAsync(Core.Query.SearchRequest request, CancellationToken ct) =>
        QueryWire.FromWire(await ReceiveAsync(_client.SearchAsync(QueryWire.ToWire(request), cancellationToken: ct), ct));

    public async ValueTask<RetrieveResult> RetrieveAsync(Core.Query.RetrieveRequest request, CancellationToken ct) =>
        QueryWire.FromWire(await ReceiveAsync(_client.RetrieveAsync(QueryWire.ToWire(request), cancellationToken: ct), ct));

    public async ValueTask<Timestamp> ReachAsync(
        CollectionId collection, ImmutableArray<VChannel> channels, Timestamp guarantee, CancellationToken ct)
    {
        var request = new ReachRequest { Collection = collection.Value, Guarantee = guarantee.Value };
        request.Channels.AddRange(channels.Select(c => c.Name));
        return new Timestamp((await CallAsync(_client.ReachAsync(request, cancellationToken: ct), ct)).Reached);
    }

    public async ValueTask<LoadStatus> GetLoadStatusAsync(CollectionId collection, CancellationToken ct) =>
        QueryWire.FromWire(await RpcErrors.CallAsync(
            _client.GetLoadStatusAsync(new GetLoadStatusRequest { Collection = collection.Value }, cancellationToken: ct), ct));

    public async ValueTask<bool> HasLeaseMarkerAsync(long id, CancellationToken ct) =>
        (await RpcErrors.CallAsync(_client.HasLeaseMarkerAsync(new HasLeaseMarkerRequest { Id = id }, cancellationToken: ct), ct)).Exists;

    public async ValueTask<GrowingGraph?> ExportAsync(SegmentRecord segment, IndexRecord index, CancellationToken ct)
    {
        var request = new ExportGraphRequest { Collection = segment.Collection.Value, Segment = segment.Id.Value, Index = index.Id };
        var found = await RpcErrors.CallAsync(_client.ExportGraphAsync(request, cancellationToken: ct), ct);
        return found.Rows == 0 ? null : new GrowingGraph(found.Rows, found.Checksum, found.Links.Memory);
    }

    /// <summary>Awaits a part of a read, and adds the node's figures to the read's profile.</summary>
    private static async ValueTask<T> CallAsync<T>(AsyncUnaryCall<T> call, CancellationToken ct)
    {
        var profile = ReadProfile.Current;
        var began = profile?.BeginCall() ?? 0;
        Contracts.Internal.Query.ReadTimes? times = null;
        try
        {
            var response = await RpcErrors.CallAsync(call, ct);
            times = response switch
            {
                SearchResponse search => search.Times,
                RetrieveResponse retrieve => retrieve.Times,
                ReachResponse reach => reach.Times,
                _ => null,
            };
            return response;
        }
        catch (MiniMilvusException e) when (e.InnerException is RpcException failure)
        {
            times = ReadTimesWire.FindIn(failure.Trailers);
            throw;
        }
        finally
        {
            profile?.EndCall(began, ReadTimesWire.FromWire(times));
        }
    }

    private async ValueTask<T> ReceiveAsync<T>(AsyncUnaryCall<T> call, CancellationToken ct)
        where T : IMessage
    {
        var result = await CallAsync(call, ct);
        var bytes = result.CalculateSize();
        await Room.Current.ReserveMessageAsync(bytes, presentBytes: bytes, ct);
        return result;
    }
}
