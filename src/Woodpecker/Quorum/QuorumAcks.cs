namespace MiniMilvus.Woodpecker.Quorum;

/// <summary>
/// Tracks the durable position of each replica of a segment, and computes the position up to which writes may be acked. Each replica holds
/// a prefix of the segment, so the acked range has no gaps (W2). Positions only increase, and may be byte offsets or entry counts.
/// </summary>
internal sealed class QuorumAcks(QuorumSize size)
{
    private readonly long[] _durable = new long[size.Replicas];
    private readonly bool[] _isExcluded = new bool[size.Replicas];

    /// <summary>The end of the prefix that is durable on an ack quorum.</summary>
    public long Acked { get; private set; }

    public int ExcludedCount => _isExcluded.Count(isExcluded => isExcluded);

    /// <summary>Whether enough replicas remain to form an ack quorum.</summary>
    public bool CanAdvance => size.Replicas - ExcludedCount >= size.Acks;

    /// <summary>How far a replica's reported position lags behind the acked position.</summary>
    public long LagOf(int replica) => Math.Max(0, Acked - _durable[replica]);

    /// <summary>Records a replica's durable position. Returns true if <see cref="Acked"/> advanced.</summary>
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
    public void MarkExcluded(int replica) => _isExcluded[replica] = true;
}
