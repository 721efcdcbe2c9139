using MiniMilvus.Course.Checking;

namespace MiniMilvus.Course.Playground;

/// <summary>One scene for each chapter.</summary>
internal static class Scenes
{
    private static readonly Control s_insert = Request("insert", "Insert", Act.Insert), s_delete = Request("delete", "Delete", Act.Delete);
    private static readonly Control s_search = Request("search", "Search", Act.Search), s_flush = Request("flush", "Flush", Act.Flush);
    private static readonly Control s_cut = Fault("cut", "Cut the power", Act.PowerCut), s_kill = Fault("kill", "kill -9", Act.Kill);
    private static readonly Control s_failSync = Fault("fail", "Fail a sync", Act.LoseRequest, Link.Disk);
    private static readonly Control s_stallReader = Stall("stall", "the reader", Link.QueryTail);
    private static readonly Control s_destroy = s_kill with { Label = "Destroy the machine" };
    private static readonly Control[] s_plane = [s_search with { TakesPoint = true }, s_insert with { TakesPoint = true }];
    private static readonly Control[] s_takeover =
    [
        s_insert, s_search, s_flush, Request("old", "Insert at the old server", Act.InsertAtOldServer),
        Fault("pause", "Pause", Act.Pause), Fault("takeover", "Take over", Act.TakeOver), Fault("resume", "Resume", Act.Resume),
    ];

    public static readonly Control Rate = Slider("rate", "messages/s", [1, 3, 10, 30, 100, 300, 1_000, 3_000]);
    public static readonly Control Interval = Slider("interval", "ms", [25, 50, 100, 200, 500, 1_000]);

