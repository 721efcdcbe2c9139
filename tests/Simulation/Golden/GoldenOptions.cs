using MiniMilvus.DataNode;
using MiniMilvus.Simulation.World;

namespace MiniMilvus.Simulation.Golden;

/// <summary>The numbers of a script's world: what a script does not ask for does not happen.</summary>
internal static class GoldenOptions
{
    /// <summary>
    /// Nothing happens by itself: no seal, no compaction, no truncation; and each entry of the log has a group, and a flush, of its own.
    /// </summary>
    /// <param name="ownerRunsApart">For a script in which another owner takes the log over while the first one lives.</param>
    public static SimOptions For(int shards, bool ownerRunsApart)
    {
        var often = new SimOptions();
        var never = TimeSpan.FromHours(10);
        var compaction = often.Compaction with { IsAutomatic = false };
        var retention = often.Retention with { RetentionDuration = TimeSpan.FromSeconds(10) };
        return often with
        {
            OwnerRunsApart = ownerRunsApart,
            LostAppendReplies = 0,
            StepsClock = false,
            VariesResidency = false,
            Woodpecker = often.Woodpecker with
            {
                GroupBytesMax = 1, SegmentBytesMax = 1 << 20, SegmentBlocksMax = 10_000, SegmentAgeMax = never,
                    PreallocateBytesFirst = 1 << 18, PreallocateBytesMax = 1 << 18, TailBytesMax = 1 << 20,
            },
            Coordinator = often.Coordinator with { PChannels = shards },
            Compaction = compaction,
            Retention = retention,
            Proxy = often.Proxy with { AppendTimeout = TimeSpan.FromMinutes(1) },
            StreamingNode = often.StreamingNode with { TailBufferBytes = 1 << 20, TruncationInterval = never },
            DataNode = new DataNodeOptions
            {
                DeleteAgeMax = never, SealAgeMax = never, SealIdle = TimeSpan.Zero, GarbageInterval = TimeSpan.Zero
            },
        };
    }
}
