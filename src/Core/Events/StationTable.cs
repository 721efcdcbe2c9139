using System.Collections.Immutable;

namespace MiniMilvus.Core.Events;

/// <summary>
/// The stations of each path, in order. The tour prints this table and the event stream sends it. Tests check it against the source
/// files and against the comments that cite a station.
/// </summary>
public static class StationTable
{
    public static readonly ImmutableArray<StationDefinition> All =
    [
        Row(Station.InsertHandler, 1, "received", "Proxy/Writes/InsertHandler", "the request is decoded"),
        Row(Station.RowValidator, 2, "checked", "Proxy/Writes/Rows/RowValidator", "all rows match the schema"),
        Row(Station.RowRouter, 3, "routed", "Proxy/Writes/Rows/RowRouter", "each row has a primary key and one vchannel"),
        Row(Station.ChannelAppender, 4, "sent", "Proxy/Streaming/ChannelAppender", "sent to the pchannel's owner"),
        Row(Station.AppendService, 5, "accepted", "StreamingNode/Append/AppendService", "this node owns the channel in this term") with
        {
            Through = new("Engine/Composition/AssignmentResolver", "finds the owner, local or remote"),
        },
        Row(Station.TimeTickStage, 6, "stamped", "StreamingNode/Append/TimeTickStage", "has a unique, increasing timetick"),
        Row(Station.SegmentStage, 7, "in a segment", "StreamingNode/Append/SegmentStage", "assigned to a growing segment"),
        Row(Station.LogWriter, 8, "in order", "Woodpecker/Writing/LogWriter", "queued at its log position"),
        Row(Station.GroupCommit, 9, "in a group", "Woodpecker/Writing/GroupCommit", "shares a flush with other entries"),
        Row(Station.Durable, 10, "durable", "Woodpecker/Writing/GroupPersister", "**durable**, and its writer is still the newest"),
        Row(Station.AckTracker, 11, "acknowledged", "StreamingNode/Append/AckTracker", "replies are sent in log order"),
        Row(Station.TickPublished, 12, "tick published", "StreamingNode/Append/AckTracker", "\"nothing at or below T is still to come\""),
        Row(Station.LogReader, 13, "read", "StreamingNode/Reading/TailingLogReader", "delivered once, in order"),
        Row(Station.GrowingVisible, 14, "searchable", "QueryNode/Growing/GrowingSegment", "visible to reads at or above its timetick"),
        Row(Station.WriteBuffer, 15, "collected", "DataNode/Flush/WriteBuffer", "buffered by segment"),
        Row(Station.SegmentFlushed, 16, "in files", "DataNode/Flush/SegmentFlusher", "column files and manifest are durable"),
        Row(Station.SegmentCommitted, 17, "committed", "Coordinator/Segments/SegmentCatalog", "growing → flushed, exactly once"),
        Row(Station.IndexBuilt, 18, "indexed", "DataNode/Indexing/IndexBuildJob", "a checksummed index file exists"),
        Row(Station.Handoff, 19, "handed over", "QueryNode/Sealed/SegmentHandoff",
            "the sealed segment atomically replaces the growing one"),
        Row(Station.CheckpointAdvanced, 20, "below the checkpoint", "DataNode/Checkpoints/Checkpointer",
            "the data node will not replay it"),
        Row(Station.LogTruncated, 21, "truncated", "StreamingNode/Checkpoint/LogTruncation", "no consumer needs the log entry"),
        Row(Station.SegmentCompacted, 22, "compacted", "DataNode/Compaction/CompactionJob", "one segment replaces several"),

        Search(Station.SearchRequested, 1, "received", "Proxy/Search/SearchHandler", "query vectors and filter match the schema"),
        Search(Station.ReadTimestampChosen, 2, "timestamp chosen", "Proxy/Reading/ReadTimestampResolver",
            "the result will include all writes up to it"),
        Search(Station.SearchSent, 3, "sent", "Proxy/Reading/QueryFanOut", "sent to query nodes; ticks are requested"),
        Search(Station.SafeTimeReached, 4, "caught up", "QueryNode/Search/SafeTimeWaiter",
            "every shard has applied the log up to the timestamp") with
        {
            Through = new("Proxy/Reading/ReplicaRouter", "chooses query nodes, local or remote"),
        },
        Search(Station.SegmentsSearched, 5, "searched", "QueryNode/Search/SearchJobs", "each node has its top hits"),
        Search(Station.ResultReduced, 6, "reduced", "Proxy/Search/ResultReducer", "one result, each row once"),

        Takeover(Station.TermGranted, 1, "term granted", "StreamingNode/StreamingNodeRole", "the node has learned its new term") with
        {
            Through = new("Coordinator/Channels/ChannelAssigner", "records a new owner and term in the catalog"),
        },
        Takeover(Station.LogFenced, 2, "log fenced", "Woodpecker/WoodpeckerEngine", "older writers get no further acks"),
        Takeover(Station.LogReplayed, 3, "log replayed", "StreamingNode/Recovery/ChannelRecovery",
            "shards and growing segments are recovered"),
        Takeover(Station.TermBegun, 4, "term begun", "StreamingNode/Append/ChannelOwner",
            "no older transaction is open; the term's first tick is durable"),
        Takeover(Station.ChannelServed, 5, "served", "StreamingNode/Append/AppendService", "appends are accepted"),
    ];

    private static readonly StationDefinition?[] ByStation = [.. Enumerable.Range(0, 1 + All.Max(d => (int)d.Station)).Select(Find)];

    public static StationDefinition Of(Station station) => ByStation[(int)station]!;

    private static StationDefinition? Find(int station) => All.FirstOrDefault(d => (int)d.Station == station);

    private static StationDefinition Row(Station station, int number, string name, string file, string then) =>
        new(station, StationWay.Row, number, name, file, then);

    private static StationDefinition Search(Station station, int number, string name, string file, string then) =>
        new(station, StationWay.Search, number, name, file, then);

    private static StationDefinition Takeover(Station station, int number, string name, string file, string then) =>
        new(station, StationWay.Takeover, number, name, file, then);
}
