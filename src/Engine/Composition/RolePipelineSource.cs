using System.Collections.Immutable;
using System.Text;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Messages;
using MiniMilvus.LiveView.Events;
using MiniMilvus.QueryNode;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.StreamingNode;
using MiniMilvus.StreamingNode.Reading;
using MiniMilvus.Woodpecker;

namespace MiniMilvus.Engine.Composition;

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
        var resident = ResidentSizes();
        var open = streamingNode?.Backlogs.Select(b => (b.Assignment.Channel, b.Assignment.Term)).ToHashSet() ?? [];
        var logs = ImmutableArray.CreateBuilder<LogState>();
        foreach (var assignment in snapshot.Assignments.Values)
        {
            var channel = assignment.Channel;
            var isOwned = open.Contains((channel, assignment.Term));
            // Elsewhere the marks would have to be read from the log's storage, where each request may cost money.
            var known = isOwned ? await woodpecker.GetWatermarksAsync(channel.Name, ct) : default;
            var shards = snapshot.Collections.Values.OrderBy(c => c.Id).SelectMany(c => c.Channels.Select(v => (Collection: c, Shard: v)))
                .Where(s => s.Shard.PChannel == channel).ToList();
            var records = shards.Select(s => s.Collection.Id).Distinct().SelectMany(id => snapshot.SegmentsOf(id).Values)
                .Where(s => s.Channel.PChannel == channel && s.State != SegmentState.Dropped).ToList();
            var marks = new LogMarks(known.Durable, known.Confirmed, InFiles(snapshot, shards.Select(s => s.Shard)), known.TruncatedUntil);
            logs.Add(new LogState(
                channel.Name, assignment.Term, isOwned, marks,
                [.. shards.Select(s => new ShardName(s.Shard.Name, ShardStatus.NameOf(s.Collection)))],
                [.. records.OrderBy(s => s.Id).Select(s => ViewOf(s, resident.GetValueOrDefault(s.Id)))],
                isOwned ? await HolderAsync(channel, marks, snapshot, shards.Select(s => s.Shard), records, ct) : null));
        }

        return new PipelineState(logs.ToImmutable());
    }

    /// <summary>The lowest checkpoint of the shards that a log carries: every row and delete below it is in a file.</summary>
    private static LogPosition InFiles(CatalogSnapshot snapshot, IEnumerable<VChannel> shards) =>
        shards.Select(s => snapshot.CheckpointOf(s)?.Position ?? LogPosition.Beginning).DefaultIfEmpty(LogPosition.Beginning).Min();

    /// <summary>The catalog learns a segment's size when its files are written. Until then, only its query node knows.</summary>
    private static SegmentView ViewOf(SegmentRecord record, SegmentSize? resident)
    {
        var state = record.State switch
        {
            SegmentState.Growing => "growing",
            SegmentState.Compacting => "compacting",
            SegmentState.Compacted => "compacted",
            _ => record.Indexes.All(i => MatchIndexes.IsMatchIndex(i.IndexId)) ? "sealed" : "indexed",
        };
        var size = record.State is SegmentState.Growing or SegmentState.Compacting
            ? resident
            : new SegmentSize(record.Rows, record.Bytes, resident?.Deleted);
        return new(record.Id, record.Channel.Name, state, size, record.Start, record.End, record.CompactedFrom, record.CompactedTo);
    }

    private Dictionary<SegmentId, SegmentSize> ResidentSizes()
    {
        var sizes = new Dictionary<SegmentId, SegmentSize>();
        foreach (var (deleted, segment) in queryNode?.ResidentSegments ?? [])
        {
            sizes[segment.Id] = new SegmentSize(segment.Rows, segment.Bytes, deleted);
        }

        return sizes;
    }

    /// <summary>The lowest of what truncation waits for (S3); null when nothing of the log is kept for anybody.</summary>
    private async ValueTask<LogHolder?> HolderAsync(
        PChannel channel, LogMarks marks, CatalogSnapshot snapshot, IEnumerable<VChannel> shards,
        IReadOnlyList<SegmentRecord> segments, CancellationToken ct)
    {
        var holders = new List<LogHolder>();
        var growingByShard = segments.Where(s => s.State == SegmentState.Growing).ToLookup(s => s.Channel);
        foreach (var shard in shards)
        {
            var position = snapshot.CheckpointOf(shard)?.Position ?? LogPosition.Beginning;
            var growing = growingByShard[shard].MinBy(s => s.Id);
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
