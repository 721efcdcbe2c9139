namespace MiniMilvus.Woodpecker.Quorum;

internal enum UnionReadOutcome
{
    /// <summary>Too few replicas replied. One that did not reply may hold an acked entry at the offset.</summary>
    TryAgain,

    /// <summary>So many replicas have no data at the offset that the rest cannot form an ack quorum. No acked entry exists there.</summary>
    NoData,
}

/// <summary>
/// Interprets a read for which no replica returned data. A lagging or dead replica must not shorten the segment (W7), and a failed read
/// must not be mistaken for absence (W11).
/// </summary>
internal static class UnionRead
{
    /// <param name="emptyReplies">The number of replicas that reported no data at the offset.</param>
    public static UnionReadOutcome Decide(QuorumSize size, int emptyReplies) =>
        emptyReplies >= size.FenceReplies ? UnionReadOutcome.NoData : UnionReadOutcome.TryAgain;
}
