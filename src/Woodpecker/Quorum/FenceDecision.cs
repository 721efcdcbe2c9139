namespace MiniMilvus.Woodpecker.Quorum;

/// <summary>
/// Decides where a segment ends from the entry counts that its fenced replicas report (W5). The counts are sorted in ascending order, the
/// lowest <c>replicas − acks</c> are skipped, and the next count is the end. This keeps every acked entry, because at most
/// <c>replicas − acks</c> replicas can lack one. For example, with 3 replicas and 2 acks, the counts 1, 3 and 4 give an end of 3.
/// A replica that did not reply is left out: counting it as empty would cut off acked entries.
/// </summary>
/// <param name="End">The number of entries that the segment keeps: all acked entries, and possibly some unacked ones.</param>
/// <param name="Holders">The replicas that hold all of these entries.</param>
/// <param name="Targets">
/// The replicas to which the missing tail must be copied before the segment may be completed (W6), most complete first.
/// </param>
internal sealed record FenceDecision(long End, IReadOnlyList<int> Holders, IReadOnlyList<int> Targets)
{
    /// <summary>Returns null if too few replicas have replied.</summary>
    /// <param name="size">The segment's quorum size.</param>
    /// <param name="replies">The number of durable entries on each replica; null if it did not reply or may have lost data.</param>
    public static FenceDecision? TryMake(QuorumSize size, IReadOnlyList<long?> replies)
    {
        var replied = Enumerable.Range(0, replies.Count).Where(r => replies[r] is not null).OrderBy(r => replies[r]).ToList();
        if (replied.Count < Math.Max(size.FenceReplies, size.Acks))
        {
            return null;
        }

        var end = replies[replied[size.Replicas - size.Acks]]!.Value;
        var holders = replied.Where(r => replies[r] >= end).ToList();
        var targets = replied.Where(r => replies[r] < end).Reverse().Take(size.Acks - holders.Count).ToList();
        return new(end, holders, targets);
    }
}