    public static readonly Scene[] All =
    [
        new(1, "durable-append", [Switch.Sync],
        [
            s_insert, s_cut, s_kill, s_failSync,
            s_cut with { Id = "tear", Label = "Cut and tear a write", Step = new(Act.PowerCut, Variant: LogChapter.TornTail) },
        ],
        [
            new("sync", "Can a database lose a row that it has acknowledged? First let it skip the slow sync to disk."),
            new("insert", "Now insert a row, and watch where its bytes go."),
            new("cut", "The client was told that the row is safe. But the bytes are amber: they are only in the page cache."),
            new("sync", "The row is gone. It was acknowledged while it was only in memory. Replay the same actions with sync."),
            new(null, "The row reached the disk before the acknowledgment, so it survived. Would kill -9 lose it without sync?"),
        ]),
        new(2, "group-commit", [Switch.Grouping, Switch.Sync], [s_insert, s_cut, s_kill, s_failSync, Stall("stall", "the disk", Link.Disk)],
        [
            new("~insert", "How many syncs do four rows need? Send them while time stands still."),
            new("~insert", "Send the second."), new("~insert", "Send the third."), new("~insert", "Send the fourth."),
            new("go", "Let time continue, and count the syncs."),
            new("grouping", "Two syncs: b, c and d queued up behind a, and shared one record. Replay this without grouping."),
            new(null, "Four syncs. No row is lost, but each client waits for all the syncs ahead of it."),
        ]),
        new(3, "reading-the-log", [Switch.Retries, Switch.Sync],
            [s_insert, s_delete, s_search, Fault("drop", "Drop a reply", Act.LoseReply, Link.QueryTail), s_stallReader, s_cut, s_kill],
        [
            new("drop", "The query node learns of rows only by reading the log. Let the network lose its next reply."),
            new("insert", "Give it something to read."),
            new("go", "The row is in the log, but the reply was lost. Let time continue."),
            new("retries", "The query node asked again from the same position, and has the row. Replay this without retries."),
            new("check", "The reader has stopped. Does it catch up once the network is healthy?"),
            new(null, "It never does. A reader that keeps its own position can always ask again, and it must."),
        ]),
        new(4, "timeticks", [Switch.Timeticks, Switch.Sync],
            [s_insert, s_delete, s_search, s_stallReader, Fault("drop", "Drop a signal", Act.LoseRequest, Link.Signal), s_cut, s_kill],
        [
            new("timeticks", "Does a search see the row that you have just written? Try it without timeticks."),
            new("stall", "Make the query node fall behind the log."),
            new("insert", "Insert a row."),
            new("search", "The row is durable and acknowledged. Search for it."),
            new("timeticks", "The query node answered without knowing that it was behind. Replay this with timeticks."),
            new("stall", "Now the search waits, because the safe time is below its timestamp."),
            new(null, "The row arrived, followed by a tick that proves that nothing is missing. Only then did the search run."),
        ]),
        new(5, "flush-and-handoff", [Switch.Sync, Switch.Timeticks],
        [
            s_insert, s_delete, s_search, s_flush, s_cut, s_kill, s_stallReader,
            Fault("drop", "Drop an upload", Act.LoseRequest, Link.DataFiles),
        ],
        [
            new("insert", "What if the power fails in the middle of a flush? Insert a row first."),
            new("~flush", "Start a flush while time stands still."),
            new("step", "Advance to the upload."),
            new("cut", "The file is in the bucket, but the catalog does not list it yet."),
            new("flush", "The new server ignored the file and read the row from the log. Let a flush finish."),
            new(null, "Upload, commit, truncate, hand off: in this order, the row survives a crash after any step."),
        ]),
        new(6, "fencing", [Switch.Fencing, Switch.Sync], [.. s_takeover, s_cut, s_kill],
        [
            new("~insert", "A paused server looks dead. Send server A an insert while time stands still."),
            new("pause", "Pause it before it writes the row."),
            new("takeover", "Server A does not answer, so start server B."),
            new("resume", "Server B has fenced the old log segment and decided where it ends. Server A knows nothing of this."),
            new("fencing", "Server A wrote the row, found the fence, and did not acknowledge. Replay this without fencing."),
            new(null, "Server A acknowledged a row beyond the end of its log segment. No server will ever read it."),
        ]) { Setup = [s_insert.Step] },
        new(7, "object-storage", [Switch.Bucket],
        [
            .. s_takeover, s_destroy, Fault("drop", "Drop a reply", Act.LoseReply, Link.Bucket),
            Fault("lose", "Drop a request", Act.LoseRequest, Link.Bucket),
        ],
        [
            new("drop", "After a timeout, a server cannot know whether its put succeeded. Lose the bucket's next reply."),
            new("insert", "Insert a row."),
            new("go", "The object is stored, although the first reply was lost. Let time continue."),
            new("takeover", "The retry found the server's own record, so the row is stored once. Start a second server."),
            new("bucket", "Server B fenced the log segment and recovered the row. Replay this with the log on local disks."),
            new(null, "The row is on the disk of server A, where server B cannot read it."),
        ]),
        new(8, "quorum", [Switch.Repair],
            [.. s_takeover, Store(1), Store(2), Store(3), s_destroy, Fault("drop", "Drop a request to 2", Act.LoseRequest, Link.Store2)],
        [
            new("store1", "Two of the three stores are enough, and they need not always be the same two."),
            new("insert", "Insert a row."),
            new("store1", "Stores 2 and 3 have the row. Bring back store 1, which missed it."),
            new("store3", "Now stop a store that has the row."),
            new("takeover", "Only one reachable store has it. Will a new server find it?"),
            new("drop", "Yes: any two majorities share a store. Now leave a row on one store only."),
            new("insert", "This insert will reach only store 1."),
            new("takeover", "It was not acknowledged, but the next server will find it."),
            new("repair", "Server C copied the row to store 2 before serving it. Replay this without that repair."),
            new(null, "Readers can now see a row that would vanish with store 1."),
        ]),
        new(9, "hnsw", [Switch.Graph],
            [.. s_plane, Request("many", "Insert 200", Act.Insert, 200), Request("measure", "Measure 50 searches", Act.Search, 50), s_kill],
        [
            new("search:70:30", "Click anywhere on layer 0 to search there, and note the number of distances."),
            new("many", "With 40 rows, the graph saves little. Add more."),
            new("search:70:30", "There are six times as many rows. Search again."),
            new("measure", "The cost has grown far less, because a search examines few rows on each layer. Measure the average."),
            new("graph", "Compare this with a scan."),
            new(null, "A scan computes one distance per row. Switch the graph on again, add more rows, and measure."),
        ]) { Setup = [new(Act.Insert) { Count = 40 }], RowsMax = 900 },
        new(10, "fresh-search", [Switch.Tail],
        [
            .. s_plane, s_delete with { TakesPoint = true }, Request("many", "Insert 60", Act.Insert, 60),
            s_flush with { Label = "Save the graph" }, s_kill,
            Fault("pause", "Pause the indexer", Act.Pause) with { Opposite = ("Resume the indexer", Act.Resume) },
        ],
        [
            new("many", "Rows are acknowledged first and indexed later. Watch the indexer catch up."),
            new("search:60:45", "Click anywhere on layer 0 to search there, and note the number of distances."),
            new("pause", "What if the indexer falls behind?"),
            new("many", "Insert more rows."),
            new("search:60:45", "The squares are the unindexed tail. No link leads to them. Search again."),
            new("pause", "The search scanned the tail, so it missed nothing, at one more distance per row."),
            new("search:60:45", "The tail is in the graph now. Search once more."),
            new("tail", "The search is cheap again. Replay this without the scan of the tail."),
            new(null, "The second search missed acknowledged rows. Switch the scan on, delete some rows, and search among the tombstones."),
        ]),
        new(11, "segment-lifecycle", [Switch.Sealing],
        [
            .. s_plane, s_delete, Request("many", "Insert 20", Act.Insert, 20), Request("purge", "Delete 12", Act.Delete, 12),
            Job("seal", "Seal", Act.Flush), Job("index", "Index", Act.BuildIndexes), Job("compact", "Compact", Act.Compact),
            Job("handoff", "Hand off", Act.HandOff), Job("collect", "Collect garbage", Act.Collect), s_kill,
            Stall("stall", "index uploads", Link.IndexFiles), Fault("drop", "Drop a commit's reply", Act.LoseReply, Link.Commit),
        ],
        [
            new("seal", "Follow these 20 rows from the growing segment into files."),
            new("purge", "The manifest lists a sealed segment. Delete most of its rows."),
            new("seal", "The deletes leave tombstones in the graph. Store them too."),
            new("compact", "Rewrite the sealed segment without its deleted rows."),
            new("handoff", "The new files are committed, but the query node still searches the old graph."),
            new("collect", "The tombstones are gone, and the old files are no longer in use."),
            new("kill", "What does a restart cost now?"),
            new("sealing", "The query node loaded the graph without computing a distance. Replay this without sealing."),
            new(null, "The restart rebuilt the graph from the whole log, deleted rows included."),
        ]) { Setup = [new(Act.Insert) { Count = 20 }], RowsMax = 150 },
        new(12, "shared-log", [Switch.SharedTicks, Switch.Leases],
        [
            s_insert, s_delete, s_search, s_flush, Stall("stall", "proxy to shard 0", Link.Shard0), Stall("lag", "B's reader", Link.TailB0),
            Fault("pause", "Pause node A", Act.Pause, Link.NodeA) with { Opposite = ("Resume node A", Act.Resume) },
            Fault("kill", "Kill node B", Act.Kill, Link.NodeB) with { Opposite = ("Restart node B", Act.Resume) },
            Fault("drop", "Drop a reply of A", Act.LoseReply, Link.NodeA), new("sleep", "Let leases expire", "Time", ShardChapter.Sleep),
        ],
        [
            new("stall", "Row a is in shard 0. You will replace it with b in shard 1 during a search. First slow down shard 0."),
            new("search", "Start the search."),
            new("insert", "Shard 1 has answered, but shard 0 has not. Insert b."),
            new("delete", "Now delete a. At every moment, at least one of the two rows exists."),
            new("stall", "The delete moved shard 0 past the search's timestamp, as a tick would. End the stall."),
            new("timeticks", "The search returned a: both shards answered as of one timestamp. Replay this with log positions instead."),
            new(null, "The search found neither row, a state that never existed. Positions in two logs do not identify one moment."),
        ]) { Setup = [s_insert.Step] },
        new(13, "price-of-a-log", [],
        [
            Rate, Interval, Request("insert", "Insert 3 blocks", Act.Insert, 6), Fault("takeover", "Take over", Act.TakeOver),
            s_destroy, Fault("lose", "Drop a request", Act.LoseRequest, Link.Bucket),
            Fault("drop", "Drop a reply", Act.LoseReply, Link.Bucket),
        ],
        [
            new("interval:1000", "This log puts a block every 200 ms, and pays for each put. Try a longer interval."),
            new("interval:50", "A fifth of the bill, but the clients of the MemoryBuffer wait three times as long. Try a short interval."),
            new("rate:1", "Twenty times that bill, and a put still takes 100 ms. Does a quiet log cost as much?"),
            new("rate:3000", "No: there are never more puts than messages. Now send many."),
            new("lose", "Blocks fill before the interval ends, and their puts overlap. What if one of those is lost?"),
            new("insert", "Send three small blocks to the MemoryBuffer."),
            new("kill", "Blocks 1 and 2 are stored, but wait for block 0. Destroy the server before it tries again."),
            new(null, "The new server put its fence into the hole. The log ends there, and no message behind it was acknowledged."),
        ]) { RowsMax = 120 },
        new(14, "your-database", [Switch.Jobs],
        [
            s_insert, Request("many", "Insert 10", Act.Insert, 10), Request("purge", "Delete 8", Act.Delete, 8), s_search, s_cut, s_kill,
            Stall("stall", "index uploads", Link.IndexFiles), Fault("drop", "Drop a commit's reply", Act.LoseReply, Link.Commit),
        ],
        [
            new("many", "This database seals after eight changes, and then runs its jobs without your help."),
            new("stall", "The rows are sealed, indexed and handed off. What if the next index takes very long?"),
            new("many", "Insert more rows."),
            new("cut", "The seal did not wait, so the checkpoint has advanced. Cut the power before the index is uploaded."),
            new("stall", "The new process found a sealed segment without an index in the manifest, and is building it again."),
            new("check", "The interrupted work is done. Let the checker confirm that nothing is due or lost."),
            new("jobs", "Replay this without the jobs."),
            new(null, "No row is lost, but the log keeps all of them, and every restart replays it."),
        ]) { RowsMax = 150 },
    ];

    private static Control Slider(string id, string unit, int[] values) => new(id, unit, "Load", new(Act.Workload)) { Values = values };

    private static Control Request(string id, string label, Act act, int count = 1) => new(id, label, "Client", new(act) { Count = count });

    private static Control Job(string id, string label, Act act) => new(id, label, "Jobs", new(act));

    private static Control Fault(string id, string label, Act act, Link link = default) => new(id, label, "Faults", new(act, link));

    private static Control Stall(string id, string what, Link link) =>
        Fault(id, $"Stall {what}", Act.Hold, link) with { Opposite = ($"Release {what}", Act.Release) };

    private static Control Store(int n) =>
        Fault($"store{n}", $"Stop store {n}", Act.StopStore, Link.Store1 + n - 1) with { Opposite = ($"Start store {n}", Act.StartStore) };
}
