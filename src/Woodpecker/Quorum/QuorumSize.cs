using MiniMilvus.Core.Errors;

namespace MiniMilvus.Woodpecker.Quorum;

/// <summary>How many replicas a log segment has, and how many of them must hold an entry on disk before it is acked.</summary>
internal readonly record struct QuorumSize
{
    public QuorumSize(int replicas, int acks)
    {
        if (acks < 1 || acks > replicas)
        {
            throw MiniMilvusException.Invalid($"quorum: expected 1 to {replicas} acks of {replicas} replicas, found {acks}");
        }

        (Replicas, Acks) = (replicas, acks);
    }

    public int Replicas { get; }

    public int Acks { get; }

    /// <summary>
    /// The number of replicas that a new writer must fence. Any set of this size overlaps every ack quorum, so it holds every acked entry,
    /// and the old writer can get no further entries acked (W5).
    /// </summary>
    public int FenceReplies => Replicas - Acks + 1;
}
