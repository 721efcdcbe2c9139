using System.Collections.Immutable;
using System.Text;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Query;
using MiniMilvus.LiveView.Events;
using MiniMilvus.QueryNode;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.StreamingNode;
using MiniMilvus.StreamingNode.Reading;
using MiniMilvus.Woodpecker;

namespace MiniMilvus.Engine.Wiring;

/// <summary>Asks the roles of this process, and the catalog for what they share.</summary>
internal sealed class RolePipelineSource(
    CatalogView catalog, IMetaStore meta, IWoodpecker woodpecker, StreamingNodeRole? streamingNode, QueryNodeRole? queryNode,
    TailingLogReader queryReads, TailingLogReader dataReads, TimeProvider time) : IPipelineSource
{
    public IReadOnlyList<ReaderView> Readers =>
    [
        // A shard that is catching up has its own read, so the slowest one counts. The data node reads old parts again for repairs.
        .. queryReads.Reads.GroupBy(r => r.Channel).Select(g => new ReaderView("query node", g.Key.Name, g.Min(r => r.Next))),
        .. dataReads.Reads.GroupBy(r => r.Channel).Select(g => new ReaderView("data node", g.Key.Name, g.Max(r => r.Next))),
    ];

    public IReadOnlyList<(LogMessage Message, long Bytes)> RecentOf(string log, int count) =>
        streamingNode?.RecentOf(new PChannel(log), count) ?? [];

    public async ValueTask<PipelineState> LookAsync(CancellationToken ct)
    {
        var snapshot = catalog.Current;
        var loaded = await LoadedAsync(snapshot, ct);
        var owned = streamingNode?.Channels.ToHashSet() ?? [];
        var logs = ImmutableArray.CreateBuilder<LogState>();
        foreach (var assignment in snapshot.Assignments.Values)
        {
            var channel = assignment.Channel;
            var isOwned = owned.Contains(channel);
            // Elsewhere the marks would have to be read from the log's storage, where each request may cost money.
            var known = isOwned ? await woodpecker.GetWatermarksAsync(channel.Name, ct) : default;
            var shards = snapshot.Collections.Values.OrderBy(c => c.Id).SelectMany(c => c.Channels.Select(v => (Collection: c, Shard: v)))
                .Where(s => s.Shard.PChannel == channel).ToList();
            var records = shards.Select(s => s.Collection.Id).Distinct().SelectMany(id => snapshot.SegmentsOf(id).Values)
                .Where(s => s.Channel.PChannel == channel && s.State != SegmentState.Dropped).ToList();
            var marks = new LogMarks(known.Durable, known.Confirmed, InFiles(snapshot, shards.Select(s => s.Shard)), known.TruncatedUntil);
            logs.Add(new LogState(
                channel.Name, assignment.Term, isOwned, marks,
                [.. shards.Select(s => new ShardName(s.Shard.Name, s.Collection.Name))],
                [.. records.OrderBy(s => s.Id).Select(s => ViewOf(s, loaded.GetValueOrDefault(s.Id)))],
                isOwned ? await HolderAsync(channel, marks, snapshot, shards.Select(s => s.Shard), records, ct) : null));
        }

        return new PipelineState(logs.ToImmutable());
    }

    /// <summary>The lowest checkpoint of the shards that a log carries: every row and delete below it is in a file.</summary>
    private static LogPosition InFiles(CatalogSnapshot snapshot, IEnumerable<VChannel> shards) =>
        shards.Select(s => snapshot.CheckpointOf(s)?.Position ?? LogPosition.Beginning).DefaultIfEmpty(LogPosition.Beginning).Min();

    private static SegmentView ViewOf(SegmentRecord record, LoadedSegment? loaded) => new(
        record.Id, record.Channel.Name,
        record.State switch
        {
            SegmentState.Growing => "growing",
            SegmentState.Compacting => "compacting",
            SegmentState.Compacted => "compacted",
            _ => record.Indexes.All(i => MatchIndexes.IsMatchIndex(i.IndexId)) ? "sealed" : "indexed",
        },
        record.Rows > 0 ? record.Rows : loaded?.Rows ?? 0, record.Bytes > 0 ? record.Bytes : loaded?.Bytes ?? 0,
        record.Start, record.End, record.CompactedFrom, record.CompactedTo);

    /// <summary>The catalog learns how many rows a segment has when it is flushed; until then its query node knows.</summary>
    private async ValueTask<Dictionary<SegmentId, LoadedSegment>> LoadedAsync(CatalogSnapshot snapshot, CancellationToken ct)
    {
        var loaded = new Dictionary<SegmentId, LoadedSegment>();
        foreach (var collection in queryNode is null
            ? []
            : snapshot.Collections.Values.Where(c => c is { IsLoaded: true, State: DdlState.Created }))
        {
            foreach (var segment in (await queryNode!.GetLoadStatusAsync(collection.Id, ct)).Segments)
            {
                loaded[segment.Id] = segment;
            }
        }

        return loaded;
    }

    /// <summary>The lowest of what truncation waits for (S3); null when nothing of the log is kept for anybody.</summary>
    private async ValueTask<LogHolder?> HolderAsync(
        PChannel channel, LogMarks marks, CatalogSnapshot snapshot, IEnumerable<VChannel> shards,
        IReadOnlyList<SegmentRecord> segments, CancellationToken ct)
    {
        var holders = new List<LogHolder>();
        foreach (var shard in shards)
        {
            var position = snapshot.CheckpointOf(shard)?.Position ?? LogPosition.Beginning;
            var growing = segments.Where(s => s.Channel == shard && s.State == SegmentState.Growing).MinBy(s => s.Id);
            holders.Add(
                growing is null
                    ? new("checkpoint", shard.Name, shard.Name, position)
                    : new("growing segment", $"{growing.Id}", shard.Name, position));
        }

        foreach (var entry in (await meta.RangeAsync(CatalogKeys.Readers(channel), ct)).Entries)
        {
            var node = CatalogKeys.LastPart(entry.Key);
            holders.Add(new("reader", $"node {node}", null, LogPosition.Parse(Encoding.ASCII.GetString(entry.Value.Span))));
        }

        if (snapshot.SlowestSubscriptionOf(channel, time.GetUtcNow()) is { } slowest)
        {
            var shard = snapshot.Collections[slowest.Collection].Channels.First(s => s.PChannel == channel);
            var position = new[] { slowest.Positions[channel.Name], marks.Truncated }.Max(); // The size limit may have overtaken it.
            holders.Add(new(slowest.IsNamed ? "subscription" : "subscribers", slowest.Name, shard.Name, position));
        }

        return holders.MinBy(h => h.Position) is { } lowest && lowest.Position < marks.Confirmed ? lowest : null;
    }
}
