namespace MiniMilvus.Woodpecker.Quorum;

/// <summary>
/// Tracks the durable position of each replica of a segment, and thus how far the segment may be acked. No replica has gaps, so the segment
/// has none (W2). Positions only increase; the caller chooses their unit.
/// </summary>
internal sealed class QuorumAcks(QuorumSize size)
{
    private readonly long[] _durable = new long[size.Replicas];
    private readonly bool[] _lost = new bool[size.Replicas];

    /// <summary>The end of the prefix that is durable on an ack quorum.</summary>
    public long Acked { get; private set; }

    public int Lost => _lost.Count(lost => lost);

    /// <summary>Whether enough replicas remain to form an ack quorum.</summary>
    public bool CanAdvance => size.Replicas - Lost >= size.Acks;

    /// <summary>How far a replica's reported position lags behind the acked position.</summary>
    public long Behind(int replica) => Math.Max(0, Acked - _durable[replica]);

    /// <summary>Returns true if <see cref="Acked"/> advanced.</summary>
    public bool SetDurable(int replica, long end)
    {
        if (end <= _durable[replica])
        {
            return false;
        }

        _durable[replica] = end;
        var acked = _durable.OrderDescending().ElementAt(size.Acks - 1);
        var advanced = acked > Acked;
        Acked = Math.Max(acked, Acked);
        return advanced;
    }

    /// <summary>Marks a replica as accepting no more writes. The data that it holds still counts toward the quorum.</summary>
    public void SetLost(int replica) => _lost[replica] = true;
}
