namespace MiniMilvus.Woodpecker.Quorum;

internal enum UnionAnswer
{
    /// <summary>Too few replicas replied: another may hold an acked entry.</summary>
    TryAgain,

    /// <summary>A fencing quorum has no data at the offset, so nothing there is acked.</summary>
    Nothing,
}

/// <summary>
/// Interprets a read for which no replica returned data. A lagging or dead replica must not shorten the segment (W7), and a failed read
/// must not be mistaken for absence (W11).
/// </summary>
internal static class UnionRead
{
    /// <param name="without">The number of replicas that reported no data at the offset.</param>
    public static UnionAnswer Judge(QuorumSize size, int without) =>
        without >= size.FenceReplies ? UnionAnswer.Nothing : UnionAnswer.TryAgain;
}
