namespace MiniMilvus.Course.Hunts;

/// <summary>One bug hunt. This file contains the answers.</summary>
/// <param name="Mutation">The name of a patch in tests/Mutations.</param>
/// <param name="Steps">A simulation script that shows the symptom, with semicolons between its steps.</param>
/// <param name="Rows">The rows that the last step must return.</param>
/// <param name="Cleanups">Edits that disguise the patch and remove the comments and unused code that would point to it.</param>
internal sealed record Hunt(
    int Chapter, string Title, string Mutation, string Steps, string Rows, string[] Hints, string Solution, Cleanup[] Cleanups)
{
    public static IReadOnlyList<Hunt> All { get; } =
    [
        new(3, "A row disappears after a restart", "delete-ignores-the-order",
            "create 1 shard; insert a b; delete a; insert a=2; search @now; flush; flushed; crash; search @now", "a=2 b",
            [
                "Remove steps from the script. Is the delete needed? Is the flush?",
                "Rule S6. After the restart, the query node loads both versions of a first and applies the delete afterwards.",
                "Follow the delete's timestamps through src/QueryNode/Segments/Segment.cs.",
            ],
            "The delete looked up every row of its key, including later ones. That goes unnoticed while the log is applied in order, "
            + "because later rows do not exist yet. Pass `before` as insertedBefore and `tick` as notDeletedAt (S6).",
            [new("src/QueryNode/Segments/Segment.cs", @"Timestamp\.Max, tick, found", "Timestamp.Max, before, found")]),

        new(4, "A Strong search misses an acknowledged row", "guarantee-not-waited-for",
            "create 1 shard; insert a; wait 1; search @now; hold tail; insert b; begin r: search @now; go tail; end r", "a b",
            [
                "Compare the search's timestamp with the rows that it returned. What should it do while the log reader is held?",
                "Rule Q1. Has the shard reached the guarantee timestamp when the search runs?",
                "Find out when src/QueryNode/Search/SafeTimeWaiter.cs waits.",
            ],
            "The comparison was reversed, so a search did not wait for a shard that was behind. It must wait unless every shard has "
            + "reached the guarantee timestamp (Q1).",
            [
                new("src/QueryNode/Search/SafeTimeWaiter.cs", @"shards\.IsEmpty", "shards.Any(s => s.SafeTime.Value > guarantee)"),
                new("src/QueryNode/Search/SafeTimeWaiter.cs", @" *// Every shard outside.*\n", ""),
            ]),

        new(5, "A deleted row returns after a crash", "checkpoint-passes-a-delete-on-its-way",
            "create 1 shard; insert a b; flush; flushed; hold upload; delete a; flush; wait 15; search @now; crash; go upload; search @now",
            "b",
            [
                "Add a show step before the crash. From where could the restarted server learn of the delete?",
                "Rule S7. Compare the checkpoint with the delete's log position while the upload is held.",
                "Follow Shard.Candidate into src/DataNode/Deletes/DeleteBuffer.cs. What does Cut change?",
            ],
            "Deletes stopped holding back the checkpoint when their upload began, not when it was committed. A crash in between lost "
            + "them. Keep the batch's resume point in PendingDeletes and report it while the batch is in flight (S7).",
            [
                new("src/DataNode/Deletes/DeleteBuffer.cs", @", ResumePoint ResumeFrom\)", ")"),
                new("src/DataNode/Deletes/DeleteBuffer.cs", @", _resumeFrom\)", ")"),
                new("src/DataNode/Flush/SegmentReplay.cs", @"MaxTick, default\);", "MaxTick);"),
                new("src/DataNode/Flush/SegmentReplay.cs", @"MaxTick, default\)", "MaxTick)"),
            ]),

        new(5, "A deleted row returns without a crash", "handoff-forgets-buffered-deletes",
            "create 1 shard; insert a b; flush; flushed; insert c; flush; flushed; handoff; hold upload; compact; delete a; search @now; "
            + "go upload; compacted; handoff; search @now", "b c",
            [
                "Append a crash and another search. Is the delete lost in storage or only in memory?",
                "Rule Q3. The compacted segment contains a, and the delete is in no file yet. Who must apply it?",
                "In src/QueryNode/Loading/SegmentPublisher.cs, compare the arguments of TryPublish with their documentation.",
            ],
            "The caller told TryPublish that it had applied all buffered deletes, but had applied none. Apply them first, or pass none and "
            + "let TryPublish apply them under its lock (Q3).",
            [
                new("src/QueryNode/Loading/SegmentPublisher.cs", @" *// Apply most buffered deletes.*\n", ""),
            ]),

        new(6, "An acknowledged row is lost in a failover", "epoch-checked-before-flush",
            "create 1 shard; insert a; pause owner at write; begin w: insert b; take over; insert c; wake owner; end w; search @now",
            "a b c",
            [
                "Try pausing the owner at flush instead. Which owner acknowledges b, and where is b stored?",
                "Rules W1 and W3; the report of W2 is a consequence. When does the old owner last check that it is still the newest?",
                "Consider a pause between any two lines of src/Woodpecker/Writing/GroupPersister.cs.",
            ],
            "The owner checked its epoch before the write, so a takeover in between went unnoticed and it acknowledged an entry past "
            + "the end of its segment. Check after the flush: any later owner then finds the entry (W1, W3).",
            [
                new("src/Woodpecker/Writing/GroupPersister.cs", @" A group is written, then flushed.*\n/// .*may be acked\.", "\n///"),
                new("src/Woodpecker/Writing/GroupPersister.cs", @" +// The group is now durable\.", ""),
            ]),

        new(8, "A replicated log loses acknowledged entries", "silent-store-taken-for-an-empty-one",
            "stores 3; open term 1; append a; cut store-2; append b; kill writer; kill store-0; heal; open term 2; append c; read", "a b c",
            [
                "Add show steps around the takeover. Do the stores still have the entries? Where does the first segment end?",
                "Rule W5. Compute the end by hand from the stores' replies, and compare it with the new writer's decision.",
                "Print the list that src/Woodpecker/Quorum/QuorumRecovery.cs passes to FenceDecision.TryMake.",
            ],
            "Recovery counted a store that had not replied as empty, so it decided too early and too low. A silent store may hold "
            + "acknowledged entries: pass null for it, so that only actual replies count (W5).",
            [new("src/Woodpecker/Quorum/FenceDecision.cs", @"/// A replica that did not reply is left out.*\n", "")]),
    ];

    public string Script =>
        $"# {Title}. The last step should return: {Rows}\n" + string.Concat(Steps.Split("; ").Select(step => $"> {step}\n"));
}

/// <summary>Replaces the only match of a regular expression in a file.</summary>
internal sealed record Cleanup(string File, string Pattern, string Replacement);
