using System.Collections.Immutable;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Query;
using MiniMilvus.Proxy.Errors;
using MiniMilvus.Proxy.Query;
using MiniMilvus.Proxy.Reading;
using SegmentState = MiniMilvus.Core.Catalog.SegmentState;
using WireState = MiniMilvus.Contracts.Wire.Common.SegmentState;

namespace MiniMilvus.Proxy.Ddl;

/// <summary>Segments, as the catalog knows them and as query nodes hold them.</summary>
internal sealed class SegmentHandler(Catalog catalog, IQueryRouter router)
{
    public async ValueTask<GetPersistentSegmentInfoResponse> PersistentAsync(string database, string name, CancellationToken ct)
    {
        var snapshot = await catalog.FreshAsync(ct);
        var collection = Catalog.Require(snapshot, database, name);
        var answer = new GetPersistentSegmentInfoResponse { Status = StatusMapper.Success() };
        var partitions = collection.Partitions.Select(p => p.Id).ToHashSet();
        foreach (var segment in snapshot.SegmentsOf(collection.Id).Values
            .Where(s => s.State is SegmentState.Growing or SegmentState.Flushed && partitions.Contains(s.Partition)))
        {
            answer.Infos.Add(new PersistentSegmentInfo
            {
                SegmentID = segment.Id.Value,
                CollectionID = collection.Id.Value,
                PartitionID = segment.Partition.Whole.Value,
                NumRows = segment.Rows,
                State = segment.State == SegmentState.Flushed ? WireState.Flushed : WireState.Growing,
                Level = Contracts.Wire.Common.SegmentLevel.L1,
                // Clients poll this until Milvus has rewritten a flushed segment in key order. No such step is pending here.
                IsSorted = segment.State == SegmentState.Flushed,
            });
        }

        return answer;
    }

    /// <summary>The shard of a segment, or "" if the segment no longer exists.</summary>
    public string ChannelOf(PersistentSegmentInfo segment) =>
        catalog.Current.FindSegment(new CollectionId(segment.CollectionID), new SegmentId(segment.SegmentID))?.Channel.Name ?? "";

    public async ValueTask<GetQuerySegmentInfoResponse> LoadedAsync(string database, string name, CancellationToken ct)
    {
        var snapshot = await catalog.FreshAsync(ct);
        var collection = Catalog.Require(snapshot, database, name);
        Retriever.CheckLoaded(collection);
        var index = collection.Indexes.FirstOrDefault(i => collection.Schema.Find(i.Field) is { IsVector: true });
        var answer = new GetQuerySegmentInfoResponse { Status = StatusMapper.Success() };
        var shown = new HashSet<SegmentId>(); // a node may have shards for which another one answers here
        foreach (var node in (await LoadStatuses.AskAsync(router, collection, ct)).All)
        {
            foreach (var segment in node.Segments.Where(s => shown.Add(s.Id)))
            {
                var shard = snapshot.FindSegment(collection.Id, segment.Id)?.Channel;
                answer.Infos.Add(new QuerySegmentInfo
                {
                    SegmentID = segment.Id.Value,
                    CollectionID = collection.Id.Value,
                    PartitionID = segment.Partition.Whole.Value,
                    MemSize = segment.Bytes,
                    NumRows = segment.Rows,
                    IndexName = segment.IsIndexed ? index?.Name ?? "" : "",
                    IndexID = segment.IsIndexed ? index?.Id ?? 0 : 0,
                    State = segment.IsGrowing ? WireState.Growing : WireState.Sealed,
                    NodeIds = { shard is { } known ? snapshot.ReplicasOf(known).Where(r => r.Answers).Select(r => r.NodeId) : [] },
                    Level = Contracts.Wire.Common.SegmentLevel.L1,
                    IsSorted = !segment.IsGrowing,
                });
            }
        }

        return answer;
    }
}
